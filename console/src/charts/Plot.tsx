// Draws an ECharts option as SVG in the console's colours. Tooltips are built from text nodes.
import { useComputedColorScheme } from "@mantine/core";
import type { EChartsOption } from "echarts";
import { BarChart, GraphChart, HeatmapChart, LineChart, ScatterChart } from "echarts/charts";
import {
  GridComponent,
  LegendComponent,
  MarkLineComponent,
  TooltipComponent,
  VisualMapContinuousComponent,
} from "echarts/components";
import { type EChartsType, init, use as register } from "echarts/core";
import { SVGRenderer } from "echarts/renderers";
import { useEffect, useEffectEvent, useRef, useState } from "react";
import classes from "./charts.module.css";

register([
  BarChart,
  GraphChart,
  HeatmapChart,
  LineChart,
  ScatterChart,
  GridComponent,
  LegendComponent,
  MarkLineComponent,
  TooltipComponent,
  VisualMapContinuousComponent,
  SVGRenderer,
]);

export interface ChartItem {
  seriesIndex: number;
  dataIndex: number;
}

export interface ChartTooltip {
  title: string;
  rows: readonly (readonly string[])[];
}

export type ChartColors = ReturnType<typeof readColors>;

export interface PlotProps {
  label: string;
  height: number;
  option(colors: ChartColors): EChartsOption;
  tooltip?(item: ChartItem): ChartTooltip | undefined;
  onClick?(item: ChartItem): void;
}

function readColors() {
  const style = getComputedStyle(document.documentElement);
  const token = (name: string) => style.getPropertyValue(`--${name}`).trim();
  return {
    accent: token("series-1"),
    accentSoft: token("accent-soft"),
    above: token("above"),
    below: token("below"),
    muted: token("muted"),
    text: token("text"),
    dimmed: token("text-dimmed"),
    border: token("border"),
    surface: token("surface"),
    series: [1, 2, 3, 4, 5, 6, 7, 8].map((number) => token(`series-${number}`)),
  };
}

function chartTheme(colors: ChartColors) {
  const axis = {
    axisLine: { lineStyle: { color: colors.border } },
    axisTick: { show: false },
    axisLabel: { color: colors.dimmed },
    nameTextStyle: { color: colors.dimmed },
    splitLine: { lineStyle: { color: colors.border } },
  };
  return {
    color: colors.series,
    textStyle: { fontFamily: getComputedStyle(document.body).fontFamily, color: colors.text },
    grid: { left: 8, right: 8, top: 16, bottom: 8 },
    categoryAxis: axis,
    valueAxis: axis,
    logAxis: axis,
    timeAxis: axis,
    legend: { textStyle: { color: colors.dimmed }, itemWidth: 10, itemHeight: 10 },
    bar: { barMaxWidth: 48, label: { color: colors.text }, itemStyle: { borderRadius: 2 } },
  };
}

function tooltipElement(content: ChartTooltip | undefined): HTMLElement | string {
  if (!content) return "";
  const element = (tag: string, textContent: string) =>
    Object.assign(document.createElement(tag), { textContent });
  const box = Object.assign(element("div", ""), { className: classes.tooltip });
  box.append(
    element("strong", content.title),
    ...content.rows.flat().map((text) => element("span", text)),
  );
  return box;
}

export default function Plot({ label, height, option, tooltip, onClick }: PlotProps) {
  const parent = useRef<HTMLDivElement>(null);
  const [chart, setChart] = useState<EChartsType>();
  const scheme = useComputedColorScheme();
  const clicked = useEffectEvent((item: ChartItem) => onClick?.(item));

  useEffect(() => {
    const element = parent.current;
    if (!element) return;
    const created = init(element, chartTheme(readColors()), {
      renderer: "svg",
      width: element.clientWidth || 1,
      height,
    });
    created.on("click", "series", ({ seriesIndex = 0, dataIndex }) =>
      clicked({ seriesIndex, dataIndex }),
    );
    const observer = new ResizeObserver(() => created.resize({ width: element.clientWidth || 1 }));
    observer.observe(element);
    setChart(created);
    return () => {
      observer.disconnect();
      created.dispose();
    };
  }, [scheme, height]);

  useEffect(() => {
    if (!chart || chart.isDisposed()) return;
    const given = option(readColors());
    const describe = (item: ChartItem | ChartItem[]) => {
      const [first] = [item].flat();
      return tooltipElement(first && tooltip?.(first));
    };
    const box = {
      ...given.tooltip,
      show: Boolean(tooltip),
      confine: true,
      formatter: describe,
      backgroundColor: "var(--surface-raised)",
      borderColor: "var(--border)",
      textStyle: { color: "var(--text)", fontSize: 12 },
      extraCssText: "box-shadow: var(--shadow-overlay); border-radius: var(--radius)",
    };
    chart.setOption({ animation: false, ...given, tooltip: box }, { notMerge: true });
  }, [chart, option, tooltip]);

  return (
    <div ref={parent} role="img" aria-label={label} style={{ height, contain: "inline-size" }} />
  );
}
