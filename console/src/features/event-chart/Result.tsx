// The result on the event analysis page: total, chart and table, or what is missing.
import { Button, Stack, Text } from "@mantine/core";
import { ChartColumn, SearchX } from "lucide-react";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { isComplete, rowsComplete } from "@/conditions";
import { useDescriptions, useVocabulary } from "@/conditions/vocabulary";
import { type FormProps, IncompleteNote } from "@/features/analysis/AnalysisPage";
import { audienceTree } from "@/features/analysis/analysis";
import { useRowsName } from "@/features/analysis/RowsInput";
import { existsOf } from "@/features/analysis/rows";
import { useT as useSharedT } from "@/features/analysis/texts";
import { StaleTags } from "@/features/tags/StaleTags";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { useZoneLabel } from "@/ui/zoneLabel";
import { hasRows, TotalAndPlot } from "./EventChart";
import { hasBars } from "./EventPlot";
import { GroupTable, PeriodTable } from "./Figures";
import { type EventForm, gapOf } from "./form";
import { withRange } from "./query";
import { useT } from "./texts";
import { type Events, useEvents, useNames } from "./useEvents";

const DAY_US = 86_400_000_000n;

export function Result(props: FormProps<EventForm>) {
  const [t, v, { form }] = [useT(), useVocabulary(), props];
  const { rows, settings } = form;
  const audience = audienceTree(form.audience);
  const table = v.tables.get(rows.table);
  const gap = gapOf(form) ?? (table && !table.time && !settings.time ? "time" : undefined);
  const analyzed = {
    table: rows.table,
    rows: { tree: existsOf(rows) },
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
      <Loaded query={query} height={400}>
        {(events) =>
          hasRows(events) ? (
            <Found events={events} form={form} />
          ) : (
            <NoRows {...props} events={events} />
          )
        }
      </Loaded>
    </Stack>
  );
}

function Found({ events, form }: { events: Events; form: EventForm }) {
  const [t, names, rowsName, zone] = [useT(), useNames(events), useRowsName(), useZoneLabel()];
  const isSplit = events.groups.length > 0;
  const notes = [
    t("note.click"),
    events.range.periods.some(({ partial }) => partial) &&
      t(hasBars(events) ? "note.partialBars" : "note.partialPoints"),
    zone,
  ];
  const previous = events.previousRange?.whole;
  const description = [
    events.settings.split_column && events.settings.measure === "people" && t("note.people"),
    previous && t("note.previous", { days: names.days(previous) }),
  ].filter(Boolean);
  return (
    <Stack gap="md">
      <Section title={names.measure} description={rowsName(form.rows)}>
        <TotalAndPlot events={events} height={340} />
        <Text size="xs" c="dimmed" mt={8}>
          {notes.filter(Boolean).join(" · ")}
        </Text>
      </Section>
      <Section
        flush
        title={isSplit ? t("groups", { name: names.split }) : t("details")}
        description={description.join(" · ")}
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
  const described = useDescriptions([events.table], !events.settings.time);
  const lastUs = described.data?.get(events.table)?.summary?.lastUnixUs;
  const { from = "", to = "" } = { ...events.range.whole };
  const last = lastUs === undefined ? to : f.date(lastUs);
  const days = BigInt((Date.parse(to) - Date.parse(from)) * 1000) / DAY_US;
  const latest = lastUs !== undefined && (last < from || last > to) && (
    <Button
      variant="default"
      onClick={() => {
        const range = { from: f.date(lastUs - days * DAY_US), to: last };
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
