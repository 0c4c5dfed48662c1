// The report of a delivery or campaign: results by group, and what they gained over the hold-out.
import { Box, Group, Stack, Text } from "@mantine/core";
import { call, useLoad, write } from "@/api";
import {
  DeliveryService,
  type GetReportResponse,
  type ReportRow,
  type Uplift,
} from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { Simulated } from "./Badges";
import { Breakdowns, MetricButton } from "./Breakdowns";
import { Comparisons } from "./Comparisons";
import classes from "./Deliveries.module.css";
import { Channels, MoneyByLayer, MoneyFigures, MoneySentence, RevenueFigures } from "./Money";
import { LedgerCount } from "./Outcomes";
import { POLL_MS } from "./queries";
import { peopleWith, verdictOf } from "./status";
import { useT } from "./texts";
import { useWords } from "./words";

/** Draws an interval around a line at zero. The edges stand for `-reach` and `reach`. */
function Interval({ uplift, reach, width }: { uplift: Uplift; reach: number; width: number }) {
  const x = (value: number) => ((1 + value / reach) * width) / 2;
  return (
    <svg
      className={classes.interval}
      data-verdict={verdictOf(uplift)}
      width={width}
      height={20}
      aria-hidden="true"
    >
      <path d={`M0 10H${width}`} stroke="var(--border)" />
      <path d={`M${x(0)} 0V20`} stroke="var(--muted)" />
      <path d={`M${x(uplift.low)} 10H${x(uplift.high)}`} stroke="currentColor" strokeWidth={2} />
      <circle cx={x(uplift.difference)} cy={10} r={4} fill="currentColor" />
    </svg>
  );
}

function reachOf(rows: readonly ReportRow[]): number {
  const bounds = rows.flatMap(({ uplift }) => (uplift ? [-uplift.low, uplift.high] : []));
  return Math.max(0.001, ...bounds) * 1.05;
}

function Headline({ report: { total, holdout, hasGoal } }: { report: GetReportResponse }) {
  const [t, f, words] = [useT(), useFormat(), useWords()];
  const uplift = total?.uplift;
  if (!total?.people?.count) return <Text c="dimmed">{t("report.nobody")}</Text>;
  if (!uplift)
    return (
      <Text c="dimmed">
        {t(hasGoal && !holdout?.people?.count ? "report.noHoldout" : "report.noGoal")}
      </Text>
    );
  return (
    <div data-testid="uplift">
      <Text fw={600}>
        {total.converted?.count || holdout?.converted?.count
          ? t(`verdict.${verdictOf(uplift)}`)
          : t("report.noConversions")}
      </Text>
      <Text>
        {t("report.rates", {
          rate: f.percent(total.conversionRate),
          holdout: f.percent(uplift.holdoutRate),
          points: words.points(uplift.difference),
        })}
      </Text>
      <Text size="xs" c="dimmed">
        {t("report.interval", { low: words.points(uplift.low), high: words.points(uplift.high) })}
      </Text>
    </div>
  );
}

/** Whether a campaign's revenue since entry differs from that after its messages. */
const hasUncreditedRevenue = (row: ReportRow | undefined) =>
  row !== undefined && row.comparedRevenue.toFixed(2) !== row.revenue.toFixed(2);

type Count = "people" | "sent" | "delivered" | "clicked" | "converted";

interface TableProps {
  heading: string;
  rows: readonly ReportRow[];
  report: GetReportResponse;
  title: string;
  rename?(name: string): string;
}

function Groups({ heading, rows, report, title, rename = String }: TableProps) {
  const [t, common, f, words] = [useT(), useCommon(), useFormat(), useWords()];
  const all = [report.total ?? [], report.layers, report.variants].flat();
  const reach = reachOf(all);
  function nameOf(row: ReportRow): string {
    if (row === report.total) return t("report.treated");
    if (row === report.holdout) return t("outcome.held_out");
    return rename(row.name) || common("noValue");
  }
  const counts = (key: Count): Column<ReportRow> => ({
    key,
    header: t(`column.${key}`),
    align: "right",
    width: report.hasLinks ? "7%" : "9%",
    cell: (row) =>
      row === report.holdout && key !== "people" && key !== "converted" ? (
        "—"
      ) : (
        <LedgerCount {...row[key]} title={`${title} · ${nameOf(row)} · ${t(`column.${key}`)}`} />
      ),
  });
  const columns: (Column<ReportRow> | false)[] = [
    { key: "name", header: heading, cell: (row) => <Box miw={64}>{nameOf(row)}</Box> },
    counts("people"),
    counts("sent"),
    counts("delivered"),
    report.hasLinks && counts("clicked"),
    report.hasGoal && counts("converted"),
    report.hasGoal && {
      key: "rate",
      header: t("column.rate"),
      align: "right",
      width: report.hasLinks ? "6%" : "9%",
      cell: (row) => f.percent(row.people?.count ? row.conversionRate : undefined),
    },
    [...all, report.holdout].some((row) => row?.revenue || row?.comparedRevenue) && {
      key: "revenue",
      header: t("column.revenue"),
      align: "right",
      width: report.hasLinks ? "9%" : "11%",
      cell: (row) =>
        row === report.holdout && hasUncreditedRevenue(report.total)
          ? "—"
          : f.number(row.revenue.toFixed(2)),
    },
    hasUncreditedRevenue(report.total) && {
      key: "comparedRevenue",
      header: t("column.comparedRevenue"),
      align: "right",
      width: "11%",
      cell: (row) => f.number(row.comparedRevenue.toFixed(2)),
    },
    all.some((row) => row.uplift) && {
      key: "uplift",
      header: t("column.uplift"),
      align: "right",
      width: "33%",
      cell: ({ uplift }) =>
        uplift ? (
          <Group gap="xs" wrap="nowrap" justify="flex-end" style={{ whiteSpace: "nowrap" }}>
            {verdictOf(uplift) === "inconclusive" && (
              <Text span size="xs" c="dimmed">
                {t("report.notSignificant")}
              </Text>
            )}
            <span>{words.points(uplift.difference)}</span>
            <Text span size="xs" c="dimmed" miw={84}>
              [{words.points(uplift.low)}, {words.points(uplift.high)}]
            </Text>
            <Interval uplift={uplift} reach={reach} width={120} />
          </Group>
        ) : (
          "—"
        ),
    },
  ];
  if (rows.length === 0) return null;
  return (
    <DataTable
      label={heading}
      rows={rows}
      rowKey={(_, index) => index}
      columns={columns.filter((column) => column !== false)}
    />
  );
}

