// The tag builder: the form on the left, and its preview on the right.

import { Alert, Button, Stack } from "@mantine/core";
import { type ReactNode, useMemo, useRef, useState } from "react";
import { useTags } from "@/api/catalog";
import type { Document } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { paths } from "@/app/paths";
import { useLanguage } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ChangeError } from "@/ui/ChangeError";
import { Page } from "@/ui/Page";
import { PlanDialog } from "@/ui/PlanDialog";
import { useT as useChangesT } from "../changes/texts";
import { isModelMethod } from "../predictions/keys";
import { useT as useTagsT } from "../tags/texts";
import classes from "./Builder.module.css";
import { Conflict } from "./Conflict";
import type { FormProps } from "./Field";
import { canBeLive } from "./form";
import { allGaps, nameGap } from "./gaps";
import { MethodSection } from "./MethodSection";
import { GapList, PreviewPanel } from "./PreviewPanel";
import { usePreview } from "./preview";
import { usePublish } from "./publish";
import { SettingsSection } from "./SettingsSection";
import { TestsSection } from "./TestsSection";
import { useT } from "./texts";
import { ValuesSection } from "./ValuesSection";

interface Props extends FormProps {
  /** The newest stored version of the tag that is being edited. */
  saved?: Document;
  notice?: ReactNode;
  onDiscard(): void;
}

export function Builder({ form, onChange, saved, notice, onDiscard }: Props) {
  const [t, words, language, f] = [useT(), useTagsT(), useLanguage(), useFormat()];
  const tags = useTags().data?.tags;
  const publish = usePublish(form, saved?.json);
  const changesT = useChangesT();
  const [attempted, setAttempted] = useState(false);
  const pane = useRef<HTMLDivElement>(null);
  const busy = publish.submit.isPending || publish.saved;
  const preview = usePreview(form, busy);
  // While publishing, the list of tags comes to include this one.
  const taken = useMemo(() => new Set(busy ? [] : tags?.map(({ name }) => name)), [tags, busy]);
  const { settings } = form;
  const gaps = allGaps(form, language, taken);
  const nameProblem = nameGap(form, language, taken);
  const name = f.name({ name: settings.name, display: settings.display });
  const changed =
    saved &&
    form.revision !== "" &&
    saved.revision > BigInt(form.revision) &&
    !busy &&
    !publish.planned;

  function submit(action: "submit" | "saveDraft") {
    publish.submit.reset();
    publish.saveDraft.reset();
    setAttempted(true);
    pane.current?.scrollTo({ top: 0 });
    if (gaps.length === 0 && !changed) publish[action].mutate();
  }
  return (
    <Page
      fill
      title={form.revision ? t("editTitle", { name }) : t("title")}
      parent={{ label: words("title"), to: paths.tags() }}
      actions={
        <>
          <Button
            variant="default"
            loading={publish.saveDraft.isPending}
            disabled={busy}
            onClick={() => submit("saveDraft")}
          >
            {changesT("action.draft")}
          </Button>
          <Button loading={busy} onClick={() => submit("submit")}>
            {t(form.revision ? "review" : "publish")}
          </Button>
        </>
      }
    >
      <div className={classes.builder}>
        <div ref={pane} className={classes.form}>
          <Stack maw={960} mx="auto">
            {notice}
            {changed && (
              <Conflict
                form={form}
                saved={saved}
                onDiscard={onDiscard}
                onKeep={() => onChange({ ...form, revision: String(saved.revision) })}
              />
            )}
            {attempted && gaps.length > 0 && (
              <Alert color="red" title={t("missing")}>
                <GapList gaps={gaps} />
              </Alert>
            )}
            <ChangeError
              error={publish.submit.error ?? publish.saveDraft.error}
              proposal={publish.proposal}
            />
            <MethodSection form={form} onChange={onChange} preview={preview.query.data} />
            <SettingsSection
              settings={settings}
              stored={form.revision !== ""}
              offersLive={canBeLive(form.method)}
              computed={form.method !== "manual"}
              canKeepLast={form.method !== "manual" && !isModelMethod(form.method)}
              nameGap={attempted || nameProblem !== "title" ? nameProblem : undefined}
              onChange={(next) => onChange({ ...form, settings: next })}
            />
            <ValuesSection
              form={form}
              onChange={onChange}
              preview={
                preview.query.data?.form.method === form.method ? preview.query.data : undefined
              }
            />
            <TestsSection
              tests={settings.tests}
              kind={form.kind || (preview.query.data?.response.kind ?? "")}
              onChange={(tests) => onChange({ ...form, settings: { ...settings, tests } })}
            />
          </Stack>
        </div>
        <PreviewPanel form={form} state={preview} />
      </div>
      <PlanDialog
        request={publish.planned}
        draftId={publish.draftId}
        title={t("reviewTitle", { name })}
        confirmLabel={t("confirm")}
        onClose={publish.closePlan}
        onApplied={publish.finish}
      />
    </Page>
  );
}
