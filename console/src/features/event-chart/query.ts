// An event analysis as a view stores it, and the request for it.
import { isBusinessEvent } from "@/api/businessEvents";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { EventMeasure } from "@/api/gen/tagma/insight/v1/event_analysis_service_pb";
import { DateUnit } from "@/api/gen/tagma/segment/v1/expression_pb";
import { expressionOf, type People } from "@/api/people";
import type { WeekStart } from "@/features/analysis/weekStart";

export const MEASURES = {
  count: EventMeasure.COUNT,
  people: EventMeasure.PEOPLE,
  sum: EventMeasure.SUM,
  average: EventMeasure.AVERAGE,
};
export const UNITS = { day: DateUnit.DAY, week: DateUnit.WEEK, month: DateUnit.MONTH };

export type Measure = keyof typeof MEASURES;
export type Unit = keyof typeof UNITS;

/** The keys of `events`, except for the rows. */
export interface Settings {
  /** Instead of `measure`, `column` and `time`. */
  metrics?: string[];
  measure?: Measure;
  column?: string;
  time?: string;
  period?: Unit;
  week_start?: WeekStart;
  periods?: number;
  days?: number;
  from?: string;
  to?: string;
  split_column?: string;
  split_tag?: string;
  /** Splits a business event into new buyers, returning buyers and guests. */
  split_buyers?: boolean;
  groups?: number;
  compare?: boolean;
}

/** The `events` record of a view. */
export interface EventKeys extends Settings {
  /** Absent: all lines of the events of `metrics`. */
  rows?: string;
}

export interface Analyzed {
  table: string;
  rows?: People;
  settings: Settings;
  audience?: People;
}

const PERIODS_MAX = 400;
const DAY_MS = 86_400_000;
/** The fewest days of each unit. */
const UNIT_DAYS: Record<Unit, number> = { day: 1, week: 7, month: 28 };

export const needsColumn = (measure?: Measure) => measure === "sum" || measure === "average";

/** Whether a result is known to be a count or a sum. A custom metric can be a ratio. */
export const isAdditive = ({ measure }: Settings, metric?: { name: string }) =>
  metric
    ? /\.(count|orders|sales|net_sales|refunds|consumed|visits|bookings|no_shows)$/.test(
        metric.name,
      )
    : measure !== "average";

export function analyzedOf({ rows, ...settings }: EventKeys, audience?: string): Analyzed {
  const table = /\bFROM\s+"?([\p{L}\p{N}_]+)/iu.exec(rows ?? "")?.[1]?.toLowerCase() ?? "";
  return {
    table,
    rows: rows ? { expr: rows } : undefined,
    settings,
    audience: audience ? { expr: audience } : undefined,
  };
}

export function requestOf({ rows, settings, audience }: Analyzed) {
  const { measure = "count", period = "day", split_column, split_tag } = settings;
  const { metrics, column, time, periods, days, from, to, groups, compare } = settings;
  return {
    query: {
      ...{ metrics, column, time, periods, days, from, to, groups, compare },
      rows: rows && { expression: expressionOf(rows) },
      measure: MEASURES[measure],
      period: UNITS[period],
      splitColumn: split_column,
      splitTag: split_tag,
      splitBuyers: settings.split_buyers,
      weekStart: settings.week_start,
    },
    audience: audience && { expression: expressionOf(audience) },
  };
}

export function withoutRange<S extends Settings>(settings: S): S {
  return { ...settings, periods: undefined, days: undefined, from: undefined, to: undefined };
}

/** The same analysis in another range. Its period changes if it would have too few or many points. */
export function withRange<S extends Settings>(
  settings: S,
  range: { days: number } | { from: string; to: string },
): S {
  const days =
    "days" in range ? range.days : (Date.parse(range.to) - Date.parse(range.from)) / DAY_MS + 1;
  const own = settings.period ?? "day";
  const points = (unit: Unit) => days / UNIT_DAYS[unit];
  const fits = (unit: Unit) => points(unit) >= 2 && points(unit) <= PERIODS_MAX - 1;
  const others: Unit[] = points(own) < 2 ? ["week", "day"] : ["week", "month"];
  const period = [own, ...others].find(fits) ?? others[1];
  const bounds = "days" in range ? { days } : { from: range.from, to: range.to };
  return { ...withoutRange(settings), ...bounds, period };
}

export const isNumeric = ({ type }: { type: string }) => /^(int|float|decimal)/.test(type);

/** What the page opens on: the first business event, or else the largest table of dated rows. */
export function firstSource(sources: readonly Table[]): Table | undefined {
  const tables = sources
    .filter(({ kind, time }) => time && (kind === "events" || kind === "keyed"))
    .filter(({ identifiers }) => identifiers.length > 0);
  return sources.find(isBusinessEvent) ?? tables.sort((a, b) => Number(b.rows - a.rows))[0];
}
