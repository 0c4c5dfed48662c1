// The daily size of a saved audience or of the population, or the daily distribution of a tag.
import { Button, SegmentedControl, Text } from "@mantine/core";
import { useRead } from "@/api";
import { HistoryService, type TrendPoint } from "@/api/gen/tagma/insight/v1/history_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { Link, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Chart } from "@/charts/Chart";
import { PinButton } from "@/features/dashboards/PinButton";
import { useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { countOf, everyDay, leadingValues } from "./series";
import { useT } from "./texts";

const PERIODS = ["30", "90", "365"];

export function Trend({ tag, segment, linked }: { tag?: Tag; segment?: string; linked?: boolean }) {
  const t = useT();
  const [asked, setDays] = useFragment("days", "30");
  const days = PERIODS.includes(asked) ? asked : "30";
  const name = tag?.name ?? segment;
  const query = useRead(HistoryService.method.trend, {
    subject: name ? { case: tag ? "tag" : "segment", value: name } : undefined,
    days: Number(days),
  });
  const actions = (
    <>
      {linked && (tag?.kind === "category" || tag?.kind === "bool") && (
        <Button variant="subtle" component={Link} to={paths.lifecycle(tag.name)}>
          {t("transitions")}
        </Button>
      )}
      {name && <PinButton compact tile={tag ? { tag_trend: name } : { segment_trend: name }} />}
      <SegmentedControl
        aria-label={t("period")}
        value={days}
        onChange={(next) => setDays(next)}
        data={PERIODS.map((value) => ({ value, label: t("days", { days: value }) }))}
      />
    </>
  );
  return (
    <Section
      title={t("title")}
      description={query.data?.points.some((each) => each.backfilled) && t("backfilled.note")}
      actions={actions}
    >
      <Loaded query={query} height={40}>
        {({ points, historyWithheld }) =>
          points.length > 1 ? (
            <Lines points={points} tag={tag} />
          ) : (
            <Text c="dimmed">{t(historyWithheld ? "withheld" : "first")}</Text>
          )
        }
      </Loaded>
    </Section>
  );
}

interface LinesProps {
  points: TrendPoint[];
  tag?: Tag;
  height?: number;
}

export function Lines({ points, tag, height = 260 }: LinesProps) {
  const [t, f] = [useT(), useFormat()];
  const days = everyDay(points);
  const kind = tag?.kind;
  const shown = useTagValues();
  // In the same order as in the diagram of transitions, so that their colours agree.
  const values = shown.sorted(tag?.name ?? "", leadingValues(points), (value) => value);
  const lines = values.length
    ? values.map((value) => ({
        name: shown.text(tag?.name ?? "", value),
        of: (point: TrendPoint) => countOf(point, value),
      }))
    : [{ name: t(kind ? "withValue" : "people"), of: (point: TrendPoint) => Number(point.count) }];
  const changes = points.filter(({ redefined }) => redefined).map(({ day }) => ({ xAxis: day }));
  const title = ({ day, redefined, backfilled }: TrendPoint) =>
    [day, backfilled && t("backfilled"), redefined && t("redefined")].filter(Boolean).join(" · ");
  return (
    <Chart
      label={t("title")}
      height={height}
      option={(colors) => ({
        tooltip: { trigger: "axis" },
        legend: { show: Boolean(kind), type: "scroll", top: 0, icon: "roundRect" },
        // Half of the last date can be right of the axis.
        grid: { top: 48, right: 40 },
        xAxis: { type: "category", data: days.map(({ day }) => day) },
        yAxis: {
          type: "value",
          minInterval: 1,
          axisLabel: { formatter: (count: number) => f.compact(count) },
        },
        series: lines.map(({ name, of }, index) => ({
          type: "line",
          name,
          showAllSymbol: true,
          symbol: (_: unknown, { dataIndex }: { dataIndex: number }) =>
            days[dataIndex]?.point?.backfilled ? "emptyCircle" : "circle",
          symbolSize: 6,
          // Imported history has a point per period, not per day.
          connectNulls: points.some(({ backfilled }) => backfilled),
          data: days.map(({ point }) => (point && of(point)) ?? null),
          markLine: {
            silent: true,
            symbol: "none",
            lineStyle: { color: colors.dimmed },
            label: { formatter: t("redefined"), color: colors.dimmed },
            data: index === 0 ? changes : [],
          },
        })),
      })}
      tooltip={({ dataIndex }) => {
        const point = days[dataIndex]?.point;
        return (
          point && {
            title: title(point),
            rows: lines.map(({ name, of }) => [name, f.number(of(point))]),
          }
        );
      }}
      table={{
        columns: [t("day"), ...lines.map(({ name }) => name)],
        rows: points
          .toReversed()
          .map((point) => [title(point), ...lines.map(({ of }) => f.number(of(point)))]),
      }}
    />
  );
}
