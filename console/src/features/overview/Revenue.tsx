// The revenue of the last 30 days, or of an old export's last 30 days, as an event analysis.
import { Button } from "@mantine/core";
import { ChartColumn } from "lucide-react";
import { useLoad } from "@/api";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useDescriptions } from "@/conditions/vocabulary";
import { EventChart } from "@/features/event-chart/EventChart";
import { analyzedOf, type EventKeys, withRange } from "@/features/event-chart/query";
import { useEvents } from "@/features/event-chart/useEvents";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { findSales, loadRevenue, type Sales } from "./sales";
import { useT } from "./texts";

const HEIGHT = 240;

/** The same number of days up to the table's newest row, if that is older than all of `keys`. */
function useLatestDays(table: string, keys: EventKeys | undefined) {
  const f = useFormat();
  const recent = useEvents(analyzedOf(keys ?? { rows: "" }), Boolean(keys)).data;
  const isEmpty = recent !== undefined && !recent.all.current?.total?.rows;
  const lastUs = useDescriptions([table], isEmpty).data?.get(table)?.summary?.lastUnixUs;
  const whole = recent?.range.whole;
  if (!isEmpty || !whole || lastUs === undefined || f.date(lastUs) >= whole.from) return undefined;
  const to = f.date(lastUs);
  const from = Date.parse(to) - (Date.parse(whole.to) - Date.parse(whole.from));
  return { from: new Date(from).toISOString().slice(0, 10), to };
}

function Chart({ sales }: { sales: Sales }) {
  const [t, f, { table, amount, status }] = [useT(), useFormat(), sales];
  const query = useLoad(["revenue", table.name, amount.name, status?.name], (options) =>
    loadRevenue(sales, options),
  );
  const { rule = "only", values = [] } = query.data ?? {};
  const latest = useLatestDays(table.name, query.data?.events);
  const labels = values.map((name) =>
    f.name({ name, display: table.eventDisplay.find(({ event }) => event === name)?.display }),
  );
  const description = [
    t(latest ? "revenue.latest" : "revenue.description", {
      table: f.name(table),
      column: f.name(amount),
    }),
    values.length > 0 && t(`revenue.${rule}`, { values: f.list(labels) }),
  ];
  return (
    <Section
      title={t("revenue")}
      description={description.filter(Boolean).join(" · ")}
      actions={<Link to={paths.events()}>{t("revenue.analyze")}</Link>}
    >
      <Loaded query={query} height={HEIGHT}>
        {({ events }) => (
          <EventChart keys={latest ? withRange(events, latest) : events} height={HEIGHT} />
        )}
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
