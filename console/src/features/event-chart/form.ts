// The form of an event analysis, and its saved view. It is plain JSON, so that it fits in the URL.
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { textOf, treeOf } from "@/api/people";
import { emptyGroup } from "@/conditions/model/fromTree";
import { isComplete } from "@/conditions/model/gaps";
import { readGroup } from "@/conditions/model/read";
import { emptyRows, rowsComplete } from "@/conditions/model/rows";
import type { Group } from "@/conditions/model/types";
import { type Analysis, audienceOfText, audienceText } from "@/features/analysis/analysis";
import { type EventRows, existsOf, isEventRows, rowsOfExists } from "@/features/analysis/rows";
import {
  amountOf,
  eventTables,
  MEASURES,
  needsColumn,
  type Settings,
  UNITS,
  type Unit,
} from "./query";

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
  measure: "string",
  column: "string",
  time: "string",
  period: "string",
  periods: "number",
  days: "number",
  from: "string",
  to: "string",
  split_column: "string",
  split_tag: "string",
  groups: "number",
  compare: "boolean",
};

export const timeColumns = (table?: Table) =>
  table?.columns.filter(({ type }) => type === "date" || type === "timestamp") ?? [];

/** The settings for another table, whose columns differ. Its amount is summed if it has one. */
export function onTable(settings: Settings, table: Table | undefined): Settings {
  const column = table && needsColumn(settings.measure) ? amountOf(table) : undefined;
  return {
    ...settings,
    measure: needsColumn(settings.measure) && !column ? "count" : settings.measure,
    column,
    time: table?.time ? undefined : timeColumns(table)[0]?.name,
    split_column: undefined,
  };
}

/** What the user must still enter before there is a result. */
export function gapOf({ rows, settings }: EventForm) {
  const { measure, column, from, to } = settings;
  if (!rows.table) return "table";
  if (needsColumn(measure) && !column) return "column";
  return from === "" || to === "" || (from && to && from > to) ? "dates" : undefined;
}

function isSettings(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const { measure = "count", period = "day" } = value as Settings;
  const fits = ([key, own]: [string, unknown]) =>
    typeof own === TYPES[key as keyof Settings] &&
    (typeof own !== "number" || (Number.isInteger(own) && own > 0 && own < 2 ** 31));
  return (
    Object.entries(value).every(fits) &&
    Object.hasOwn(MEASURES, measure) &&
    Object.hasOwn(UNITS, period)
  );
}

/** The analysis, which starts with the sales in these tables. */
export function eventAnalysis(tables: readonly Table[]): Analysis<EventForm> {
  const [table] = eventTables(tables);
  const settings = onTable({ measure: "sum", period: "day", compare: true }, table);
  return {
    kind: "events",
    initial: { rows: emptyRows(table?.name), settings, audience: emptyGroup() },
    isForm(value) {
      const { rows, settings, audience } = Object(value) as EventForm;
      return isEventRows(rows) && isSettings(settings) && readGroup(audience) !== undefined;
    },
    isComplete: (form) => !gapOf(form) && rowsComplete(form.rows) && isComplete(form.audience),
    async fromView({ events, audience }) {
      const { rows = "", ...settings } = { ...events };
      return {
        rows: rowsOfExists(await treeOf({ expr: rows })),
        settings,
        audience: await audienceOfText(audience),
      };
    },
    async toView({ rows, settings, audience }) {
      return {
        events: { rows: await textOf({ tree: existsOf(rows) }), ...settings },
        audience: await audienceText(audience),
      };
    },
  };
}
