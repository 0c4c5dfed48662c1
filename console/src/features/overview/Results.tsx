// What the latest campaigns and deliveries achieved.
import { Group, Text } from "@mantine/core";
import { Send } from "lucide-react";
import type { ReactNode } from "react";
import { call, useLoad } from "@/api";
import { DeliveryService, type ReportRow } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Simulated } from "@/features/deliveries/Badges";
import { LedgerCount } from "@/features/deliveries/Outcomes";
import { useT as useDeliveryT } from "@/features/deliveries/texts";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { type Sent, useSent } from "./sent";
import { useT } from "./texts";

const SHOWN = 6;

type Row = Sent & { total?: ReportRow; hasGoal?: boolean };

function Reports({ sent }: { sent: Sent[] }) {
  const [t, d, common, f] = [useT(), useDeliveryT(), useCommon(), useFormat()];
  const query = useLoad(["reports", sent], ({ signal }) =>
    Promise.all(
      sent.map(async (one): Promise<Row> => {
        // A report that cannot be made must not hide the others. Its own page says why.
        const report = call(DeliveryService.method.getReport, one.of, { signal });
        const { total, hasGoal } = (await report.catch(() => undefined)) ?? {};
        return { ...one, total, hasGoal };
      }),
    ),
  );
  const figure = (
    key: "sent" | "converted" | "rate" | "revenue",
    cell: (total: ReportRow, title: string) => ReactNode,
  ): Column<Row> => ({
    key,
    header: d(`column.${key}`),
    align: "right",
    cell: ({ total, hasGoal, title }) =>
      total?.people?.count && (hasGoal || key === "sent")
        ? cell(total, `${title} · ${d(`column.${key}`)}`)
        : "—",
  });
  const columns: Column<Row>[] = [
    {
      key: "name",
      header: common("name"),
      cell: ({ title, to, simulated }) => (
        <Group gap="xs" wrap="nowrap">
          {/* The link itself is clamped, or its hidden lines would overlap the next row's link. */}
          <Text component={Link} className="link-plain" to={to} lineClamp={1} title={title}>
            {title}
          </Text>
          <Simulated if={simulated} />
        </Group>
      ),
    },
    figure("sent", (total, title) => <LedgerCount {...total.sent} title={title} />),
    figure("converted", (total, title) => <LedgerCount {...total.converted} title={title} />),
    figure("rate", (total) => f.percent(total.conversionRate)),
    figure("revenue", ({ revenue }) => f.number(revenue ? revenue.toFixed(0) : undefined)),
  ];
  return (
    <Loaded query={query} height={32 + 36 * sent.length}>
      {(rows) => (
        <DataTable label={t("results")} rows={rows} rowKey={({ to }) => to} columns={columns} />
      )}
    </Loaded>
  );
}

export default function Results() {
  const [t, { sent = [], query }] = [useT(), useSent()];
  return (
    <Section
      flush
      title={t("results")}
      description={t("results.description")}
      actions={<Link to={paths.deliveries()}>{t("results.all")}</Link>}
    >
      <Loaded<unknown> query={query}>
        {() =>
          sent.length > 0 ? (
            <Reports sent={sent.slice(0, SHOWN)} />
          ) : (
            <Empty
              icon={Send}
              title={t("results.none")}
              description={t("results.none.description")}
            />
          )
        }
      </Loaded>
    </Section>
  );
}
