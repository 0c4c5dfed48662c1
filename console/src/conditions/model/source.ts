// Fits periods and measures to what they read. A business event counts calendar days and
// occurrences; a table counts days of 24 hours and rows.
import { isBusinessEvent } from "@/api/businessEvents";
import type { Measure, RecentPeriod, TimeWindow } from "./types";

type Source = { name: string; kind: string } | undefined;

export function periodFor(source: Source, { amount, unit }: RecentPeriod): RecentPeriod {
  return isBusinessEvent(source) ? { amount, unit, calendar: true } : { amount, unit };
}

export function windowFor(source: Source, window: TimeWindow): TimeWindow {
  return window.kind === "last" ? { kind: "last", ...periodFor(source, window) } : window;
}

/** What remains of a measure when another source is chosen. */
export function measureFor(source: Source, { aggregate }: Measure): Measure {
  if (aggregate !== "count" && aggregate !== "metric") return { aggregate, column: "" };
  return isBusinessEvent(source)
    ? { aggregate: "metric", column: `${source?.name}.count` }
    : { aggregate: "count", column: "" };
}
