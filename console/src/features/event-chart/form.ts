// The form of an event analysis, and its saved view. It is plain JSON, so that it fits in the URL.
import { isBusinessEvent, type Metric } from "@/api/businessEvents";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { textOf, treeOf } from "@/api/people";
import { emptyGroup } from "@/conditions/model/fromTree";
import { isComplete } from "@/conditions/model/gaps";
import { readGroup } from "@/conditions/model/read";
import { emptyRows, rowsComplete } from "@/conditions/model/rows";
import type { Group } from "@/conditions/model/types";
import { type Analysis, audienceOfText, audienceText } from "@/features/analysis/analysis";
import { type EventRows, existsOf, isEventRows, rowsOfExists } from "@/features/analysis/rows";
import { isWeekStart } from "@/features/analysis/weekStart";
import { firstSource, MEASURES, needsColumn, type Settings, UNITS, type Unit } from "./query";

export interface EventForm {
  rows: EventRows;
  settings: Settings;
  audience: Group;
}

/** The numbers of periods that the form offers; the second is the server's default. */
export const LENGTHS: Record<Unit, [number, number, ...number[]]> = {
  day: [7, 30, 90, 180],
  week: [4, 12, 26, 52],
  month: [6, 12, 24, 36],
};

const TYPES: Record<keyof Settings, string> = {
  metrics: "object",
  measure: "string",
  column: "string",
  time: "string",
  period: "string",
  week_start: "string",
  periods: "number",
  days: "number",
  from: "string",
  to: "string",
  split_column: "string",
  split_tag: "string",
  split_buyers: "boolean",
  groups: "number",
  compare: "boolean",
};

export const timeColumns = (table?: Table) =>
  table?.columns.filter(({ type }) => type === "date" || type === "timestamp") ?? [];

/** The metrics with which an analysis of a business event starts. */
export function defaultMetrics(event: string, metrics: readonly Metric[]): string[] {
  const named = (...names: string[]) =>
    names.map((own) => `${event}.${own}`).filter((own) => metrics.some(({ name }) => name === own));
  const ofPurchase = named("sales", "orders", "buyers", "average_order");
  return ofPurchase.length > 0 ? ofPurchase : named("count", "people");
}

/** The selected rows; undefined for all lines of the metrics, which may be of several events. */
export function selectionOf({ rows, settings }: EventForm) {
  const isFiltered = rows.formula || rows.filters.length > 0 || rows.events.length > 0;
  return settings.metrics && !isFiltered ? undefined : { tree: existsOf(rows) };
}

/** The settings for another table or business event, whose columns and metrics differ. */
export function onTable(
  settings: Settings,
  table: Table | undefined,
  known: readonly Metric[],
): Settings {
  const metrics = table && isBusinessEvent(table) ? defaultMetrics(table.name, known) : undefined;
  const measure = settings.measure === "people" ? "people" : "count";
  return {
    ...settings,
    metrics,
    measure: metrics ? undefined : measure,
    column: undefined,
    time: table?.time ? undefined : timeColumns(table)[0]?.name,
    split_column: undefined,
    split_buyers: metrics && settings.split_buyers,
  };
}

/** What the user must still enter before there is a result. */
export function gapOf({ rows, settings }: EventForm) {
  const { measure, column, from, to } = settings;
  if (!rows.table) return "table";
  if (settings.metrics?.length === 0) return "metrics";
  if (needsColumn(measure) && !column) return "column";
  return from === "" || to === "" || (from && to && from > to) ? "dates" : undefined;
}

function isSettings(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const { measure = "count", period = "day", metrics = [], week_start } = value as Settings;
  const fits = ([key, own]: [string, unknown]) =>
    typeof own === TYPES[key as keyof Settings] &&
    (typeof own !== "number" || (Number.isInteger(own) && own > 0 && own < 2 ** 31));
  return (
    Object.entries(value).every(fits) &&
    Array.isArray(metrics) &&
    metrics.every((name) => typeof name === "string") &&
    isWeekStart(week_start) &&
    Object.hasOwn(MEASURES, measure) &&
    Object.hasOwn(UNITS, period)
  );
}

/** The analysis, which starts with the first of these business events and tables. */
export function eventAnalysis(
  sources: readonly Table[],
  metrics: readonly Metric[],
): Analysis<EventForm> {
  const table = firstSource(sources);
  const settings = onTable({ period: "day", compare: true }, table, metrics);
  return {
    kind: "events",
    initial: { rows: emptyRows(table?.name), settings, audience: emptyGroup() },
    isForm(value) {
      const { rows, settings, audience } = Object(value) as EventForm;
      return isEventRows(rows) && isSettings(settings) && readGroup(audience) !== undefined;
    },
    isComplete: (form) => !gapOf(form) && rowsComplete(form.rows) && isComplete(form.audience),
    async fromView({ events, audience }) {
      const { rows, ...settings } = { ...events };
      const first = metrics.find(({ name }) => settings.metrics?.includes(name));
      return {
        rows: rows ? rowsOfExists(await treeOf({ expr: rows })) : emptyRows(first?.events[0]),
        settings,
        audience: await audienceOfText(audience),
      };
    },
    async toView(form) {
      const rows = selectionOf(form);
      return {
        events: { rows: rows && (await textOf(rows)), ...form.settings },
        audience: await audienceText(form.audience),
      };
    },
  };
}
