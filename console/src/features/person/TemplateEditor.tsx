// Creates or changes a profile template. The draft is kept in the URL's fragment.
import { Button, SimpleGrid, Stack, Text, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type ChangeEvent, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { call, useLoad } from "@/api";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { ProfileService } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { textOf, treeOf } from "@/api/people";
import { go, Link, useFragmentJson } from "@/app/navigation";
import {
  ConditionEditor,
  emptyGroup,
  fromExpression,
  hasConditions,
  toExpression,
} from "@/conditions";
import { useCommon } from "@/i18n";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { PlanDialog } from "@/ui/PlanDialog";
import { Section } from "@/ui/Section";
import { documentOf, draftGaps, draftOf, isDraft, newDraft, type TemplateDraft } from "./draft";
import { templatesPath } from "./links";
import { SectionsEditor } from "./SectionsEditor";
import { useT } from "./texts";

interface Props {
  /** The template to start from. */
  source: string | undefined;
  /** Saves a new template, and leaves `source` as it is. */
  copy: boolean;
}

/** `null` if the template does not exist. */
async function loadDraft({ source, copy }: Props): Promise<TemplateDraft | null> {
  if (!source) return newDraft();
  // The revision is read first, so that a change between the two calls ends in a conflict.
  const { documents } = await call(DocumentService.method.getDocuments, {
    kind: "template",
    metadataOnly: true,
  });
  const { templates } = await call(ProfileService.method.listTemplates, {});
  const revision = documents.find(({ name }) => name === source)?.revision;
  const template = templates.find(({ name }) => name === source);
  if (!template || revision === undefined) return null;
  const expr = template.condition;
  const draft = draftOf(
    template,
    expr ? fromExpression(await treeOf({ expr })) : emptyGroup(),
    revision,
  );
  return copy ? { ...draft, name: `${draft.name}_copy`, revision: "0" } : draft;
}

async function editOf(draft: TemplateDraft) {
  const { condition, writtenCondition } = draft;
  const when =
    writtenCondition ??
    (hasConditions(condition) ? await textOf({ tree: toExpression(condition) }) : "");
  return { edits: [{ json: documentOf(draft, when), revision: BigInt(draft.revision) }] };
}

function Form({ initial, copy }: { initial: TemplateDraft; copy: boolean }) {
  const [t, common] = [useT(), useCommon()];
  const [kept, keep] = useFragmentJson("draft", initial, isDraft);
  const [draft, setDraft] = useState(kept);
  const [showGaps, setShowGaps] = useState(false);
  const form = useRef<HTMLDivElement>(null);
  const request = useMutation({ mutationFn: editOf });
  const gaps = draftGaps(draft);
  function change(changes: Partial<TemplateDraft>) {
    setDraft({ ...draft, ...changes });
    keep({ ...draft, ...changes });
  }
  function save() {
    if (!Object.values(gaps).includes(true)) return request.mutate(draft);
    flushSync(() => setShowGaps(true));
    form.current?.querySelector<HTMLElement>("[aria-invalid=true]")?.focus();
  }
  type Typed = ChangeEvent<HTMLInputElement>;
  const field = (key: "name" | "owner" | "description" | "priority") => ({
    value: draft[key],
    onChange: (event: Typed) => change({ [key]: event.currentTarget.value }),
  });
  const displayName = (language: "zh" | "en") => ({
    label: t(`editor.${language}`),
    value: draft.display[language] ?? "",
    onChange: (event: Typed) =>
      change({ display: { ...draft.display, [language]: event.currentTarget.value } }),
  });
  return (
    <Page
      title={copy ? t("templates.new") : t("editor.edit", { name: draft.name })}
      parent={{ label: t("tab.templates"), to: templatesPath() }}
      readPoint={false}
      actions={
        <>
          <Button variant="default" component={Link} to={templatesPath()}>
            {common("cancel")}
          </Button>
          <Button onClick={save} loading={request.isPending}>
            {common("save")}
          </Button>
        </>
      }
    >
      <Stack maw={880} mx="auto" ref={form}>
        <ErrorNotice error={request.error} />
        <Section title={t("editor.about")}>
          <SimpleGrid cols={{ base: 1, sm: 2 }} spacing="sm">
            <TextInput
              label={t("editor.name")}
              description={t("editor.nameHint")}
              required
              disabled={!copy}
              error={showGaps && gaps.name && t("gap.name")}
              {...field("name")}
            />
            <TextInput
              label={t("editor.priority")}
              description={t("editor.priorityHint")}
              inputMode="numeric"
              error={showGaps && gaps.priority && t("gap.priority")}
              {...field("priority")}
            />
            <TextInput {...displayName("zh")} />
            <TextInput {...displayName("en")} />
            <TextInput label={common("description")} {...field("description")} />
            <TextInput label={common("owner")} {...field("owner")} />
          </SimpleGrid>
        </Section>
        <Section title={t("editor.when")} description={t("editor.whenHint")}>
          <ConditionEditor
            value={draft.condition}
            onChange={(condition) => change({ condition, writtenCondition: undefined })}
            compact
          />
          {showGaps && gaps.condition && (
            <Text role="alert" size="xs" c="var(--danger)" mt="xs">
              {t("gap.condition")}
            </Text>
          )}
        </Section>
        <Section title={t("editor.sections")}>
          <SectionsEditor
            sections={draft.sections}
            onChange={(sections) => change({ sections })}
            showGaps={showGaps}
          />
        </Section>
      </Stack>
      <PlanDialog
        request={request.data}
        title={t("editor.review")}
        confirmLabel={common("save")}
        onClose={request.reset}
        onApplied={() => {
          notify(t("editor.saved"));
          go(templatesPath(), { replace: true });
        }}
      />
    </Page>
  );
}

export default function TemplateEditor(props: Props) {
  const t = useT();
  const initial = useLoad(["template draft", props], () => loadDraft(props), { gcTime: 0 });
  if (initial.data) return <Form initial={initial.data} copy={props.copy} />;
  return (
    <Page title={t("tab.templates")} readPoint={false}>
      <Loaded query={initial}>{() => <Empty title={t("editor.missing")} />}</Loaded>
    </Page>
  );
}
