// The business events with their metrics, or the page of one event.
import { ActionIcon, Box, Button, Group, Stack, Text } from "@mantine/core";
import { Pencil, Plus, ShoppingBag } from "lucide-react";
import { useState } from "react";
import { call, useLoad } from "@/api";
import {
  type BusinessEvent,
  type Metric,
  purchaseOf,
  useBusinessEvents,
} from "@/api/businessEvents";
import { EventAnalysisService } from "@/api/gen/tagma/insight/v1/event_analysis_service_pb";
import { useSession } from "@/api/session";
import { NotFound } from "@/app/Fallbacks";
import { Link, useFragmentValue, useParam } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { calculationOf, Sentence, Unconfirmed } from "./Definition";
import { EventEditor } from "./EventEditor";
import { EventPage } from "./EventPage";
import { MetricPanel } from "./MetricPanel";
import { METRICS_MAX } from "./MetricPicker";
import { metricGroups, metricValue } from "./metrics";
import { Proposal } from "./Proposal";
import { useT } from "./texts";

function useRecent(names: string[]) {
  return useLoad(
    ["recent metrics", names],
    async ({ at, signal }) => {
      const responses = [];
      for (let start = 0; start < names.length; start += METRICS_MAX) {
        const query = { metrics: names.slice(start, start + METRICS_MAX), days: 30 };
        responses.push(
          await call(EventAnalysisService.method.analyzeEvents, { query, at }, { signal }),
        );
      }
      return responses;
    },
    { enabled: useSession().can("count") },
  );
}

interface GroupProps {
  event: BusinessEvent | undefined;
  metrics: Metric[];
  onEdit?(metric: string): void;
}

function MetricGroup({ event, metrics, onEdit }: GroupProps) {
  const t = useT();
  const f = useFormat();
  const recent = useRecent(metrics.map(({ name }) => name));
  const results = recent.data?.flatMap((response) => response.metrics);
  const title = event ? f.name(event) : t("metrics.several");
  const nameOf = (metric: Metric) => (
    <Group gap={4} wrap="nowrap">
      {f.name(metric)}
      {onEdit && !metric.builtIn && (
        <ActionIcon
          variant="subtle"
          color="gray"
          size={24}
          aria-label={t("metric.edit", { name: f.name(metric) })}
          onClick={() => onEdit(metric.name)}
        >
          <Pencil size={14} />
        </ActionIcon>
      )}
    </Group>
  );
  const totalOf = ({ name, format }: Metric) => (
    <Text span fw={600} data-metric={name}>
      {metricValue(
        f,
        format,
        results?.find((one) => one.name === name)?.all?.current?.total?.value,
      )}
    </Text>
  );
  return (
    <Section
      flush
      title={
        <Group component="span" gap="xs">
          {title}
          <Unconfirmed event={event?.name} />
        </Group>
      }
      description={event && <Sentence of={event} />}
      actions={
        event && (
          <Button variant="default" component={Link} to={paths.businessEvent(event.name)}>
            {t("definition.open")}
          </Button>
        )
      }
    >
      <Box px="md">
        <ErrorNotice error={recent.error} onRetry={recent.refetch} />
        <Warnings of={recent.data?.[0]} />
      </Box>
      <DataTable
        label={title}
        rows={metrics}
        rowKey={({ name }) => name}
        columns={[
          { key: "name", header: t("metric"), width: 200, cell: nameOf },
          { key: "value", header: t("metric.recent"), align: "right", width: 140, cell: totalOf },
          {
            key: "sentence",
            header: t("definition"),
            cell: (metric) => (
              <Text span c="dimmed">
                <Sentence of={calculationOf(metric)} />
              </Text>
            ),
          },
        ]}
      />
    </Section>
  );
}

function List() {
  const t = useT();
  const query = useBusinessEvents();
  const mayDefine = useSession().can("define");
  const [edited, setEdited] = useState<string>();
  const hasEvents = Boolean(query.data?.events.length);
  const [isSearching, setSearching] = useState(false);
  const actions = mayDefine && (
    <>
      {purchaseOf(query.data?.events) && !isSearching && (
        <Button variant="default" onClick={() => setSearching(true)}>
          {t("propose.find")}
        </Button>
      )}
      <Button
        variant="default"
        component={Link}
        to={withFragment(paths.businessEvents(), { edit: "true" })}
      >
        {t("event.new")}
      </Button>
      {hasEvents && (
        <Button leftSection={<Plus size={16} />} onClick={() => setEdited("")}>
          {t("metric.new")}
        </Button>
      )}
    </>
  );
  const empty = !hasEvents && (
    <Section>
      <Empty icon={ShoppingBag} title={t("empty")} description={t("empty.note")} />
    </Section>
  );
  return (
    <Page title={t("title")} description={t("about")} actions={actions}>
      {edited !== undefined && (
        <MetricPanel key={edited} name={edited} onClose={() => setEdited(undefined)} />
      )}
      <Loaded query={query}>
        {({ events, metrics }) => (
          <Stack>
            {mayDefine && (isSearching || !purchaseOf(events)) ? <Proposal empty={empty} /> : empty}
            {metricGroups(events, metrics).map((group) => (
              <MetricGroup
                key={group.event?.name ?? ""}
                {...group}
                onEdit={mayDefine ? setEdited : undefined}
              />
            ))}
          </Stack>
        )}
      </Loaded>
    </Page>
  );
}

export default function Screen() {
  const name = useParam("name");
  const query = useBusinessEvents();
  const { can } = useSession();
  const isEditing = useFragmentValue("edit") && can("define");
  if (name === undefined) return isEditing ? <EventEditor /> : <List />;
  const event = query.data?.events.find((each) => each.name === name.toLowerCase());
  if (event) return isEditing ? <EventEditor saved={event} /> : <EventPage event={event} />;
  if (query.isSuccess && !query.isFetching) return <NotFound />;
  return (
    <Page title={name}>
      <Loaded query={query}>{() => null}</Loaded>
    </Page>
  );
}
