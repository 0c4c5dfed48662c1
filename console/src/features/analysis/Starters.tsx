// The empty state of an analysis: the most common events, as a start.
import { Button, Stack, Text, UnstyledButton } from "@mantine/core";
import type { LucideIcon } from "lucide-react";
import { useLoad, useRpc } from "@/api";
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
  const timed = (tables.data?.tables ?? [])
    .filter(({ kind, time }) => time && (kind === "events" || kind === "keyed"))
    // Tagma's own tables have no identifiers.
    .filter(({ identifiers }) => identifiers.length > 0)
    .toSorted((a, b) => Number(b.rows - a.rows))
    .slice(0, STARTERS_MAX);
  const described = useDescriptions(
    timed.map(({ name }) => name),
    timed.length > 0,
  );
  const ofTables = [...(described.data?.values() ?? [])].map((description) => ({
    events: choose?.(eventsOf(description)) ?? eventsOf(description),
    lastUnixUs: description.summary?.lastUnixUs,
  }));
  const suggested = useLoad(
    ["starters", title, ofTables],
    async (context) => (await suggest?.(ofTables, context)) ?? ofTables,
    { enabled: described.data !== undefined },
  );
  const tableNames = (events: EventRows[]) =>
    [...new Set(events.map(({ table }) => table))].map((name) =>
      f.name(timed.find((table) => table.name === name) ?? { name }),
    );
  if (timed.length === 0) {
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
                    {tableNames(events).join(" · ")}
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
