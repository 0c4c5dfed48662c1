// The report of a slot: what its offers added over the hold-out, and then each offer's results.
import { Group, Stack, Text, TextInput } from "@mantine/core";
import { useRpc } from "@/api";
import {
  type GetSlotReportResponse,
  type OfferReport,
  SlotService,
} from "@/api/gen/tagma/slot/v1/slot_service_pb";
import { useSession } from "@/api/session";
import { useAdvanced } from "@/app/advanced";
import { useFragment } from "@/app/navigation";
import { Figure, Range } from "@/features/deliveries/Money";
import { LedgerCount } from "@/features/deliveries/Outcomes";
import { useT as useDeliveryT } from "@/features/deliveries/texts";
import { useWords } from "@/features/deliveries/words";
import { startOfDay } from "@/features/settings/period";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { titleOf } from "./draft";
import { useCodeText, useT } from "./texts";

const SENTENCES = ["no_goal", "no_holdout", "holdout_changed", "too_little_data"] as const;

/** It claims a gain or a loss only if the server's verdict does. */
function Headline({ total, hasRevenue }: { total: OfferReport; hasRevenue: boolean }) {
  const t = useT();
  const deliveryText = useDeliveryT();
  const f = useFormat();
  const words = useWords();
  const { verdict, addedRevenue, addedConversionRate } = total;
  const amount = (value: number) => f.number(value.toFixed(value < 100 ? 2 : 0));
  function sentence() {
    if (verdict !== "positive" && verdict !== "negative")
      return t(`sentence.${SENTENCES.find((each) => each === verdict) ?? "unclear"}`);
    if (addedRevenue) return t(`money.${verdict}`, { gain: amount(Math.abs(addedRevenue.value)) });
    const points = Math.abs(addedConversionRate?.value ?? 0) * 100;
    return t(`rate.${verdict}`, { points: points.toFixed(1) });
  }
  const estimate = addedRevenue ?? addedConversionRate;
  const format = addedRevenue ? words.amount : words.points;
  return (
    <Stack gap="sm" px="md">
      <Text fz={18} fw={600} lh="28px" data-testid="money-sentence">
        {sentence()}
      </Text>
      <Group gap="8px 48px" align="flex-start">
        {estimate && (
          <Figure
            label={addedRevenue ? deliveryText("column.incremental") : t("column.addedRate")}
            value={format(estimate.value)}
            note={deliveryText("report.interval", {
              low: format(estimate.low),
              high: format(estimate.high),
            })}
          />
        )}
        {hasRevenue && (
          <Figure
            label={deliveryText("column.revenue")}
            value={f.number(total.revenue.toFixed(2))}
            note={t("revenue.note")}
          />
        )}
      </Group>
      {(estimate || verdict === "too_little_data") && (
        <Text size="xs" c="dimmed">
          {t("report.groups", {
            compared: f.number(total.compared),
            heldOut: f.number(total.heldOut),
          })}{" "}
          {!estimate && t("report.needs")}
        </Text>
      )}
    </Stack>
  );
}

function OfferTable({ report, title }: { report: GetSlotReportResponse; title: string }) {
  const t = useT();
  const deliveryText = useDeliveryT();
  const f = useFormat();
  const words = useWords();
  const codeText = useCodeText();
  const advanced = useAdvanced();
  const { offers, total, hasGoal, hasRevenue } = report;
  const nameOf = (row: OfferReport) => titleOf(row) || t("report.all");
  const figure = (key: string, header: string, cell: Column<OfferReport>["cell"]) =>
    ({ key, header, cell, align: "right" }) as const;
  const people = (key: "reach" | "clicked", header: string) =>
    figure(key, header, (row) => (
      <LedgerCount {...row[key]} title={`${title} · ${nameOf(row)} · ${header}`} />
    ));
  const columns: (Column<OfferReport> | false)[] = [
    { key: "name", header: t("offer"), cell: nameOf },
    hasRevenue &&
      figure("added", deliveryText("column.incremental"), (row) => (
        <Range of={row.addedRevenue} format={words.amount} />
      )),
    hasGoal &&
      (advanced || !hasRevenue) &&
      figure("addedRate", t("column.addedRate"), (row) => (
        <Range of={row.addedConversionRate} format={words.points} />
      )),
    hasGoal && {
      key: "verdict",
      header: t("column.verdict"),
      cell: (row) => codeText("verdict", row.verdict),
    },
    people("reach", t("column.reach")),
    figure("impressions", t("column.impressions"), (row) => f.number(row.impressions)),
    people("clicked", deliveryText("column.clicked")),
    advanced && figure("clicks", t("column.clicks"), (row) => f.number(row.clicks)),
    hasGoal &&
      figure("converted", deliveryText("column.converted"), (row) => f.number(row.converted)),
    hasRevenue &&
      figure("revenue", deliveryText("column.revenue"), (row) => f.number(row.revenue.toFixed(2))),
  ];
  return (
    <DataTable
      label={t("report")}
      rows={total ? [...offers, total] : offers}
      rowKey={({ name }) => name}
      columns={columns.filter((column) => column !== false)}
    />
  );
}

export function Report({ name, title }: { name: string; title: string }) {
  const [t, { timezone }] = [useT(), useSession()];
  const [since, setSince] = useFragment("since");
  const query = useRpc(
    SlotService.method.getSlotReport,
    { name, sinceUnixUs: startOfDay(since, timezone) },
    { staleTime: 10_000 },
  );
  const sinceInput = (
    <Group gap="xs" wrap="nowrap" component="label">
      <Text span c="dimmed">
        {t("report.since")}
      </Text>
      <TextInput type="date" value={since} onChange={({ target }) => setSince(target.value)} />
    </Group>
  );
  return (
    <Section flush title={t("report")} actions={sinceInput}>
      <Loaded query={query}>
        {(report) =>
          report.total?.impressions ? (
            <Stack>
              <Headline total={report.total} hasRevenue={report.hasRevenue} />
              <OfferTable report={report} title={title} />
            </Stack>
          ) : (
            <Empty title={t("report.empty")} description={t("report.empty.note", { name })} />
          )
        }
      </Loaded>
    </Section>
  );
}
