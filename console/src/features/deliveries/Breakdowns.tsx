// A report's results by day and by coupon pool, and the choice of another metric.
import { Button, Stack, Text } from "@mantine/core";
import { useState } from "react";
import type { GetReportResponse } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { MeasurementFields } from "@/features/delivery-form/MeasurementFields";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { DataTable } from "@/ui/DataTable";
import type { Goal } from "./spec";
import { useT } from "./texts";

export function Breakdowns({
  report: { days, coupons, hasRevenue },
}: {
  report: GetReportResponse;
}) {
  const [t, f] = [useT(), useFormat()];
  return (
    <>
      {coupons.length > 0 && (
        <DataTable
          label={t("coupons.pool")}
          rows={coupons}
          rowKey={({ pool }) => pool}
          columns={[
            {
              key: "pool",
              header: t("coupons.pool"),
              cell: ({ pool }) => <Link to={paths.couponPool(pool)}>{pool}</Link>,
            },
            {
              key: "issued",
              header: t("coupons.issued"),
              align: "right",
              cell: (row) => f.number(row.issued),
            },
            {
              key: "redeemed",
              header: t("coupons.redeemed"),
              align: "right",
              cell: ({ redeemed }) =>
                redeemed === undefined ? t("coupons.unknown") : f.number(redeemed),
            },
            {
              key: "cost",
              header: t("totals.cost"),
              align: "right",
              cell: (row) => f.number(row.cost.toFixed(2)),
            },
          ]}
        />
      )}
      {days.length > 0 && (
        <DataTable
          label={t("column.day")}
          rows={days}
          rowKey={({ day }) => day}
          maxHeight={320}
          columns={[
            { key: "day", header: t("column.day"), cell: ({ day }) => day },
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
              cell: (row) => f.number(hasRevenue ? row.revenue.toFixed(2) : undefined),
            },
          ]}
        />
      )}
    </>
  );
}

/** `value` is the other goal as JSON, or empty. */
export function MetricButton({
  value,
  onChange,
}: {
  value: string;
  onChange(json?: string): Promise<unknown>;
}) {
  const t = useT();
  const [opened, setOpened] = useState(false);
  const [goal, setGoal] = useState<Goal>();
  return (
    <>
      <Button
        variant="default"
        size="xs"
        onClick={() => {
          setGoal(value ? JSON.parse(value) : undefined);
          setOpened(true);
        }}
      >
        {t("measure")}
      </Button>
      <ConfirmDialog
        opened={opened}
        title={t("measure")}
        confirmLabel={t("measure.apply")}
        disabled={!goal}
        onClose={() => setOpened(false)}
        onConfirm={() => onChange(goal && JSON.stringify(goal))}
      >
        <Stack>
          <Text>{t("measure.note")}</Text>
          <MeasurementFields goalOnly value={{ goal }} onChange={(part) => setGoal(part.goal)} />
        </Stack>
      </ConfirmDialog>
    </>
  );
}
