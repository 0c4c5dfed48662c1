// A run in progress, and why the last run published nothing.
import { Alert, Button, Group, Progress, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { write } from "@/api";
import {
  type Failure,
  RunState,
  type Tag,
  type TagRun,
  TagService,
} from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { tagName, useVocabulary } from "@/conditions/vocabulary";
import { useMessageText } from "@/i18n/errors";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { PersonLink } from "@/ui/PersonLink";
import { Section } from "@/ui/Section";
import { useT as useModelsT } from "../predictions/texts";
import { isUnpublished, unpublishedWords } from "../predictions/unpublished";
import { stateOf } from "../tags/catalogue";
import type { TagDocument } from "../tags/document";
import { useT as useTagsT } from "../tags/texts";
import { isNewerThanTag } from "./runs";
import { useT } from "./texts";
import { testWords } from "./words";

export function Running({ run, mayCancel }: { run: TagRun; mayCancel: boolean }) {
  const t = useT();
  const [asking, setAsking] = useState(false);
  return (
    <Section>
      <Group role="status" gap="sm">
        <Text fw={600}>{t("running")}</Text>
        <Progress
          flex={1}
          miw={80}
          animated
          aria-label={t("running")}
          value={Math.max(5, (100 * run.shardsDone) / Math.max(1, run.shards))}
        />
        <Text c="dimmed">{t("running.shards", { done: run.shardsDone, total: run.shards })}</Text>
        {mayCancel && (
          <Button variant="default" onClick={() => setAsking(true)}>
            {t("cancel")}
          </Button>
        )}
      </Group>
      <ConfirmDialog
        opened={asking}
        onClose={() => setAsking(false)}
        title={t("cancel")}
        danger
        confirmLabel={t("cancel.confirm")}
        onConfirm={() => write(TagService.method.cancelRun, { run: run.run })}
      >
        {t("cancel.about", { count: run.tagCount })}
      </ConfirmDialog>
    </Section>
  );
}

const CAUSES = ["data", "definition", "input", "date"] as const;

/** Why the values are not current. A failed run has its own notice. */
export function StaleNotice({ tag, mayEdit }: { tag: Tag; mayEdit: boolean }) {
  const t = useT();
  const cause = CAUSES.find((each) => each === tag.stale?.cause);
  const updating = tag.stale?.refreshing;
  if (!cause || (!updating && stateOf(tag) === "failing")) return null;
  return (
    <Alert
      role="status"
      color={updating ? "blue" : "yellow"}
      title={t(updating ? "updating.title" : "stale.title")}
    >
      {tag.newest && <div>{t(`cause.${cause}`)}</div>}
      {!updating && mayEdit && tag.refresh !== "on_load" && <div>{t("stale.hint")}</div>}
    </Alert>
  );
}

/** The people of a live tag whose value does not fit its kind. */
export function UnfitNotice({ tag }: { tag: Tag }) {
  const t = useT();
  const people = Number(tag.newest?.unfitValues ?? 0);
  if (!people) return null;
  return (
    <Alert role="status" color="yellow">
      {t("unfit", { people })}
    </Alert>
  );
}

interface Defined {
  tag: Tag;
  document?: TagDocument;
}

export function FailureReason({ failure, tag, document }: Defined & { failure: Failure }) {
  const [t, words, v, messageText] = [useT(), useTagsT(), useVocabulary(), useMessageText()];
  const { heldBy, error, overtakenBy } = failure;
  const unpublished = unpublishedWords(useModelsT(), v.f, failure.errorDetail);
  function nameOf(test: string): string {
    // The document lists its tests in the same order. An earlier definition's test is shown as written.
    const keys = document?.tests?.[tag.tests.indexOf(test)];
    return keys ? testWords(t, words, v.f, keys) : test;
  }
  return (
    <Stack gap={4} style={{ overflowWrap: "anywhere" }}>
      {failure.tests.map(({ test, found, foundDetail, examples }) => (
        <div key={test}>
          <div>{t("failing.test", { test: nameOf(test) })}</div>
          <Text size="xs">{messageText(found, foundDetail)}</Text>
          {examples.length > 0 && (
            <Group gap="xs">
              {t("failing.examples")}
              {examples.map((oneid) => (
                <PersonLink key={oneid} oneid={oneid} />
              ))}
            </Group>
          )}
        </div>
      ))}
      {heldBy && (
        <Group gap={4}>
          {t.rich("failing.held", {
            tag: <Link to={paths.tag(heldBy)}>{tagName(v, heldBy)}</Link>,
          })}
        </Group>
      )}
      {unpublished ? (
        <>
          <div>{unpublished.cause}</div>
          <div>{unpublished.advice}</div>
        </>
      ) : (
        error && <div>{messageText(error, failure.errorDetail)}</div>
      )}
      {overtakenBy > 0n && <div>{t("failing.overtaken", { version: overtakenBy })}</div>}
    </Stack>
  );
}

export function LastRun({ tag, document, run }: Defined & { run?: TagRun }) {
  const [t, models, messageText] = [useT(), useModelsT(), useMessageText()];
  const failure = stateOf(tag) === "failing" ? tag.failing : undefined;
  // A run that fails as a whole is recorded with the run, and not with its tags.
  const isLatest = run && isNewerThanTag(run, tag);
  const error = isLatest && run.state === RunState.FAILED && run.error;
  if (!error && !failure)
    return isLatest && run.state === RunState.CANCELLED ? (
      <Alert color="gray" role="status">
        {t("cancelled")}
      </Alert>
    ) : null;
  // The run itself worked: the data does not support a model.
  const lacksModel = !error && isUnpublished(failure?.errorDetail);
  return (
    <Alert
      color={lacksModel ? "yellow" : "red"}
      title={lacksModel ? models("unpublished") : t("failing")}
    >
      {error ? (
        <div>{messageText(error, run?.errorDetail)}</div>
      ) : (
        failure && <FailureReason failure={failure} tag={tag} document={document} />
      )}
      <Text fw={600} mt="xs">
        {tag.newest ? t("failing.live", { version: tag.newest.version }) : t("failing.none")}
      </Text>
    </Alert>
  );
}
