// The results of all marketing: totals with each order once, and the global control group.
import { Button, NumberInput, Stack } from "@mantine/core";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { usePurchase } from "@/api/businessEvents";
import {
  type AttributedResult,
  type ControlMeasure,
  type ControlResult,
  DeliveryService,
} from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { LaunchService } from "@/api/gen/tagma/delivery/v1/launch_service_pb";
import { useSession } from "@/api/session";
import { useSent } from "@/features/overview/sent";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { Simulated } from "./Badges";
import { useT } from "./texts";

const DEFAULT_PERCENT = 5;
const PERCENT_MAX = 50;
const MEASURES = ["retention", "wake_up", "revenue"] as const;

function ControlGroup({
  control,
  omitsRevenue,
}: {
  control?: ControlResult;
  omitsRevenue: boolean;
}) {
  const [t, common, f, { can }] = [useT(), useCommon(), useFormat(), useSession()];
  const [percent, setPercent] = useState<string | number>();
  const removals = useRpc(
    LaunchService.method.checkLaunch,
    typeof percent === "number" && percent <= PERCENT_MAX
      ? { subject: { case: "controlGroupPercent", value: percent } }
      : undefined,
    { gcTime: 0 },
  );
  const shown = ({ name }: ControlMeasure, value: number) =>
    name === "revenue" ? f.number(value.toFixed(2)) : f.percent(value);
  const columns: Column<ControlMeasure>[] = [
    {
      key: "name",
      header: common("name"),
      cell: ({ name }) => t(`control.${MEASURES.find((one) => one === name) ?? "revenue"}`),
    },
    {
      key: "others",
      header: t("control.others"),
      align: "right",
      cell: (row) => (row.people ? shown(row, row.value) : "—"),
    },
    {
      key: "control",
      header: t("control"),
      align: "right",
      cell: (row) => (row.controlPeople ? shown(row, row.controlValue) : "—"),
    },
    {
      key: "difference",
      header: t("control.difference"),
      align: "right",
      cell: (row) => {
        if (!row.difference) return "—";
        const { value, low, high } = row.difference;
        return `${shown(row, value)} [${shown(row, low)}, ${shown(row, high)}]`;
      },
    },
  ];
  return (
    <Section
      flush
      title={t("control")}
      description={
        control
          ? t("control.since", { percent: control.percent, time: f.time(control.startedUnixUs) })
          : t("control.none")
      }
      actions={
        can("manage_policy") && (
          <Button variant="default" onClick={() => setPercent(control?.percent ?? DEFAULT_PERCENT)}>
            {t("control.set")}
          </Button>
        )
      }
    >
      {control && (
        <DataTable
          label={t("control")}
          rows={control.measures.filter(({ name }) => !omitsRevenue || name !== "revenue")}
          rowKey={({ name }) => name}
          columns={columns}
        />
      )}
      <ConfirmDialog
        opened={percent !== undefined}
        title={t("control")}
        confirmLabel={common("save")}
        disabled={percent === "" || removals.isFetching}
        onClose={() => setPercent(undefined)}
        onConfirm={() =>
          write(DeliveryService.method.setControlGroup, { percent: Number(percent) })
        }
      >
        <NumberInput
          label={t("control.percent")}
          description={t("control.note")}
          min={0}
          max={PERCENT_MAX}
          value={percent ?? ""}
          onChange={setPercent}
          mb="xs"
        />
        <Warnings of={removals.data?.checks[0]} />
      </ConfirmDialog>
    </Section>
  );
}

export function Program() {
  const [t, common, f, { can }] = [useT(), useCommon(), useFormat(), useSession()];
  const isShown = Boolean(usePurchase().purchase) && can("count");
  const query = useRpc(DeliveryService.method.getProgramReport, isShown ? {} : undefined, {
    staleTime: 60_000,
  });
  const { sent } = useSent();
  const titleOf = (id: string) =>
    sent?.find(({ of }) => "delivery" in of && of.delivery === id)?.title ?? id;
  if (!isShown) return null;
  const columns: Column<AttributedResult>[] = [
    {
      key: "name",
      header: common("name"),
      cell: (row) =>
        inOneLanguage(row.title) ||
        row.campaign ||
        titleOf(row.delivery) || <b>{t("totals.all")}</b>,
    },
    {
      key: "reached",
      header: t("totals.reached"),
      align: "right",
      cell: (row) => f.number(row.reached),
    },
    {
      key: "converted",
      header: t("column.converted"),
      align: "right",
      cell: (row) => f.number(row.converted),
    },
    {
      key: "revenue",
      header: t("column.revenue"),
      align: "right",
      cell: (row) => f.number(row.revenue.toFixed(2)),
    },
    {
      key: "cost",
      header: t("totals.cost"),
      align: "right",
      cell: (row) => f.number(row.cost.toFixed(2)),
    },
  ];
  return (
    <Loaded query={query}>
      {({ total, sources, simulated, control, eventNotices, omitsRevenue }) => (
        <Stack mt="md">
          {eventNotices.map((notice) => (
            <Warnings key={notice.event} of={notice} />
          ))}
          {total && sources.length > 0 && (
            <Section
              flush
              title={t("totals")}
              description={t(simulated ? "totals.note.simulated" : "totals.note")}
              actions={<Simulated if={simulated} />}
            >
              <DataTable
                label={t("totals")}
                rows={[total, ...sources]}
                rowKey={(_, index) => index}
                columns={columns.filter(({ key }) => !omitsRevenue || key !== "revenue")}
                maxHeight={400}
              />
            </Section>
          )}
          <ControlGroup control={control} omitsRevenue={omitsRevenue} />
        </Stack>
      )}
    </Loaded>
  );
}
