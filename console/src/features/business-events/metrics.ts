// The names and values of metrics as the user reads them.
import {
  type BusinessEvent,
  type Metric,
  purchaseOf,
  readsOnly,
  useMetrics,
} from "@/api/businessEvents";
import { type Formats, useFormat } from "@/i18n/format";

type Value = number | bigint | string | undefined;

/** Money has two decimals. Exact text with up to two never passes through a float. */
export function money(f: Formats, value: Value): string {
  if (value === undefined || value === "") return f.number(undefined);
  const [, whole, cents = ""] = /^(-?\d+)(?:\.(\d{1,2})0*)?$/.exec(String(value)) ?? [];
  return f.number(whole ? `${whole}.${cents.padEnd(2, "0")}` : Number(value).toFixed(2));
}

export function metricValue(f: Formats, format: string | undefined, value: Value): string {
  if (format === "money") return money(f, value);
  if (value === undefined || value === "") return f.number(undefined);
  return format === "percent" ? f.percent(Number(value)) : f.number(Number(value));
}

export function useMetricWords() {
  const f = useFormat();
  const metrics = useMetrics();
  const find = (name: string) => metrics.find((metric) => metric.name === name);
  return {
    name: (name: string) => f.name(find(name) ?? { name }),
    value: (name: string, value: Value) => metricValue(f, find(name)?.format, value),
  };
}

/** The general metrics that a kind of event also has under its own names. */
const REPEATED: Record<string, string[]> = {
  purchase: ["count", "people"],
  consumption: ["count", "people"],
  visit: ["count", "people"],
  booking: ["count"],
};

/** The metrics of each event, and last those over several. */
export function metricGroups(events: readonly BusinessEvent[], metrics: readonly Metric[]) {
  const purchase = purchaseOf(events);
  const sorted = events.toSorted((a, b) => Number(b === purchase) - Number(a === purchase));
  const groups = sorted.map((event) => {
    const repeated = (REPEATED[event.kind] ?? []).map((name) => `${event.name}.${name}`);
    return {
      event,
      metrics: metrics.filter((one) => readsOnly(one, event.name) && !repeated.includes(one.name)),
    };
  });
  const others = metrics.filter((one) => one.events.length !== 1);
  return others.length > 0 ? [...groups, { event: undefined, metrics: others }] : groups;
}
