// The chart of an event analysis: bars for what adds up, lines for what does not.
import type { BarSeriesOption, EChartsOption, LineSeriesOption } from "echarts";
import {
  type EventSeries,
  EventSeriesKind,
} from "@/api/gen/tagma/insight/v1/event_analysis_service_pb";
import { openPeople } from "@/app/navigation";
import { Chart, type ChartColors, type ChartItem } from "@/charts/Chart";
import { useFormat } from "@/i18n/format";
import { type FigureProps, Value } from "./Figures";
import { useT } from "./texts";
import { addsUp, cellOf, type Events, peopleOf } from "./useEvents";
import { changeOf, numberOf } from "./values";

const PARTIAL_OPACITY = 0.45;
/** The last colour of the palette is the grey of the other values. */
const HUES = 7;
/** More series repeat the hues, each time paler. */
const ALPHAS = ["", "99", "55"];

interface Drawn {
  series: EventSeries;
  which: "current" | "previous";
  name: string;
}

function colorOf({ series, which }: Drawn, index: number, colors: ChartColors) {
  if (which === "previous") return colors.dimmed;
  if (series.kind === EventSeriesKind.OTHER) return colors.series[HUES];
  if (series.kind === EventSeriesKind.NO_VALUE) return `${colors.series[HUES]}${ALPHAS[2]}`;
  if (series.kind === EventSeriesKind.ADJUSTMENT) return colors.dimmed;
  if (series.kind === EventSeriesKind.GUESTS) return `${colors.series[HUES]}${ALPHAS[1]}`;
  if (series.kind === EventSeriesKind.NO_MATCH) return `${colors.series[HUES]}${ALPHAS[1]}`;
  return `${colors.series[index % HUES]}${ALPHAS[Math.floor(index / HUES) % ALPHAS.length]}`;
}

function seriesOption(events: Events, drawn: Drawn, color: string | undefined, surface: string) {
  const { series, which, name } = drawn;
  const isBar = addsUp(events) && which === "current";
  const data = events.range.periods.map((_, index) => {
    const { point, period } = cellOf(events, series, which, index);
    const partial = isBar
      ? { opacity: PARTIAL_OPACITY }
      : { color: surface, borderColor: color, borderWidth: 1.5 };
    return { value: numberOf(point) ?? "-", itemStyle: period?.partial ? partial : undefined };
  });
  if (isBar) {
    const itemStyle = events.groups.length > 0 ? { borderRadius: 0 } : undefined;
    return { type: "bar", stack: "all", name, color, data, itemStyle } satisfies BarSeriesOption;
  }
  const isPrevious = which === "previous";
  return {
    type: "line",
    name,
    color,
    data,
    symbol: "circle",
    symbolSize: isPrevious || data.length > 60 ? 4 : 7,
    showAllSymbol: true,
    lineStyle: isPrevious ? { type: "dashed", width: 1 } : { width: 2 },
  } satisfies LineSeriesOption;
}

export function EventPlot({ height, ...props }: FigureProps & { height: number }) {
  const [t, f, { events, names }] = [useT(), useFormat(), props];
  const [{ all, range, settings }, { groups }] = [events, names];
  const drawn = groups.map(
    (series): Drawn => ({ series, which: "current", name: names.series(series) }),
  );
  if (groups.length === 0) drawn.push({ series: all, which: "current", name: t("current") });
  if (events.previousRange && (groups.length === 0 || addsUp(events))) {
    drawn.push({ series: all, which: "previous", name: t("previous") });
  }
  const cellAt = ({ seriesIndex, dataIndex }: ChartItem) => {
    const found = drawn[seriesIndex];
    return found && cellOf(events, found.series, found.which, dataIndex);
  };

  const [metric] = events.metrics;
  const hasFractions = drawn.some(({ series, which }) =>
    series[which]?.points.some(({ value }) => value.includes(".")),
  );
  const tick = (value: number) =>
    metric?.format === "percent" ? f.percent(value) : (value < 1000 ? f.number : f.compact)(value);
  const option = (colors: ChartColors): EChartsOption => ({
    // Half of the last label can be right of the axis.
    grid: { top: drawn.length > 1 ? 36 : 16, right: 24 },
    legend: { show: drawn.length > 1, type: "scroll", top: 0, left: 0, itemWidth: 14 },
    xAxis: {
      type: "category",
      data: range.periods.map(({ from }) =>
        settings.period === "month" ? from.slice(0, 7) : from.slice(5),
      ),
    },
    yAxis: {
      type: "value",
      splitNumber: height < 200 ? 2 : 4,
      minInterval: hasFractions ? undefined : 1,
      axisLabel: { formatter: tick },
    },
    series: drawn.map((one, index) =>
      seriesOption(events, one, colorOf(one, index, colors), colors.surface),
    ),
  });

  function tooltip(item: ChartItem) {
    const cell = cellAt(item);
    if (!cell?.period) return undefined;
    const name = cell.series === all ? names.measure : names.series(cell.series);
    const rows = [[name, cell.point?.rows ? names.value(cell.point) : t("noRows")]];
    const before = cellOf(events, cell.series, "previous", item.dataIndex);
    if (before.period && before.point?.value && before.period !== cell.period) {
      rows.push([`${t("previous")} ${names.days(before.period)}`, names.value(before.point)]);
      const format = events.metrics[0]?.format;
      rows.push([t("change"), names.change(changeOf(cell.point, before.point, format), format)]);
    }
    if (cell.series !== all) {
      const { point } = cellOf(events, all, "current", item.dataIndex);
      rows.push([names.series(all), names.value(point)]);
    }
    return { title: names.period(cell.period), rows };
  }

  function open(item: ChartItem) {
    const cell = cellAt(item);
    const people = cell && peopleOf(cell);
    if (people && cell.point?.rows) openPeople(people, names.people(cell));
  }
  const columns: Drawn[] = groups.length
    ? [{ series: all, which: "current", name: names.series(all) }, ...drawn]
    : drawn;
  return (
    <Chart
      label={names.measure}
      height={height}
      option={option}
      tooltip={tooltip}
      onClick={open}
      table={{
        columns: [t("date"), ...columns.map(({ name }) => name)],
        rows: range.periods.map((period, index) => [
          names.period(period),
          ...columns.map(({ series, which }) => (
            <Value
              key={`${which} ${series.kind} ${series.value}`}
              {...props}
              cell={cellOf(events, series, which, index)}
            />
          )),
        ]),
      }}
    />
  );
}
