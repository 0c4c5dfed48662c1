// The review of a proposed import, and its progress.
import { Button, Progress, Stack } from "@mantine/core";
import { keepPreviousData, useMutation, useQuery } from "@tanstack/react-query";
import { useRef, useState } from "react";
import { call, newId } from "@/api";
import { usePurchase } from "@/api/businessEvents";
import { useTags } from "@/api/catalog";
import {
  type ProposeImportResponse,
  UploadService,
} from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { Link, useFragmentJson } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useLanguage } from "@/i18n";
import { useErrorText, useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { needsAnswer, Questions } from "../../business-events/Questions";
import { acceptProposedZone } from "../../timezone/TimezoneNotice";
import { browserCountry } from "../defaults";
import { useT } from "../texts";
import { UploadFrame } from "../UploadFrame";
import { ImportResult } from "./ImportResult";
import { ProposedTables, SkippedSources } from "./ProposedTables";
import { type Outcome, runImport, TableFailure } from "./run";
import type { Database, Source } from "./samples";
import { importTags } from "./tags";

const NO_ANSWERS: Record<string, string> = {};
const isObject = (value: unknown) => typeof value === "object" && value !== null;

function ImportFailure({ outcome }: { outcome: Exclude<Outcome, { imported: unknown }> }) {
  const t = useT();
  const f = useFormat();
  const errorText = useErrorText();
  const messageText = useMessageText();
  const { table, error, isCancelled, remaining } = outcome;
  function problem(reason: TableFailure["reason"]): string {
    if (reason === "exists") return t("import.exists");
    if (reason === "unread") return t("import.unread");
    if (reason === "rejected") return t("report.none", { file: table });
    const { held, heldRange, message = "", detail } = reason;
    if (heldRange)
      return `${messageText(heldRange.message, heldRange.detail)}\n${t("import.held")}`;
    if (!held) return errorText(message, detail);
    const counts = { deleted: f.number(held.deleted), total: f.number(held.total) };
    return `${t("held.help", counts)}\n${t("import.held")}`;
  }
  const shown =
    error instanceof TableFailure
      ? t("import.failed", { table, problem: problem(error.reason) })
      : error;
  const reverted = t(isCancelled ? "load.cancelled" : "load.failed");
  const state =
    remaining.length > 0 ? t("import.remaining", { names: f.list(remaining) }) : reverted;
  return (
    <>
      {!isCancelled && <ErrorNotice error={shown} />}
      <Warnings of={{ warnings: [state] }} />
    </>
  );
}

/** Without a table, the import is being rolled back. */
function ImportProgress({ table, onCancel }: { table?: string; onCancel(): void }) {
  const t = useT();
  const label = table === undefined ? t("step.undoing") : t("import.running", { table });
  return (
    <Section title={<span role="status">{label}</span>} description={t("import.keepOpen")}>
      <Stack gap="sm" align="flex-start">
        <Progress aria-label={label} w="100%" value={100} animated />
        <Button variant="default" disabled={table === undefined} onClick={onCancel}>
          {t("load.cancel")}
        </Button>
      </Stack>
    </Section>
  );
}

interface Props {
  sources: Source[];
  database?: Database;
  onBack(): void;
}

function useImport({ sources, database }: Props) {
  const [answers, setAnswers] = useFragmentJson("answers", NO_ANSWERS, isObject);
  // The samples are too large for a key.
  const [samplesId] = useState(newId);
  const request = {
    samples: sources.map(({ sample }) => sample),
    answers,
    databaseJson: database?.databaseJson,
    phoneRegion: browserCountry(),
  };
  const query = useQuery({
    queryKey: ["proposed import", samplesId, answers],
    queryFn: ({ signal }) => call(UploadService.method.proposeImport, request, { signal }),
    placeholderData: keepPreviousData,
    refetchOnReconnect: false,
  });
  // An answer that the server rejects must not take away the form in which it can be changed.
  const [model, setModel] = useState(query.data);
  if (query.data && query.data !== model) setModel(query.data);
  const language = useLanguage();
  const taken = useTags().data?.tags.map(({ name }) => name) ?? [];
  const tags = model ? importTags(model, sources, { language, taken }) : new Map();
  const [step, onStep] = useState<string>();
  const running = useRef<AbortController>(undefined);
  const run = useMutation({
    async mutationFn(accepted: ProposeImportResponse) {
      running.current = new AbortController();
      onStep(accepted.tables[0]?.target?.table);
      await acceptProposedZone();
      const { signal } = running.current;
      return await runImport({ model: accepted, sources, database, tags, signal, onStep });
    },
  });
  const cancel = () => running.current?.abort();
  return { answers, setAnswers, query, model, tags, step, run, cancel };
}

export function ImportReview(props: Props) {
  const { sources, onBack } = props;
  const t = useT();
  const { answers, setAnswers, query, model, tags, step, run, cancel } = useImport(props);
  const [omitsUnreadable, setOmitsUnreadable] = useState(false);
  // An answered question is no longer open, but stays under its heading.
  const [hasAsked, setHasAsked] = useState(false);
  if (!hasAsked && model?.questions.some(({ open }) => open)) setHasAsked(true);
  // The result needs to know at once whether the purchase is confirmed.
  usePurchase();
  if (run.isPending) {
    return (
      <UploadFrame>
        <ImportProgress table={step} onCancel={cancel} />
      </UploadFrame>
    );
  }
  if (run.isSuccess && "imported" in run.data) {
    const actions = (
      <Button variant="default" component={Link} to={paths.overview()}>
        {t("list.done")}
      </Button>
    );
    return (
      <UploadFrame actions={actions}>
        <ImportResult model={run.variables} imported={run.data.imported} />
      </UploadFrame>
    );
  }
  const isBlocked = !omitsUnreadable && model?.skipped.some(({ unreadable }) => unreadable);
  const current = query.isSuccess && !query.isPlaceholderData ? query.data : undefined;
  const isReady = current && current.tables.length > 0 && !needsAnswer(current.questions);
  function startOver() {
    setAnswers(NO_ANSWERS);
    onBack();
  }
  const actions = (
    <>
      <Button variant="default" onClick={startOver}>
        {t("import.back")}
      </Button>
      <Button disabled={!isReady || isBlocked} onClick={() => model && run.mutate(model)}>
        {t("import.start")}
      </Button>
    </>
  );
  if (!model) {
    return (
      <UploadFrame actions={actions}>
        <Loaded query={query}>{() => null}</Loaded>
      </UploadFrame>
    );
  }
  return (
    <UploadFrame actions={actions}>
      {run.data && "error" in run.data && <ImportFailure outcome={run.data} />}
      <ErrorNotice error={run.error ?? query.error} />
      {isBlocked && (
        <>
          <Warnings of={{ warnings: [t("import.unreadable")] }} />
          <Button variant="default" mr="auto" onClick={() => setOmitsUnreadable(true)}>
            {t("import.omit")}
          </Button>
        </>
      )}
      <Warnings of={model} />
      <ProposedTables model={model} sources={sources} tags={tags} />
      <SkippedSources model={model} sources={sources} />
      {model.questions.length > 0 && (
        <Section title={hasAsked && t("import.questions")}>
          <Stack gap="sm">
            <Questions
              questions={model.questions}
              answers={answers}
              othersLabel={t("import.adjust")}
              onAnswer={(key, value) => setAnswers({ ...answers, [key]: value })}
            />
          </Stack>
        </Section>
      )}
    </UploadFrame>
  );
}
