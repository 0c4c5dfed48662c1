// The empty state of an analysis: business events and the most common events of tables, as a start.
import { Button, Stack, Text, UnstyledButton } from "@mantine/core";
import type { LucideIcon } from "lucide-react";
import { useLoad, useRpc } from "@/api";
import { useBusinessEvents } from "@/api/businessEvents";
import { useTables } from "@/api/catalog";
import type { DescribeTableResponse } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import type { At } from "@/api/readPoint";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { emptyRows } from "@/conditions";
import { useDescriptions } from "@/conditions/vocabulary";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import classes from "./Analysis.module.css";
import type { ViewKeys } from "./analysis";
import { useRowsName } from "./RowsInput";
import type { EventRows } from "./rows";
import { useT } from "./texts";
import { openView } from "./useDraft";

const STARTERS_MAX = 4;

/** Events to start from. */
export interface Starter {
  events: EventRows[];
  /** The kind of a business event; absent for a table. */
  kind?: string;
  /** The time of the table's latest row. */
  lastUnixUs?: bigint;
}

/** Makes starters from all events of each table, by querying the data. */
export type Suggest = (
  tables: Starter[],
  context: { at: At; signal: AbortSignal },
) => Promise<Starter[]>;

interface Props {
  icon: LucideIcon;
  title: string;
  /** Chooses from a table's events, which are ordered by their number of people. */
  choose?(events: EventRows[]): EventRows[];
  suggest?: Suggest;
  /** Saved views of this kind are listed first. */
  kind?: keyof ViewKeys;
  /** `lastUnixUs` is the time of the table's latest row. */
  onStart(events: EventRows[], lastUnixUs?: bigint): void;
}

function eventsOf({ table, events }: DescribeTableResponse): EventRows[] {
  const ranked = events.toSorted((a, b) =>
    Number((b.summary?.people ?? 0n) - (a.summary?.people ?? 0n)),
  );
  return ranked.length
    ? ranked.map(({ name }) => emptyRows(table?.name, name))
    : [emptyRows(table?.name)];
}

export function Starters({ icon, title, choose, suggest, kind, onStart }: Props) {
  const [t, f, nameOf, { can }] = [useT(), useFormat(), useRowsName(), useSession()];
  const tables = useTables();
  const listed = useBusinessEvents();
  const business = (listed.data?.events ?? [])
    .toSorted((a, b) => Number(b.kind === "purchase") - Number(a.kind === "purchase"))
    .slice(0, STARTERS_MAX);
  const sources = business.flatMap((event) => event.sources.map(({ table }) => table));
  const timed = (tables.data?.tables ?? [])
    .filter(({ kind, time }) => time && (kind === "events" || kind === "keyed"))
    // Tagma's own tables have no identifiers.
    .filter(({ identifiers }) => identifiers.length > 0)
    // A business event replaces its table, unless that also logs other events.
    .filter(({ name, event }) => event || !sources.includes(name))
    .toSorted((a, b) => Number(b.rows - a.rows))
    .slice(0, STARTERS_MAX);
  const names = [...new Set([...timed.map(({ name }) => name), ...sources])];
  const described = useDescriptions(names, names.length > 0 && !listed.isPending);
  const ofEvents = business.map((event) => ({
    kind: event.kind,
    events: [emptyRows(event.name)],
    lastUnixUs: event.sources
      .flatMap(({ table }) => described.data?.get(table)?.summary?.lastUnixUs ?? [])
      .sort((a, b) => Number(b - a))[0],
  }));
  const ofTables = timed
    .flatMap(({ name }) => described.data?.get(name) ?? [])
    .map((description) => ({
      events: choose?.(eventsOf(description)) ?? eventsOf(description),
      lastUnixUs: description.summary?.lastUnixUs,
    }));
  const all: Starter[] = [...ofEvents, ...ofTables];
  const suggested = useLoad(
    ["starters", title, all],
    async (context) => (await suggest?.(all, context)) ?? all,
    { enabled: described.data !== undefined },
  );
  function caption([first]: EventRows[]): string {
    const table = timed.find(({ name }) => name === first?.table);
    return table ? f.name(table) : t("starters.business");
  }
  if (names.length === 0) {
    const upload = can("load") && (
      <Button variant="default" component={Link} to={paths.upload()}>
        {t("noEvents.action")}
      </Button>
    );
    return (
      <Loaded query={tables}>
        {() => (
          <Empty
            icon={icon}
            title={t("noEvents.title")}
            description={t("noEvents.description")}
            action={upload}
          />
        )}
      </Loaded>
    );
  }
  const starters = (
    <Loaded query={described} height={160}>
      {() => (
        <Loaded query={suggested} height={160}>
          {(found) => (
            <Stack gap="xs" w={400} maw="100%">
              {kind && <SavedStarters kind={kind} />}
              {found.map(({ events, lastUnixUs }) => (
                <UnstyledButton
                  key={events.map(({ table }) => table).join()}
                  className={classes.starter}
                  onClick={() => onStart(events, lastUnixUs)}
                >
                  <Text span size="xs" c="dimmed">
                    {caption(events)}
                  </Text>{" "}
                  <span>{events.map(nameOf).join(" → ")}</span>
                </UnstyledButton>
              ))}
            </Stack>
          )}
        </Loaded>
      )}
    </Loaded>
  );
  return <Empty icon={icon} title={title} description={t("starters")} action={starters} />;
}

function SavedStarters({ kind }: { kind: keyof ViewKeys }) {
  const [t, f] = [useT(), useFormat()];
  const { data } = useRpc(DocumentService.method.getDocuments, { kind: "view" });
  const views = (data?.documents ?? []).map(({ json }): ViewKeys => JSON.parse(json));
  return views
    .filter((keys) => keys[kind])
    .slice(0, STARTERS_MAX)
    .map(({ view: name, display }) => (
      <UnstyledButton key={name} className={classes.starter} onClick={() => openView(name)}>
        <Text span size="xs" c="dimmed">
          {t("starters.saved")}
        </Text>{" "}
        <span>{f.name({ name, display })}</span>
      </UnstyledButton>
    ));
}
