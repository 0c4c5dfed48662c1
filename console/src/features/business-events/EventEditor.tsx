// Creates or edits a business event beside its figures. Saving shows the effects first.
import { Button, Select, Stack, Text, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { Plus } from "lucide-react";
import { useState } from "react";
import { useRead } from "@/api";
import type { BusinessEvent } from "@/api/businessEvents";
import { BusinessEventService } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { go, Link, useFragmentJson } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { PlanDialog } from "@/ui/PlanDialog";
import { Section } from "@/ui/Section";
import {
  type EventKeys,
  isSourceComplete,
  KINDS,
  type SourceKeys,
  type StatusChoice,
  withChoice,
  withKnownYields,
} from "./document";
import classes from "./Events.module.css";
import { NameFields } from "./NameFields";
import { Preview } from "./Preview";
import { NoShowField, SourceFields, YieldField } from "./SourceFields";
import { useT } from "./texts";

/** A preview scans the tables, so typing does not start one per key. */
const PAUSE_MS = 400;

interface Draft {
  keys: EventKeys;
  statuses: StatusChoice[];
  /** The revision at which editing began, so that another user's change is not overwritten. */
  revision: string;
}

function isDraft(value: unknown): boolean {
  const { keys, statuses, revision = "" } = (value ?? {}) as Partial<Draft>;
  return Array.isArray(keys?.sources) && Array.isArray(statuses) && /^\d+$/.test(revision);
}

function draftOf(saved: BusinessEvent | undefined): Draft {
  const keys = saved?.edit
    ? JSON.parse(saved.edit.json)
    : { business_event: "", sources: [{ table: "" }] };
  return { keys, statuses: [], revision: String(saved?.edit?.revision ?? 0) };
}

/** The status expression of each source and table of refunds, by the name that choices use. */
function statusesOf({ sources }: EventKeys) {
  const parts = sources.flatMap((source): Partial<SourceKeys>[] => [source, source.refunds ?? {}]);
  return new Map(parts.map(({ name, table, status }) => [name ?? table, status?.value]));
}

export function EventEditor({ saved }: { saved?: BusinessEvent }) {
  const t = useT();
  const common = useCommon();
  const f = useFormat();
  const [initial] = useState(() => draftOf(saved));
  const [draft, setDraft] = useFragmentJson("draft", initial, isDraft);
  const [isPlanning, setPlanning] = useState(false);
  const { keys, statuses } = draft;
  const { business_event: name, display, sources } = keys;
  function set(part: Partial<EventKeys>) {
    const next = { ...keys, ...part, sources: withKnownYields(part.sources ?? sources) };
    const stays = ({ source }: StatusChoice) =>
      statusesOf(keys).get(source) === statusesOf(next).get(source);
    setDraft({ ...draft, keys: next, statuses: statuses.filter(stays) });
  }
  const current = sources.every(isSourceComplete)
    ? JSON.stringify({ ...keys, business_event: name || "new_event" })
    : "";
  const [json] = useDebouncedValue(current, PAUSE_MS);
  const query = useRead(
    BusinessEventService.method.previewBusinessEvent,
    json ? { json, statuses, confirm: true } : undefined,
  );
  const edited = query.data?.preview?.event;
  const isReady = name && edited && json === current && !query.isPlaceholderData;
  const title = f.name({ name, display });
  const actions = (
    <>
      <Button
        variant="default"
        component={Link}
        to={saved ? paths.businessEvent(name) : paths.businessEvents()}
      >
        {common("cancel")}
      </Button>
      <Button disabled={!isReady} onClick={() => setPlanning(true)}>
        {t("save")}
      </Button>
    </>
  );
  return (
    <Page
      title={saved ? title : t("event.new")}
      parent={{ label: t("title"), to: paths.businessEvents() }}
      actions={actions}
    >
      <div className={classes.columns}>
        <Stack>
          <Section title={t("event")}>
            <Stack gap="sm">
              <NameFields
                {...{ name, display }}
                isNew={!saved}
                onChange={(next, titles) => set({ business_event: next, display: titles })}
              />
              <div className={classes.fields}>
                <Select<string>
                  label={t("event.kind")}
                  data={KINDS.map((value) => ({
                    value,
                    label: t(`kind.${value}`),
                  }))}
                  value={keys.kind ?? "other"}
                  onChange={(kind) => kind && set({ kind })}
                />
                <TextInput
                  label={common("description")}
                  value={keys.description ?? ""}
                  onChange={({ target }) => set({ description: target.value || undefined })}
                />
              </div>
            </Stack>
          </Section>
          {[...sources.entries()].map(([place, source]) => (
            <Section
              key={place}
              title={sources.length > 1 ? `${t("source")} ${place + 1}` : t("source")}
              actions={
                sources.length > 1 && (
                  <Button
                    variant="subtle"
                    size="compact-sm"
                    onClick={() => set({ sources: sources.toSpliced(place, 1) })}
                  >
                    {t("remove")}
                  </Button>
                )
              }
            >
              <SourceFields
                source={source}
                onChange={(next) => set({ sources: sources.with(place, next) })}
              />
              {keys.kind === "booking" && (
                <NoShowField
                  source={source}
                  onChange={(next) => set({ sources: sources.with(place, next) })}
                />
              )}
              <YieldField
                source={source}
                others={sources}
                onChange={(next) => set({ sources: sources.with(place, next) })}
              />
            </Section>
          ))}
          <Button
            variant="default"
            mr="auto"
            leftSection={<Plus size={16} />}
            onClick={() => set({ sources: [...sources, { table: "" }] })}
          >
            {t("source.add")}
          </Button>
        </Stack>
        <Section title={t("preview")}>
          {json ? (
            <Loaded query={query}>
              {({ preview }) =>
                preview && (
                  <Preview
                    preview={preview}
                    choices={statuses}
                    onChoose={(choice) =>
                      setDraft({ ...draft, statuses: withChoice(statuses, choice) })
                    }
                  />
                )
              }
            </Loaded>
          ) : (
            <Text c="dimmed">{t("preview.waiting")}</Text>
          )}
        </Section>
      </div>
      {isPlanning && edited && (
        <PlanDialog
          request={{ edits: [{ json: edited.edit?.json, revision: BigInt(draft.revision) }] }}
          title={t("save.title", { name: title })}
          confirmLabel={common("save")}
          onClose={() => setPlanning(false)}
          onApplied={() => go(paths.businessEvent(edited.name))}
        />
      )}
    </Page>
  );
}
