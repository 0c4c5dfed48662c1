// A tag's stage, open change requests and policy violations; deprecating and retiring it.
import { Button, Group, Select, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc } from "@/api";
import { useTags } from "@/api/catalog";
import type { Document } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { PolicyService } from "@/api/gen/tagma/catalog/v1/policy_service_pb";
import { go, Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useErrorText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { PlanDialog } from "@/ui/PlanDialog";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { parseDocument } from "../tags/document";
import { StageBadge } from "./StageBadge";
import { useT } from "./texts";

const STATUS = { deprecate: "deprecated", restore: "published", retire: "retired" };
type Step = keyof typeof STATUS;

function StepDialog({ saved, step, onClose }: { saved: Document; step: Step; onClose(): void }) {
  const [t, f, tags] = [useT(), useFormat(), useTags().data?.tags ?? []];
  const document = parseDocument(saved.json);
  const [replacement, setReplacement] = useState(
    step === "restore" ? null : (document.replaced_by ?? null),
  );
  const json = JSON.stringify({ ...document, status: STATUS[step], replaced_by: replacement });
  const others = tags.filter(({ name }) => name !== saved.name);
  return (
    <PlanDialog
      request={{ edits: [{ json, revision: saved.revision }] }}
      title={t(step)}
      confirmLabel={t(step)}
      onClose={onClose}
      onApplied={() => (step === "retire" ? go(paths.policy("deprecated")) : onClose())}
    >
      {step !== "restore" && (
        <>
          <Text>{t(`${step}.about`)}</Text>
          <Select
            label={t("replacement")}
            searchable
            limit={50}
            data={others.map((tag) => ({ value: tag.name, label: f.name(tag) }))}
            value={replacement}
            onChange={setReplacement}
          />
        </>
      )}
    </PlanDialog>
  );
}

export function TagLifecycle({ saved, mayManage }: { saved: Document; mayManage: boolean }) {
  const [t, f, text, tags] = [useT(), useFormat(), useErrorText(), useTags().data?.tags];
  const [step, setStep] = useState<Step>();
  const { status = "published", replaced_by: other } = parseDocument(saved.json);
  const violations = useRpc(PolicyService.method.getPolicy, {}).data?.violations ?? [];
  const warnings = violations
    .filter(({ tag }) => tag === saved.name)
    .map(({ message, detail }) => text(message, detail));
  const requests = (useRpc(PolicyService.method.listChanges, {}).data?.changes ?? []).filter(
    ({ state, changes }) =>
      ["draft", "in_review"].includes(state) &&
      changes.some(({ document, name }) => document === "tag" && name === saved.name),
  );
  const mayEdit = mayManage && saved.origin === "console";
  const isPublished = status === "published";
  if (isPublished && !mayEdit && warnings.length + requests.length === 0) return null;
  const steps: Step[] = isPublished ? ["deprecate"] : ["restore", "retire"];
  const actions =
    mayEdit &&
    steps.map((each) => (
      <Button key={each} variant="default" onClick={() => setStep(each)}>
        {t(each)}
      </Button>
    ));
  const replacement = other && (
    <Link to={paths.tag(other)}>
      {f.name(tags?.find(({ name }) => name === other) ?? { name: other })}
    </Link>
  );
  return (
    <Section title={t("lifecycle")} actions={actions}>
      <Stack gap="xs">
        <Group gap="xs">
          <StageBadge stage={status} />
          {!isPublished && <Text>{t("deprecate.about")}</Text>}
          {replacement && <Group gap={4}>{t.rich("replacement.use", { tag: replacement })}</Group>}
        </Group>
        {requests.map(({ id, title, state }) => (
          <Group key={id} gap="xs">
            <StageBadge stage={state} />
            <Link to={paths.change(id)}>{`#${id} ${inOneLanguage(title)}`}</Link>
          </Group>
        ))}
        <Warnings of={{ warnings }} />
      </Stack>
      {step && <StepDialog saved={saved} step={step} onClose={() => setStep(undefined)} />}
    </Section>
  );
}
