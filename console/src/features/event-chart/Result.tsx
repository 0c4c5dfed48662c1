// The result on the event analysis page: total, chart and table, or what is missing.
import { Button, Select, SimpleGrid, Stack, Text } from "@mantine/core";
import { ChartColumn, SearchX } from "lucide-react";
import { useState } from "react";
import { isBusinessEvent } from "@/api/businessEvents";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { isComplete, rowsComplete } from "@/conditions";
import { useDescriptions, useVocabulary } from "@/conditions/vocabulary";
import { type FormProps, IncompleteNote } from "@/features/analysis/AnalysisPage";
import { audienceTree } from "@/features/analysis/analysis";
import { useRowsName } from "@/features/analysis/RowsInput";
import { useT as useSharedT } from "@/features/analysis/texts";
import { calculationOf, Definition, Sentence } from "@/features/business-events/Definition";
import { StaleTags } from "@/features/tags/StaleTags";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { ScopeNote } from "@/ui/ScopeNote";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { useZoneLabel } from "@/ui/zoneLabel";
import { hasRows, TotalAndPlot } from "./EventChart";
import { GroupTable, PeriodTable, useCoverageNote } from "./Figures";
import { type EventForm, gapOf, selectionOf } from "./form";
import { withRange } from "./query";
import { useT } from "./texts";
import { addsUp, byMetric, type Events, useEvents, useNames } from "./useEvents";

export function Result(props: FormProps<EventForm>) {
  const [t, v, { form }] = [useT(), useVocabulary(), props];
  const { rows, settings } = form;
  const audience = audienceTree(form.audience);
  const table = v.tables.get(rows.table);
  const gap = gapOf(form) ?? (table && !table.time && !settings.time ? "time" : undefined);
  const analyzed = {
    table: rows.table,
    rows: selectionOf(form),
    settings,
    audience: audience && { tree: audience },
  };
  const query = useEvents(analyzed, !gap);
  if (gap === "table") return <NoTable />;
  if (gap) return <Empty icon={ChartColumn} title={t(`gap.${gap}`)} />;
  return (
    <Stack gap="md">
      {!(rowsComplete(rows) && isComplete(form.audience)) && <IncompleteNote />}
      {settings.split_tag && <StaleTags names={[settings.split_tag]} />}
      {audience && <StaleTags tree={audience} />}
      <ScopeNote />
      <Loaded query={query} height={400}>
        {(events) =>
          byMetric(events).some(hasRows) ? (
            <Found events={events} form={form} />
          ) : (
            <NoRows {...props} events={events} />
          )
        }
      </Loaded>
    </Stack>
  );
}

function Found({ events: whole, form }: { events: Events; form: EventForm }) {
  const t = useT();
  const f = useFormat();
  const zone = useZoneLabel();
  const [chosen, setChosen] = useState<string | null>(null);
  // The warnings are shown once, above all charts.
  const each = byMetric({ ...whole, warnings: [], warningDetails: [] });
  const events = each.find(({ metrics }) => metrics[0]?.name === chosen) ?? whole;
  const names = useNames(events);
  const isSplit = events.groups.length > 0;
  const notes = [
    useCoverageNote(whole),
    !whole.settings.split_buyers && t("note.click"),
    events.range.periods.some(({ partial }) => partial) &&
      t(addsUp(events) ? "note.partialBars" : "note.partialPoints"),
    zone,
  ];
  const previous = events.previousRange?.whole;
  const description = [
    events.settings.split_column && events.settings.measure === "people" && t("note.people"),
    events.settings.split_buyers && t("note.buyers"),
    previous && t("note.previous", { days: names.days(previous) }),
  ].filter(Boolean);
  return (
    <Stack gap="md">
      <Warnings of={whole} />
      <SimpleGrid type="container" cols={{ base: 1, "720px": Math.min(each.length, 2) }}>
        {each.map((one) => (
          <MetricChart
            key={one.metrics[0]?.name ?? ""}
            events={one}
            form={form}
            height={each.length > 1 ? 250 : 340}
          />
        ))}
      </SimpleGrid>
      <Text size="xs" c="dimmed">
        {notes.filter(Boolean).join(" · ")}
      </Text>
      <Section
        flush
        title={isSplit ? t("groups", { name: names.split }) : t("details")}
        description={description.join(" · ")}
        actions={
          each.length > 1 && (
            <Select
              w={160}
              aria-label={t("details.metric")}
              value={events.metrics[0]?.name}
              onChange={setChosen}
              data={whole.metrics.map((one) => ({ value: one.name, label: f.name(one) }))}
            />
          )
        }
      >
        {isSplit ? (
          <GroupTable events={events} names={names} />
        ) : (
          <PeriodTable events={events} names={names} />
        )}
      </Section>
    </Stack>
  );
}

function MetricChart({ form, ...chart }: { events: Events; form: EventForm; height: number }) {
  const names = useNames(chart.events);
  const rowsName = useRowsName();
  const [metric] = chart.events.metrics;
  const description = metric ? (
    <Text span inherit lineClamp={1}>
      <Sentence of={calculationOf(metric)} />
    </Text>
  ) : (
    rowsName(form.rows)
  );
  return (
    <Section
      title={names.measure}
      description={description}
      actions={<Definition of={metric} event={names.table} />}
    >
      <TotalAndPlot {...chart} />
    </Section>
  );
}

function NoTable() {
  const [t, shared, v, { can }] = [useT(), useSharedT(), useVocabulary(), useSession()];
  if ([...v.tables.values()].some(({ identifiers }) => identifiers.length > 0)) {
    return <Empty icon={ChartColumn} title={t("gap.table")} />;
  }
  const upload = can("load") && (
    <Button variant="default" component={Link} to={paths.upload()}>
      {shared("noEvents.action")}
    </Button>
  );
  return (
    <Empty
      icon={ChartColumn}
      title={shared("noEvents.title")}
      description={shared("noEvents.description")}
      action={upload}
    />
  );
}

/** Offers the table's latest rows if they are outside the range, as in an old export. */
function NoRows({ form, onChange, events }: FormProps<EventForm> & { events: Events }) {
  const [t, f, names] = [useT(), useFormat(), useNames(events)];
  const isEvent = isBusinessEvent(useVocabulary().tables.get(events.table));
  const described = useDescriptions([events.table], !isEvent && !events.settings.time);
  const lastUs = described.data?.get(events.table)?.summary?.lastUnixUs;
  const { from = "", to = "" } = { ...events.range.whole };
  const last = events.coverage?.to ?? (lastUs === undefined || isEvent ? to : f.date(lastUs));
  const firstMs = Date.parse(last) - (Date.parse(to) - Date.parse(from));
  const latest = (last < from || last > to) && (
    <Button
      variant="default"
      onClick={() => {
        const range = { from: new Date(firstMs).toISOString().slice(0, 10), to: last };
        onChange({ ...form, settings: withRange(form.settings, range) });
      }}
    >
      {t("empty.latest", { day: last })}
    </Button>
  );
  return (
    <Stack gap="md">
      <Warnings of={events} />
      <Empty
        icon={SearchX}
        title={t("empty.in", { days: names.days(events.range.whole) })}
        description={t("empty.hint")}
        action={latest}
      />
    </Stack>
  );
}
