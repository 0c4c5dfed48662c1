// The revenue of the last 30 days, as an event analysis of the table of sales.
import { Button } from "@mantine/core";
import { ChartColumn } from "lucide-react";
import { useLoad } from "@/api";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { EventChart } from "@/features/event-chart/EventChart";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { findSales, loadRevenue, type Sales } from "./sales";
import { useT } from "./texts";

const HEIGHT = 240;

function Chart({ sales }: { sales: Sales }) {
  const [t, f, { table, amount, status }] = [useT(), useFormat(), sales];
  const query = useLoad(["revenue", table.name, amount.name, status?.name], (options) =>
    loadRevenue(sales, options),
  );
  const { rule = "only", values = [] } = query.data ?? {};
  const labels = values.map((name) =>
    f.name({ name, display: table.eventDisplay.find(({ event }) => event === name)?.display }),
  );
  const description = [
    t("revenue.description", { table: f.name(table), column: f.name(amount) }),
    values.length > 0 && t(`revenue.${rule}`, { values: f.list(labels) }),
  ];
  return (
    <Section
      title={t("revenue")}
      description={description.filter(Boolean).join(" · ")}
      actions={<Link to={paths.events()}>{t("revenue.analyze")}</Link>}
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
