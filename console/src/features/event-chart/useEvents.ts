// Loads an event analysis, and names its measure, series and periods.

import { call, useLoad } from "@/api";
import { useMetrics } from "@/api/businessEvents";
import {
  EventAnalysisService,
  type EventPeriod,
  type EventPoint,
  type EventSeries,
  EventSeriesKind,
} from "@/api/gen/tagma/insight/v1/event_analysis_service_pb";
import {
  columnName,
  eventName,
  findColumn,
  tableName,
  tagName,
  useVocabulary,
} from "@/conditions/vocabulary";
import { metricValue } from "@/features/business-events/metrics";
import { useTagValues } from "@/features/tags/values";
import { type Analyzed, requestOf } from "./query";
import { useT } from "./texts";
import { numberOf, shortened } from "./values";

/** The result describes itself, because it stays visible while the next one loads. */
export function useEvents(analyzed: Analyzed, enabled = true) {
  const request = requestOf(analyzed);
  return useLoad(
    ["events", request],
    async ({ at, signal }) => {
      const { analyzeEvents } = EventAnalysisService.method;
      const response = await call(analyzeEvents, { ...request, at }, { signal });
      const { all, range } = response;
      if (!all || !range) throw new Error("the response has no series");
      return { ...response, all, range, table: analyzed.table, settings: analyzed.settings };
    },
    { enabled },
  );
}

export type Events = NonNullable<ReturnType<typeof useEvents>["data"]>;

/** The result of each metric on its own, or the result itself if it has no metrics. */
export function byMetric(events: Events): Events[] {
  const each = events.metrics.map((metric) => ({
    ...events,
    metrics: [metric],
    all: metric.all ?? events.all,
    groups: metric.groups,
    guests: metric.guests,
  }));
  return each.length > 0 ? each : [events];
}

/** Whether the groups are parts of the total. People, orders and ratios usually are not. */
export function addsUp({ settings: { measure }, metrics: [metric], all, groups }: Events): boolean {
  if (measure === "average" || metric?.format === "percent") return false;
  const total = (series: EventSeries) => numberOf(series.current?.total) ?? 0;
  const rest = groups.reduce((left, group) => left - total(group), total(all));
  return groups.length === 0 || (measure !== "people" && Math.abs(rest) < 0.005);
}

/** A series in a period of the requested or the previous range. */
export interface Cell {
  series: EventSeries;
  period?: EventPeriod;
  point?: EventPoint;
}

/** The cell of the period at `index`, or else of the whole range. */
export function cellOf(
  { range, previousRange }: Events,
  series: EventSeries,
  which: "current" | "previous",
  index?: number,
): Cell {
  const [periods, values] = [which === "current" ? range : previousRange, series[which]];
  return index === undefined
    ? { series, period: periods?.whole, point: values?.total }
    : { series, period: periods?.periods[index], point: values?.points[index] };
}

export const peopleOf = ({ series, period }: Cell) =>
  period && series.segmentStart ? { expr: series.segmentStart + period.segmentEnd } : undefined;

const SERIES = {
  [EventSeriesKind.UNSPECIFIED]: "all",
  [EventSeriesKind.ALL]: "all",
  [EventSeriesKind.OTHER]: "other",
  [EventSeriesKind.NO_VALUE]: "none",
  [EventSeriesKind.NO_MATCH]: "unmatched",
  [EventSeriesKind.ADJUSTMENT]: "adjustment",
  [EventSeriesKind.GUESTS]: "guests",
  [EventSeriesKind.NEW_BUYERS]: "new",
  [EventSeriesKind.RETURNING_BUYERS]: "returning",
} as const;

export function useNames(events: Events) {
  const { settings, groups } = events;
  const [metric] = events.metrics;
  const defined = useMetrics().find(({ name }) => name === metric?.name);
  const table = defined?.events[0] ?? events.table;
  const [t, v, values] = [useT(), useVocabulary(), useTagValues()];
  const { measure = "count", split_column: column, split_tag: tag } = settings;
  /** A column can be written as `table.name`. */
  const nameOf = (text = "") => {
    const [name = "", owner = table] = text.split(".").reverse();
    return columnName(v, owner, name);
  };

  const named = groups.filter(({ kind }) => kind === EventSeriesKind.VALUE);
  const rest = groups.slice(named.length);

  function valueName(value: string): string {
    if (value === "") return t("series.blank");
    if (tag) return values.text(tag, value);
    const found = findColumn(v, table, column ?? "");
    if (found?.type === "bool") return v.f.value("bool", value);
    return found && found.name === v.tables.get(table)?.event ? eventName(v, table, value) : value;
  }
  function series({ kind, value }: EventSeries): string {
    return kind === EventSeriesKind.VALUE ? valueName(value) : t(`series.${SERIES[kind]}`);
  }
  function days({ from, to }: Pick<EventPeriod, "from" | "to">): string {
    if (from === to) return from;
    return t("days", { from, to: from.slice(0, 4) === to.slice(0, 4) ? to.slice(5) : to });
  }
  return {
    table,
    measure: metric
      ? v.f.name(defined ?? metric)
      : t(`name.${measure}`, { column: nameOf(settings.column) }),
    split: settings.split_buyers ? t("split.buyers") : tag ? tagName(v, tag) : nameOf(column),
    /** The groups, in the order that a tag declares for its values. */
    groups: tag ? [...values.sorted(tag, named, ({ value }) => value), ...rest] : groups,
    series,
    days: (period?: EventPeriod) => (period ? days(period) : ""),
    period: (period: EventPeriod) =>
      period.partial ? t("partial", { days: days(period) }) : days(period),
    value: (point?: EventPoint) =>
      metric
        ? metricValue(v.f, metric.format, point?.value)
        : v.f.number(point?.value ? shortened(measure, point.value) : undefined),
    /** A result of `changeOf` for the same format. */
    change(change: number | undefined, format: string | undefined): string {
      if (change === undefined) return v.f.number(undefined);
      const sign = change > 0 ? "+" : change < 0 ? "−" : "";
      if (format !== "percent") return `${sign}${v.f.percent(Math.abs(change))}`;
      return t("change.points", { points: sign + (100 * Math.abs(change)).toFixed(1) });
    },
    /** Says who the people of a cell are. */
    people: (cell: Cell) =>
      [
        tableName(v, table),
        cell.series.kind !== EventSeriesKind.ALL && series(cell.series),
        cell.period && days(cell.period),
      ]
        .filter(Boolean)
        .join(" · "),
  };
}

export type Names = ReturnType<typeof useNames>;
