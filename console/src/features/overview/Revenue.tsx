// The revenue of the last 30 days, as an event analysis of the table of sales.
import { Button } from "@mantine/core";
import { ChartColumn } from "lucide-react";
import { call, useLoad } from "@/api";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { EventChart } from "@/features/event-chart/EventChart";
import { eventAnalysis } from "@/features/event-chart/form";
import type { EventKeys } from "@/features/event-chart/query";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { findSales, revenueRows, type Sales } from "./sales";
import { useT } from "./texts";

const HEIGHT = 240;
const STATUSES_MAX = 200;

function Chart({ sales }: { sales: Sales }) {
  const [t, f, { table, amount, status }] = [useT(), useFormat(), sales];
  const query = useLoad(["revenue", table.name, amount.name, status?.name], async (options) => {
    const value = { table: table.name, name: status?.name };
    const source = { case: "column", value } as const;
    const request = { source, limit: STATUSES_MAX, at: options.at };
    const found = status && (await call(InsightService.method.suggestValues, request, options));
    const { rows, ...filter } = revenueRows(sales, found?.values.map((one) => one.value) ?? []);
    const events: EventKeys = {
      rows,
      measure: "sum",
      column: amount.name,
      period: "day",
      periods: 30,
      compare: true,
    };
    return { events, form: await eventAnalysis([table]).fromView({ view: "", events }), ...filter };
  });
  const { form, rule = "only", values = [] } = query.data ?? {};
  const labels = values.map((name) =>
    f.name({ name, display: table.eventDisplay.find(({ event }) => event === name)?.display }),
  );
  const description = [
    t("revenue.description", { table: f.name(table), column: f.name(amount) }),
    values.length > 0 && t(`revenue.${rule}`, { values: f.list(labels) }),
  ];
  const to = withFragment(paths.events(), { form: JSON.stringify(form) });
  return (
    <Section
      title={t("revenue")}
      description={description.filter(Boolean).join(" · ")}
      actions={<Link to={to}>{t("revenue.analyze")}</Link>}
    >
      <Loaded query={query} height={HEIGHT}>
        {({ events }) => <EventChart keys={events} height={HEIGHT} />}
      </Loaded>
    </Section>
  );
}

export default function Revenue({ tables }: { tables: Table[] }) {
  const [t, { can }, sales] = [useT(), useSession(), findSales(tables)];
  if (sales) return <Chart sales={sales} />;
  const upload = can("load") && (
    <Button variant="default" component={Link} to={paths.upload()}>
      {t("revenue.upload")}
    </Button>
  );
  return (
    <Section title={t("revenue")}>
      <Empty
        icon={ChartColumn}
        title={t("revenue.none")}
        description={t("revenue.none.description")}
        action={upload}
      />
    </Section>
  );
}
