// The preview of an uploaded file, its mapping to a table, and the button that loads it.
import { Button, Skeleton, Stack, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { useMemo } from "react";
import { call, useRpc } from "@/api";
import { useIdentifierTypes, useTags } from "@/api/catalog";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import {
  type EarlierLoad,
  type Upload,
  type UploadFailure,
  UploadService,
  UploadState,
} from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useSession } from "@/api/session";
import { useFragmentJson } from "@/app/navigation";
import { useLanguage } from "@/i18n";
import { useErrorText, useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { acceptProposedZone } from "../timezone/TimezoneNotice";
import { ColumnTagFields } from "./ColumnTagFields";
import { offeredTags, tagDocuments } from "./columnTags";
import { Destination, nameProblem } from "./Destination";
import { proposedFile, useProposedTarget } from "./defaults";
import { followLoad } from "./followLoad";
import { InvalidRows } from "./InvalidRows";
import { LoadEffect } from "./LoadEffect";
import { MappingGrid } from "./MappingGrid";
import {
  type Choices,
  isLoadable,
  type Mapping,
  mappingOf,
  missing,
  tagColumns,
  targetOf,
} from "./mapping";
import { fileOptions, type Reading, ReadingFields } from "./ReadingFields";
import classes from "./sources.module.css";
import { useTableName } from "./tableName";
import { useT } from "./texts";
import { UploadFrame } from "./UploadFrame";

/** Each check reads the whole file, so typing does not start one per key. */
const PAUSE_MS = 300;
const NOTHING = {};

const isObject = (value: unknown) => typeof value === "object" && value !== null;

function useUploadForm({ id, file }: Upload) {
  const [reading, setReading] = useFragmentJson<Reading>("reading", NOTHING, isObject);
  const [choices, setChoices] = useFragmentJson<Choices>("choices", NOTHING, isObject);
  const [settledReading] = useDebouncedValue(reading, PAUSE_MS);
  const options = useMemo(() => fileOptions(settledReading), [settledReading]);
  const preview = useRpc(UploadService.method.previewUpload, { id, options });
  const proposal = useProposedTarget(id, preview);
  const { can } = useSession();
  const tables = useRpc(CatalogService.method.listTables, { forWriting: can("load") });
  const types = useIdentifierTypes();
  const mayCreate = can("define") && can("load");

  const plan = useMemo(() => {
    if (!preview.data || !tables.data || !types.data || proposal.isPending) return undefined;
    const catalog = {
      tables: tables.data.tables.filter(isLoadable),
      types: types.data.types,
      mayCreate,
    };
    const table = choices.table ?? preview.data.earlierLoads[0]?.load?.table;
    const proposed = proposedFile(preview.data, proposal.data, catalog.tables);
    const mapping = mappingOf(file, proposed, { ...choices, table }, catalog);
    const need = mapping.existing || mayCreate ? missing(mapping) : ("table" as const);
    const isComplete = !need && !nameProblem(mapping, catalog) && proposal.isCurrent;
    const request = isComplete ? { id, options, target: targetOf(mapping, catalog) } : undefined;
    return { catalog, mapping, need, request };
  }, [
    id,
    file,
    options,
    choices,
    mayCreate,
    preview.data,
    proposal.data,
    proposal.isPending,
    proposal.isCurrent,
    tables.data,
    types.data,
  ]);

  const [checked] = useDebouncedValue(plan?.request, PAUSE_MS);
  const check = useRpc(
    UploadService.method.previewUpload,
    checked && { ...checked, estimatesEffect: true },
  );
  const error = tables.error ?? types.error ?? proposal.error ?? check.error;
  const isChecked = checked === plan?.request && !check.isPlaceholderData;
  const request = reading === settledReading ? plan?.request : undefined;
  return {
    reading,
    setReading,
    choices,
    setChoices,
    preview,
    plan,
    check,
    isChecked,
    error,
    request,
    skipped: proposal.data?.skipped[0],
  };
}

/** The columns that are offered as tags, and the documents of those that are chosen. */
function useColumnTags(mapping: Mapping | undefined, choices: Choices) {
  const [f, language, { can }, query] = [useFormat(), useLanguage(), useSession(), useTags()];
  const tags = query.data?.tags;
  if (!mapping || !tags || !can("define")) {
    return { offered: [], documents: [], isPending: query.isPending };
  }
  const { existing, name } = mapping;
  // The columns of a table with rows were offered before.
  const offered = offeredTags(tagColumns(mapping, tags), choices.tags, !existing?.rows);
  const folder = existing ? f.name(existing) : name;
  const taken = tags.map((tag) => tag.name);
  const documents = tagDocuments(offered, { table: name.toLowerCase(), folder, language, taken });
  return { offered, documents, isPending: false };
}

const isHeld = (failure?: UploadFailure) => Boolean(failure?.held ?? failure?.heldRange);

function useNotices({ state, failure }: Upload, earlier: EarlierLoad[] = []): string[] {
  const [t, f, tableName] = [useT(), useFormat(), useTableName()];
  const notices = earlier.map(({ load, finishedUnixUs }) => {
    const table = tableName(load?.table ?? "");
    const values = { table, file: load?.file, time: f.time(finishedUnixUs) };
    if (!load?.finished) return t("known.partly", values);
    return t(finishedUnixUs ? "known.at" : "known.before", values);
  });
  if (state === UploadState.CANCELLED) notices.push(t("load.cancelled"));
  if (isHeld(failure)) notices.push(t("held.undone"));
  else if (failure) {
    const id = failure.incompleteLoad;
    notices.push(id ? t("load.incomplete", { id }) : t("load.failed"));
  }
  return notices;
}

interface HeldProps {
  failure: UploadFailure;
  table: string;
  onConfirm(): Promise<unknown>;
  onClose(): void;
}

function ConfirmReplacement({ failure, table, onConfirm, onClose }: HeldProps) {
  const { held, heldRange } = failure;
  const t = useT();
  const f = useFormat();
  const messageText = useMessageText();
  return (
    <ConfirmDialog
      opened
      danger
      title={t(heldRange?.ranges.length ? "held.rangeTitle" : "held.title", { table })}
      confirmLabel={t("held.confirm")}
      onConfirm={onConfirm}
      onClose={onClose}
    >
      {heldRange && <Text>{messageText(heldRange.message, heldRange.detail)}</Text>}
      {held && (
        <Text>
          {t("held.help", { deleted: f.number(held.deleted), total: f.number(held.total) })}
        </Text>
      )}
      {!!held?.rejected && <Text>{t("held.rejected", { rows: f.number(held.rejected) })}</Text>}
    </ConfirmDialog>
  );
}

interface Props {
  upload: Upload;
  onStarted(): Promise<unknown>;
  onDiscard(): void;
  /** Imports every sheet of the workbook instead. */
  onAllSheets(): void;
}

export function UploadForm({ upload, onStarted, onDiscard, onAllSheets }: Props) {
  const [t, f, messageText, errorText] = [useT(), useFormat(), useMessageText(), useErrorText()];
  const form = useUploadForm(upload);
  const { reading, setReading, choices, setChoices, preview, plan, check, error, request } = form;
  const strict = choices.strict ?? false;
  const change = (changes: Choices) => setChoices({ ...choices, submitted: false, ...changes });
  const tags = useColumnTags(plan?.mapping, choices);
  async function load(allowDeletions: boolean) {
    const target = request && { ...request.target, allowDeletions };
    if (target?.create) await acceptProposedZone();
    const sent = { ...request, target, strict, tags: tags.documents };
    const started = await call(UploadService.method.loadUpload, sent);
    if (started.upload) followLoad(started.upload);
    await onStarted();
  }
  const start = useMutation({
    async mutationFn() {
      if (plan?.mapping.existing) change({ submitted: true });
      await load(false);
    },
  });
  const held = choices.submitted && !start.isPending && isHeld(upload.failure) && upload.failure;
  const file = preview.data;
  const checked = plan?.request ? check.data : undefined;
  const notices = useNotices(upload, plan?.mapping.replace ? [] : file?.earlierLoads);
  if (checked?.replacedCount) {
    notices.push(t("key.repeated", { count: checked.replacedCount }));
  }
  if (form.skipped && plan && !plan.mapping.existing && !plan.mapping.parent) {
    const reason = messageText(form.skipped.reason, form.skipped.reasonDetail);
    notices.push(t("import.notProposed", { reason }));
  }
  const skipped = plan?.mapping.columns.filter((column) => column.use === "skip") ?? [];
  if (plan?.need) notices.push(t(`need.${plan.need}`));
  else if (skipped.length > 0) {
    notices.push(t("map.skipped", { columns: f.list(skipped.map((column) => column.header)) }));
  }
  const isBlocked = checked?.targetProblem || (strict && checked?.invalidCount);

  const actions = (
    <>
      <Button variant="default" onClick={onDiscard}>
        {t("drop.other")}
      </Button>
      <Button
        disabled={!request || tags.isPending || Boolean(isBlocked)}
        loading={start.isPending}
        onClick={() => start.mutate()}
      >
        {t("load.start")}
      </Button>
    </>
  );
  const failure = checked?.targetProblem ?? (isHeld(upload.failure) ? undefined : upload.failure);
  return (
    <UploadFrame actions={actions}>
      <ErrorNotice error={start.error ?? (failure && errorText(failure.message, failure.detail))} />
      <ErrorNotice error={preview.error} onRetry={preview.refetch} />
      <ErrorNotice error={error} />
      <Warnings of={{ warnings: notices }} />
      {held && request && plan && (
        <ConfirmReplacement
          failure={held}
          table={f.name(plan.mapping.existing ?? plan.mapping)}
          onConfirm={() => load(true)}
          onClose={() => change({})}
        />
      )}
      <div className={classes.settings}>
        <Section
          title={upload.file}
          description={t("read.summary", {
            size: f.bytes(upload.sizeBytes),
            rows: f.number(file?.rowCount),
            columns: f.number(file?.columns.length),
          })}
        >
          <Stack gap="xs">
            <ReadingFields
              value={reading}
              onChange={setReading}
              detected={file}
              file={upload.file}
              withDates
            />
            {file && file.sheets.length > 1 && plan?.catalog.mayCreate && (
              <Button variant="default" mr="auto" onClick={onAllSheets}>
                {t("import.allSheets", { sheets: f.number(file.sheets.length) })}
              </Button>
            )}
            {file?.notes.map((note, index) => (
              <Text key={note} size="xs" c="dimmed">
                {messageText(note, file.noteDetails[index])}
              </Text>
            ))}
          </Stack>
        </Section>
        {plan && (
          <Destination
            mapping={plan.mapping}
            catalog={plan.catalog}
            choices={choices}
            onChange={change}
          />
        )}
      </div>
      {checked && <LoadEffect of={checked} isPlanned isStale={!form.isChecked} />}
      {tags.offered.length > 0 && (
        <Section title={t("tags.title")} description={t("tags.help")}>
          <ColumnTagFields
            offered={tags.offered}
            choices={choices.tags}
            onChange={(chosen) => change({ tags: chosen })}
          />
        </Section>
      )}
      <InvalidRows of={checked ?? file} blocking={strict} />
      {plan && file ? (
        <Section
          title={t("map.title")}
          description={t(plan.mapping.existing ? "map.help" : "map.helpNew")}
          flush
        >
          <MappingGrid
            mapping={plan.mapping}
            catalog={plan.catalog}
            choices={choices}
            onChange={change}
            rows={file.rows}
            invalid={(checked ?? file).invalid}
          />
        </Section>
      ) : (
        !preview.error &&
        !error && <Skeleton height={320} role="status" aria-busy aria-label={t("step.reading")} />
      )}
    </UploadFrame>
  );
}
