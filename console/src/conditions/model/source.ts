// Fits periods and measures to what they read. A business event counts calendar days and
// occurrences; a table counts days of 24 hours and rows.
import { type BusinessEvent, isBusinessEvent } from "@/api/businessEvents";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { Measure, RecentPeriod, TimeWindow } from "./types";

type Source = { name: string; kind: string } | undefined;

/**
 * Whether a table says how things are now, such as the cards with sessions left. Its time, if it has
 * one, is not when something happened. The source of a business event is never state.
 */
export function isState(table: Table | undefined, events: Iterable<BusinessEvent>): boolean {
  if (table?.kind !== "keyed" || table.event || table.parent) return false;
  const isReplaced = table.nextFile === "complete" || table.replacement !== undefined;
  if (table.time && !isReplaced) return false;
  return ![...events].some(({ sources }) => sources.some((one) => one.table === table.name));
}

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
