// Two series over the ten deciles of a score, from the highest scores to the lowest.
import { Text, Title } from "@mantine/core";
import { Chart } from "@/charts/Chart";
import { useT } from "./texts";

interface Series {
  name: string;
  values: number[];
}

interface Props {
  title: string;
  about: string;
  main: Series;
  /** What `main` is compared with. */
  other: Series;
  format(value: number): string;
  /** The format of the axis. */
  tick(value: number): string;
}

export function DecileChart({ title, about, main, other, format, tick }: Props) {
  const t = useT();
  const rows = main.values.map((value, index) => [
    index === 0 ? t("decile.top") : t("decile.range", { from: index * 10, to: index * 10 + 10 }),
    format(value),
    format(other.values[index] ?? 0),
  ]);
  return (
    <div>
      <Title order={3}>{title}</Title>
      <Text size="xs" c="dimmed">
        {about}
      </Text>
      <Chart
        label={title}
        height={220}
        option={(colors) => ({
          tooltip: { trigger: "axis", axisPointer: { type: "shadow" } },
          legend: { top: 0, left: 0 },
          grid: { top: 36, bottom: 44 },
          xAxis: {
            type: "category",
            data: rows.map((_, index) => String(index + 1)),
            name: t("decile.axis"),
            nameLocation: "middle",
            nameGap: 26,
          },
          yAxis: { type: "value", axisLabel: { formatter: tick } },
          series: [main, other].map((series) => ({
            type: "bar",
            name: series.name,
            data: series.values,
            barGap: "10%",
            color: series === main ? colors.accent : colors.muted,
          })),
        })}
        tooltip={({ dataIndex }) => {
          const [decile = "", first = "", second = ""] = rows[dataIndex] ?? [];
          return {
            title: decile,
            rows: [
              [main.name, first],
              [other.name, second],
            ],
          };
        }}
        table={{ columns: [t("decile"), main.name, other.name], rows }}
      />
    </div>
  );
}
