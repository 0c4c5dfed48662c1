// The purchase's metrics for the last 30 days, or for an old export's last 30 days.
import { Button, Group, Text } from "@mantine/core";
import { ChartColumn } from "lucide-react";
import { usePurchase } from "@/api/businessEvents";
import type { BusinessEvent } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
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
/** The first metric is drawn. */
const WITH_AMOUNT = ["sales", "net_sales", "orders", "buyers", "average_order", "repeat_rate"];
const WITHOUT_AMOUNT = ["orders", "buyers", "repeat_rate"];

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
          const change = changeOf(current?.total, previous?.total);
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
                    {names.change(change)}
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

function Purchases({ purchase }: { purchase: BusinessEvent }) {
  const [t, f, words] = [useT(), useFormat(), useMetricWords()];
  const hasAmount = purchase.columns.some(({ name }) => name === "amount");
  const metrics = (hasAmount ? WITH_AMOUNT : WITHOUT_AMOUNT).map(
    (one) => `${purchase.name}.${one}`,
  );
  const keys: EventKeys = { metrics, period: "day", days: DAYS, compare: true };
  const recent = useEvents(analyzedOf(keys));
  const { coverage, range } = recent.data ?? {};
  const to = coverage && range?.whole && coverage.to < range.whole.from ? coverage.to : undefined;
  const from = to && new Date(Date.parse(to) - (DAYS - 1) * DAY_MS).toISOString().slice(0, 10);
  const query = useEvents(analyzedOf(from && to ? withRange(keys, { from, to }) : keys));
  const time = coverage?.lastUnixUs === undefined ? coverage?.to : f.time(coverage.lastUnixUs);
  const notes = [
    t(to ? "revenue.latest" : "revenue.description"),
    time && t("revenue.end", { time }),
  ];
  const [drawn = ""] = metrics;
  return (
    <Section
      title={words.name(drawn)}
      description={
        <Group gap={4}>
          {notes.filter(Boolean).join(" · ")}
          <Definition metric={drawn} />
          <Unconfirmed event={purchase.name} />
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

export default function Revenue() {
  const [t, { can }, { purchase, isPending }] = [useT(), useSession(), usePurchase()];
  if (purchase) return <Purchases purchase={purchase} />;
  if (isPending) return <Loading height={HEIGHT} />;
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
