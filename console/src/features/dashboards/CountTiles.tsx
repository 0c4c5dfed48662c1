// The tiles for an audience's size, a trend, and the report of a campaign or delivery.
import { Group, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useRead, useRpc } from "@/api";
import { DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { HistoryService } from "@/api/gen/tagma/insight/v1/history_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { expressionOf } from "@/api/people";
import { LedgerCount } from "@/features/deliveries/Outcomes";
import { verdictOf } from "@/features/deliveries/status";
import { useT as useDeliveryT } from "@/features/deliveries/texts";
import { useWords } from "@/features/deliveries/words";
import { Lines } from "@/features/trend/Trend";
import { useT as useTrendT } from "@/features/trend/texts";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import classes from "./Dashboard.module.css";
import { type Filters, within } from "./Filters";
import { trendDays } from "./period";
import { useT } from "./texts";

/** A chart has a row of buttons above it. */
const TOOLBAR_PX = 32;
const CHART_MIN_PX = 120;

/** A tile must not show the numbers of the previous filter under the name of the next. */
const NO_PLACEHOLDER = { placeholderData: undefined };

const counting = (expr: string) => ({ expression: expressionOf({ expr }) });

interface SizeProps {
  name: string;
  title: string;
  filters: Filters;
}

export function SizeTile({ name, title, filters }: SizeProps) {
  const [t, f, { audience }] = [useT(), useFormat(), filters];
  const expr = within(`segment('${name}')`, filters) ?? "";
  const size = useRead(SegmentService.method.count, counting(expr), NO_PLACEHOLDER);
  const whole = useRead(
    SegmentService.method.count,
    audience && counting(audience.expr),
    NO_PLACEHOLDER,
  );
  return (
    <Loaded query={size} height={64}>
      {({ count, population }) => (
        <div>
          <Text fz={32} fw={600} lh="40px">
            <PeopleCount
              count={count}
              people={{ expr }}
              title={audience ? `${title} · ${audience.title}` : title}
            />
          </Text>
          <Text c="dimmed" truncate>
            {t(audience ? "size.share" : "size.shareOfAll", {
              share: f.share(count, audience ? whole.data?.count : population),
              whole: audience?.title,
            })}
          </Text>
        </div>
      )}
    </Loaded>
  );
}

interface TrendProps {
  name: string;
  /** Absent: `name` is a segment. */
  tag?: Tag;
  filters: Filters;
  height: number;
}

export function TrendTile({ name, tag, filters: { period, today }, height }: TrendProps) {
  const [t, trendT] = [useT(), useTrendT()];
  const query = useRead(
    HistoryService.method.trend,
    {
      subject: { case: tag ? "tag" : "segment", value: name },
      days: period && trendDays(period, today),
    },
    NO_PLACEHOLDER,
  );
  return (
    <Loaded query={query} height={height}>
      {({ points: all, historyWithheld }) => {
        const points = all.filter(({ day }) => !period || day <= period.to);
        if (points.length > 1) {
          const chart = Math.max(CHART_MIN_PX, height - TOOLBAR_PX);
          return <Lines points={points} tag={tag} height={chart} />;
        }
        const none = all.length > 1 ? t("trend.none") : trendT("first");
        return <Text c="dimmed">{historyWithheld ? trendT("withheld") : none}</Text>;
      }}
    </Loaded>
  );
}

interface ReportProps {
  of: { campaign?: string; delivery?: string };
  title: string;
}

export function ReportTile({ of, title }: ReportProps) {
  const [t, d, f, words] = [useT(), useDeliveryT(), useFormat(), useWords()];
  const query = useRpc(DeliveryService.method.getReport, of);
  return (
    <Loaded query={query} height={64}>
      {({ total, hasGoal, isFinal, simulated }) => {
        if (!total?.people?.count) return <Text c="dimmed">{d("report.nobody")}</Text>;
        const { uplift, revenue, conversionRate } = total;
        const people = (key: "sent" | "delivered" | "converted"): [string, ReactNode] => [
          d(`column.${key}`),
          <LedgerCount key={key} {...total[key]} title={`${title} · ${d(`column.${key}`)}`} />,
        ];
        const figures = [people("sent"), people(hasGoal ? "converted" : "delivered")];
        if (hasGoal) figures.push([d("column.rate"), f.percent(conversionRate)]);
        if (revenue) figures.push([d("column.revenue"), f.number(revenue.toFixed(0))]);
        if (uplift) figures.push([t("report.uplift"), words.points(uplift.difference)]);
        const notes = [
          simulated && d("simulated"),
          uplift && d(`verdict.${verdictOf(uplift)}`),
          hasGoal && !isFinal && t("report.open"),
        ];
        return (
          <div>
            <Group component="dl" gap="4px 24px" m={0} className={classes.figures}>
              {figures.map(([label, value]) => (
                <div key={label}>
                  <dt>{label}</dt>
                  <dd>{value}</dd>
                </div>
              ))}
            </Group>
            <Text size="xs" c="dimmed" mt={4}>
              {notes.filter(Boolean).join(" · ")}
            </Text>
          </div>
        );
      }}
    </Loaded>
  );
}
