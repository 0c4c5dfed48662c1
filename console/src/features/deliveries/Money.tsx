// The part of a report in money: incremental revenue, cost, and the return on that cost.

import { Group, Stack, Text } from "@mantine/core";
import type {
  ChannelResult,
  Estimate,
  GetReportResponse,
  ReportRow,
} from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { type Column, DataTable } from "@/ui/DataTable";
import { LedgerCount } from "./Outcomes";
import { useChannels } from "./queries";
import { verdictOf } from "./status";
import { useT } from "./texts";
import { useWords } from "./words";

interface RangeProps {
  of: Pick<Estimate, "value" | "low" | "high"> | undefined;
  format(value: number): string;
}

/** An estimate with its interval. It is dimmed if the interval includes zero. */
export function Range({ of, format }: RangeProps) {
  if (!of) return "—";
  const isClear = verdictOf(of) !== "inconclusive";
  return (
    <Text span style={{ whiteSpace: "nowrap" }}>
      <Text span fw={isClear ? 600 : undefined} c={isClear ? undefined : "dimmed"}>
        {format(of.value)}
      </Text>{" "}
      <Text span size="xs" c="dimmed">
        [{format(of.low)}, {format(of.high)}]
      </Text>
    </Text>
  );
}

export function Figure({ label, value, note }: { label: string; value: string; note: string }) {
  return (
    <div>
      <Text size="xs" c="dimmed">
        {label}
      </Text>
      <Text fz={24} fw={600} lh="32px">
        {value}
      </Text>
      <Text size="xs" c="dimmed">
        {note}
      </Text>
    </div>
  );
}

/** The result in one sentence. It claims a gain or a loss only if chance does not explain it. */
export function MoneySentence({ report: { total } }: { report: GetReportResponse }) {
  const t = useT();
  const f = useFormat();
  const gain = total?.incrementalRevenue;
  if (!total || !(gain || total.revenue)) return null;
  const amount = (value: number) => f.number(value.toFixed(Math.abs(value) < 100 ? 2 : 0));
  return (
    <Text fz={18} fw={600} lh="28px" data-testid="money-sentence">
      {t(`money.${gain ? verdictOf(gain) : "total"}`, {
        revenue: amount(total.revenue),
        gain: amount(Math.abs(gain?.value ?? 0)),
      })}
    </Text>
  );
}

/** What the treated people paid within the goal's window, before and after refunds. */
export function RevenueFigures({ report: { total, hasAmounts } }: { report: GetReportResponse }) {
  const t = useT();
  const f = useFormat();
  if (!hasAmounts || !total?.converted?.count) return null;
  return (
    <Group gap="8px 48px" align="flex-start" data-testid="goal-revenue">
      {(["paid", "net"] as const).map((kind) => (
        <Figure
          key={kind}
          label={t(`money.${kind}`)}
          value={f.number(total[`${kind}Revenue`].toFixed(2))}
          note={t(`money.${kind}.note`)}
        />
      ))}
    </Group>
  );
}

export function MoneyFigures({ report: { total, channels } }: { report: GetReportResponse }) {
  const [t, f, words] = [useT(), useFormat(), useWords()];
  const { incrementalRevenue: revenue, returnOnCost, cost = 0 } = total ?? {};
  if (!revenue && !cost) return null;
  const sum = (key: "messages" | "unpricedMessages") =>
    channels.reduce((all, each) => all + each[key], 0n);
  const figure = (label: string, { value, low, high }: Estimate, format: RangeProps["format"]) => (
    <Figure
      label={label}
      value={format(value)}
      note={t("report.interval", { low: format(low), high: format(high) })}
    />
  );
  const unpriced = sum("unpricedMessages");
  return (
    <Stack gap={4} data-testid="money">
      <Group gap="8px 48px" align="flex-start">
        {revenue && figure(t("column.incremental"), revenue, words.amount)}
        {cost > 0 && (
          <Figure
            label={t("column.cost")}
            value={words.cost(cost)}
            note={t("money.messages", { count: sum("messages") })}
          />
        )}
        {returnOnCost && figure(t("column.return"), returnOnCost, words.multiple)}
      </Group>
      <Text size="xs" c="dimmed">
        {[
          !cost && t("money.noPrice"),
          cost > 0 && unpriced > 0n && t("money.unpriced", { messages: f.number(unpriced) }),
        ]
          .filter(Boolean)
          .join(" ")}
      </Text>
    </Stack>
  );
}

export function MoneyByLayer({ rows }: { rows: readonly ReportRow[] }) {
  const [t, words] = [useT(), useWords()];
  if (!rows.some((row) => row.incrementalRevenue || row.cost)) return null;
  const columns: (Column<ReportRow> | false)[] = [
    { key: "name", header: t("column.layer"), cell: ({ name }) => name },
    rows.some((row) => row.incrementalRevenue) && {
      key: "incremental",
      header: t("column.incremental"),
      align: "right",
      cell: (row) => <Range of={row.incrementalRevenue} format={words.amount} />,
    },
    rows.some((row) => row.cost) && {
      key: "cost",
      header: t("column.cost"),
      align: "right",
      cell: (row) => words.cost(row.cost),
    },
    rows.some((row) => row.returnOnCost) && {
      key: "return",
      header: t("column.return"),
      align: "right",
      cell: (row) => <Range of={row.returnOnCost} format={words.multiple} />,
    },
  ];
  return (
    <DataTable
      label={t("money.table")}
      rows={rows}
      rowKey={(_, index) => index}
      columns={columns.filter((column) => column !== false)}
    />
  );
}

export function Channels({ report, title }: { report: GetReportResponse; title: string }) {
  const [t, f, words, known] = [useT(), useFormat(), useWords(), useChannels().data?.channels];
  const hasCost = Boolean(report.total?.cost);
  if (!hasCost && !report.hasLinks) return null;
  const nameOf = ({ channel }: ChannelResult) =>
    inOneLanguage(known?.find(({ name }) => name === channel)?.title) || channel;
  const columns: (Column<ChannelResult> | false)[] = [
    { key: "channel", header: t("column.channel"), cell: nameOf },
    {
      key: "messages",
      header: t("column.messages"),
      align: "right",
      cell: ({ messages }) => f.number(messages),
    },
    report.hasLinks && {
      key: "clicked",
      header: t("column.clicked"),
      align: "right",
      cell: (row) => (
        <LedgerCount
          {...row.clicked}
          title={`${title} · ${nameOf(row)} · ${t("column.clicked")}`}
        />
      ),
    },
    hasCost && {
      key: "cost",
      header: t("column.cost"),
      align: "right",
      cell: (row) => (row.unpricedMessages === row.messages ? "—" : words.cost(row.cost)),
    },
  ];
  return (
    <DataTable
      label={t("column.channel")}
      rows={report.channels}
      rowKey={({ channel }) => channel}
      columns={columns.filter((column) => column !== false)}
    />
  );
}
