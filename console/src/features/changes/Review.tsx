// One change request: its plan, its history, and what the user may do with it.
import { Alert, Button, Group, Stack, Text, Textarea } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { refresh, useWrite, write } from "@/api";
import { type ChangeRequest, PolicyService } from "@/api/gen/tagma/catalog/v1/policy_service_pb";
import { TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useSession } from "@/api/session";
import { go } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notify, notifyError } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { PlanSummary } from "@/ui/PlanSummary";
import { Section } from "@/ui/Section";
import { parseDocument } from "../tags/document";
import { StageBadge } from "./StageBadge";
import { useT } from "./texts";

/** In the order of their buttons. */
const ACTIONS = ["draft", "withdraw", "replan", "reject", "submit", "publish", "approve"] as const;

/** Opens the author's tag in the builder: a draft to continue, or a closed request to revise. */
function EditButton({
  change: {
    id,
    state,
    edits: [edit],
    changes,
  },
}: {
  change: ChangeRequest;
}) {
  const common = useCommon();
  const isTag = changes.length === 1 && changes[0]?.document === "tag";
  if (!edit || !isTag || state === "in_review" || state === "published") return null;
  const { json, revision } = edit;
  async function open() {
    const { fromDocument } = await import("../tag-builder/fromDocument");
    const { serverSyntax } = await import("../tag-builder/syntax");
    const form = await fromDocument(parseDocument(json), revision, serverSyntax);
    const draft = JSON.stringify(revision ? form : { ...form, revision: "" });
    const builder = paths.tagBuilder(revision ? { edit: form.settings.name } : {});
    go(withFragment(builder, { draft, change: state === "draft" ? String(id) : undefined }));
  }
  return (
    <Button variant="default" onClick={() => open().catch(notifyError)}>
      {common("edit")}
    </Button>
  );
}

function RunNotice({ change }: { change: ChangeRequest }) {
  const [t, { can }, run] = [useT(), useSession(), useWrite(TagService.method.run)];
  // A run would undo a rollback, whose only key is `version`.
  const names = (change.plan?.changes ?? [])
    .filter(({ document, keys }) => document === "tag" && keys.some(({ key }) => key !== "version"))
    .map(({ name }) => name);
  if (names.length === 0 || !can("define_tags") || run.isSuccess) return null;
  const start = () =>
    run.mutateAsync({ names, noWait: true }).then(() => notify(t("run.started")), notifyError);
  return (
    <Group justify="space-between">
      <Text c="dimmed">{t("run.about")}</Text>
      <Button loading={run.isPending} onClick={start}>
        {t("run")}
      </Button>
    </Group>
  );
}

function Decision({ change: { id, revision, actions } }: { change: ChangeRequest }) {
  const t = useT();
  const [comment, setComment] = useState("");
  const control = useMutation({
    mutationFn: (action: string) =>
      write(PolicyService.method.controlChange, { id, revision, action, comment }),
    onSuccess: () => setComment(""),
    // After a conflict, this shows the new plan.
    onSettled: (response) => refresh(response?.change?.revision),
  });
  const offered = ACTIONS.filter((action) => actions.includes(action));
  const primary = offered.findLast((action) => ["submit", "publish", "approve"].includes(action));
  return (
    <>
      {actions.includes("reject") && (
        <Textarea
          label={t("comment")}
          description={t("comment.about")}
          maxLength={2000}
          value={comment}
          onChange={({ target }) => setComment(target.value)}
        />
      )}
      <ErrorNotice error={control.error} />
      <Group gap="xs" justify="flex-end">
        {offered.map((action) => (
          <Button
            key={action}
            variant={action === primary ? "filled" : "default"}
            disabled={control.isPending || (action === "reject" && !comment.trim())}
            loading={control.isPending && control.variables === action}
            onClick={() => control.mutate(action)}
          >
            {t(`action.${action}`)}
          </Button>
        ))}
      </Group>
    </>
  );
}

export function Review({ change }: { change: ChangeRequest }) {
  const [t, f, { can, scope }] = [useT(), useFormat(), useSession()];
  const { plan, approvalRules } = change;
  function actionName(action: string) {
    const known = ACTIONS.find((each) => each === action);
    return known ? t(`action.${known}`) : action;
  }
  return (
    <Page
      title={`#${change.id} ${inOneLanguage(change.title)}`}
      parent={{ label: t("title"), to: paths.changes() }}
      badges={<StageBadge stage={change.state} />}
      description={approvalRules.length > 0 && t("rules", { rules: f.list(approvalRules) })}
      actions={<EditButton change={change} />}
    >
      <Stack maw={960} w="100%" mx="auto">
        {change.stale && <Alert color="yellow">{t("plan.stale")}</Alert>}
        <Section title={t("plan")} description={t("plan.time", { time: f.time(plan?.asOfUnixUs) })}>
          {plan && <PlanSummary plan={plan} withoutEffects={!can("count") || scope !== ""} />}
        </Section>
        <Section title={t("history")}>
          <Stack gap="xs">
            {change.events.map(({ action, actor, atUnixUs, comment }) => (
              <div key={atUnixUs}>
                <Group gap="xs">
                  <Text c="dimmed">{f.time(atUnixUs)}</Text>
                  <Text fw={600}>{actor}</Text>
                  {actionName(action)}
                </Group>
                <Text style={{ whiteSpace: "pre-wrap", overflowWrap: "anywhere" }}>{comment}</Text>
              </div>
            ))}
            {change.state === "published" ? (
              <RunNotice change={change} />
            ) : (
              <Decision change={change} />
            )}
          </Stack>
        </Section>
      </Stack>
    </Page>
  );
}
