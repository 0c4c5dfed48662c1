// Money in, visits and bookings of the last 30 days, or of an old export's last 30 days.
import { Button, Group, Text } from "@mantine/core";
import { ChartColumn } from "lucide-react";
import { eventOfKind, type Metric, useBusinessEvents } from "@/api/businessEvents";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Definition, Unconfirmed } from "@/features/business-events/Definition";
import { useMetricWords } from "@/features/business-events/metrics";
import { TotalAndPlot } from "@/features/event-chart/EventChart";
import { analyzedOf, type EventKeys, withRange } from "@/features/event-chart/query";
import { byMetric, type Events, useEvents, useNames } from "@/features/event-chart/useEvents";
import { changeOf } from "@/features/event-chart/values";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded, Loading } from "@/ui/Loaded";
import { ScopeNote } from "@/ui/ScopeNote";
import { Section } from "@/ui/Section";
import classes from "./Overview.module.css";
import { useT } from "./texts";

const HEIGHT = 220;
const DAYS = 30;
const DAY_MS = 86_400_000;
/** The built-in metrics to show for each kind of event, as far as the event has them. */
const METRICS = {
  purchase: [
    "sales",
    "net_sales",
    "orders",
    "buyers",
    "average_order",
    "repeat_rate",
    "new_buyer_sales",
    "returning_buyer_sales",
  ],
  consumption: ["consumed"],
  visit: ["visits", "visitors"],
  booking: ["bookings", "no_shows", "no_show_rate"],
};

function Figures({ events }: { events: Events }) {
  const words = useMetricWords();
  const names = useNames(events);
  const [drawn = events] = byMetric(events);
  return (
    <>
      <TotalAndPlot events={drawn} height={HEIGHT} />
      <dl className={classes.metrics}>
        {events.metrics.slice(1).map((metric) => {
          const { current, previous } = metric.all ?? {};
          const change = changeOf(current?.total, previous?.total, metric.format);
          return (
            <div key={metric.name}>
              <dt>
                {words.name(metric.name)}
                <Definition of={metric} />
              </dt>
              <dd>
                <Text fz={16} fw={600} data-metric={metric.name}>
                  {words.value(metric.name, current?.total?.value || undefined)}
                </Text>
                {events.coverage?.comparable && change !== undefined && (
                  <Text size="xs" c="dimmed">
                    {names.change(change, metric.format)}
                  </Text>
                )}
              </dd>
            </div>
          );
        })}
      </dl>
    </>
  );
}

/** The first metric is drawn. */
function Recent({ metrics }: { metrics: Metric[] }) {
  const t = useT();
  const f = useFormat();
  const names = metrics.map(({ name }) => name);
  const keys: EventKeys = { metrics: names, period: "day", days: DAYS, compare: true };
  const recent = useEvents(analyzedOf(keys));
  const { coverage, range } = recent.data ?? {};
  const to = coverage && range?.whole && coverage.to < range.whole.from ? coverage.to : undefined;
  const from = to && new Date(Date.parse(to) - (DAYS - 1) * DAY_MS).toISOString().slice(0, 10);
  const query = useEvents(analyzedOf(from && to ? withRange(keys, { from, to }) : keys));
  const time = coverage?.lastUnixUs === undefined ? coverage?.to : f.time(coverage.lastUnixUs);
  // A comparison that ends with the data covers fewer than all the days.
  const since = !to && coverage?.shortened ? range?.whole?.from : undefined;
  const notes = [
    since ? t("revenue.since", { since }) : t(to ? "revenue.latest" : "revenue.description"),
    time && t("revenue.end", { time }),
  ];
  const [drawn] = metrics;
  return (
    <Section
      title={drawn && f.name(drawn)}
      description={
        <Group gap={4}>
          {notes.filter(Boolean).join(" · ")}
          <Definition of={drawn} />
          <Unconfirmed event={drawn?.events[0]} />
        </Group>
      }
      actions={<Link to={paths.events()}>{t("revenue.analyze")}</Link>}
    >
      <ScopeNote />
      <Loaded query={query} height={HEIGHT}>
        {(events) => <Figures events={events} />}
      </Loaded>
    </Section>
  );
}

function NoPurchase() {
  const t = useT();
  const { can } = useSession();
  const actions = (
    <Group gap="xs" justify="center">
      {can("load") && (
        <Button variant="default" component={Link} to={paths.upload()}>
          {t("revenue.upload")}
        </Button>
      )}
      {can("define") && (
        <Button variant="default" component={Link} to={paths.businessEvents()}>
          {t("revenue.define")}
        </Button>
      )}
    </Group>
  );
  return (
    <Section title={t("revenue")}>
      <Empty
        icon={ChartColumn}
        title={t("revenue.none")}
        description={t("revenue.none.description")}
        action={actions}
      />
    </Section>
  );
}

export default function Revenue() {
  const { data, isPending } = useBusinessEvents();
  if (isPending) return <Loading height={HEIGHT} />;
  function metricsOf(kind: string, names: string[]) {
    const event = eventOfKind(data?.events ?? [], kind);
    const find = (name: string) => data?.metrics.find((one) => one.name === name) ?? [];
    return event ? names.flatMap((name) => find(`${event.name}.${name}`)) : [];
  }
  const sales = metricsOf("purchase", METRICS.purchase);
  const visits = metricsOf("visit", METRICS.visit);
  const service = [
    ...metricsOf("consumption", METRICS.consumption),
    ...(visits.length > 0 ? visits : metricsOf("consumption", METRICS.visit)),
    ...metricsOf("booking", METRICS.booking),
  ];
  return (
    <>
      {sales.length > 0 ? <Recent metrics={sales} /> : <NoPurchase />}
      {service.length > 0 && <Recent metrics={service} />}
    </>
  );
}