interface Props {
  of: { delivery: string } | { campaign: string };
  title: string;
  /** The report is read again when this changes, and slowly while messages are pending. */
  version: string;
  /** The name to show for the ID of a campaign's step. */
  stepName?(id: string): string;
}

export function Report({ of, title, version, stepName = String }: Props) {
  const [t, f] = [useT(), useFormat()];
  const setGoal = (goal = "") => write(DeliveryService.method.setReportGoal, { ...of, goal });
  const query = useLoad(
    ["report", of, version],
    ({ signal }) =>
      call(DeliveryService.method.getReport, { ...of, withBranches: true }, { signal }),
    {
      staleTime: 10_000,
      refetchInterval: ({ state }) =>
        peopleWith(state.data?.outcomes ?? [], "pending") > 0n && POLL_MS.idle,
    },
  );
  const {
    total,
    simulated = false,
    hasGoal,
    goal = "",
    isFinal,
    mergedPeople,
    removedFromHoldout,
    omittedMessages,
  } = query.data ?? {};
  const notes = [
    goal && t("measure.other"),
    simulated && t("simulated.note"),
    hasGoal && t(isFinal ? "report.final" : "report.open"),
    Boolean(total?.sent?.count) && !total?.delivered?.count && t("report.noReceipts"),
    hasUncreditedRevenue(total) && t("report.credited", { count: total?.creditedPeople ?? 0n }),
    omittedMessages && t("report.omitted", { messages: f.number(omittedMessages) }),
    mergedPeople &&
      t("report.merged", { merged: f.number(mergedPeople), removed: f.number(removedFromHoldout) }),
  ];
  // The variants of a campaign are named `STEP/VARIANT`, or `STEP.2/VARIANT` after an edit.
  const rename = (name: string) =>
    "campaign" in of ? name.replace("/", " · ").replace(/^[^. ]+/, (id) => stepName(id)) : name;
  const branchName = (name: string) => {
    const edge = (["next", "then", "missing"] as const).find((one) => name.endsWith(`/${one}`));
    return rename(edge ? name.slice(0, -edge.length) + t(`branch.${edge}`) : name);
  };
  const results = (
    <Section
      flush
      title={t("report")}
      actions={
        <Group gap="xs">
          <Simulated if={simulated} />
          <MetricButton value={goal} onChange={setGoal} />
        </Group>
      }
    >
      <Loaded query={query} height={200}>
        {(report) => (
          <Stack>
            <Stack px="md">
              {report.eventNotices.map((notice) => (
                <Warnings key={notice.event} of={notice} />
              ))}
              <MoneySentence report={report} />
              <Group gap="8px 48px" align="flex-start" className={classes.money}>
                <MoneyFigures report={report} />
                <RevenueFigures report={report} />
              </Group>
              <Headline report={report} />
              {notes.some(Boolean) && (
                <Text size="xs" c="dimmed">
                  {notes.filter(Boolean).join(" ")}
                </Text>
              )}
            </Stack>
            <Groups
              heading={t("column.group")}
              rows={[report.total ?? [], report.holdout ?? []].flat()}
              {...{ report, title }}
            />
            <Groups heading={t("column.layer")} rows={report.layers} {...{ report, title }} />
            <MoneyByLayer rows={report.layers} />
            <Groups
              heading={t("column.variant")}
              rows={report.variants}
              {...{ report, title, rename }}
            />
            <Groups
              heading={t("column.branch")}
              rows={report.branches}
              rename={branchName}
              {...{ report, title }}
            />
            <Channels {...{ report, title }} />
            <Breakdowns report={report} />
          </Stack>
        )}
      </Loaded>
    </Section>
  );
  return (
    <Stack>
      {results}
      {query.data && <Comparisons report={query.data} {...{ title, stepName }} />}
    </Stack>
  );
}
