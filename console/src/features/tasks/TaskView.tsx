// One task: whom to contact and why, what to say, a short profile, and one tap for the outcome.
import { Badge, Button, Group, SimpleGrid, Stack, Text, Textarea } from "@mantine/core";
import { ChevronLeft } from "lucide-react";
import { useState } from "react";
import { useRead } from "@/api";
import { useTags } from "@/api/catalog";
import type { Task } from "@/api/gen/tagma/delivery/v1/task_service_pb";
import {
  type ProfileResponse,
  ProfileService,
} from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { templateSections } from "@/features/person/sections";
import { useTagValues } from "@/features/tags/values";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { copyText } from "@/ui/browser";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { notify, notifyError } from "@/ui/notify";
import { Section } from "@/ui/Section";
import { Contact } from "./Contact";
import { useT } from "./texts";

export const OUTCOMES = ["reached", "booked", "no_answer", "declined", "dismissed"] as const;
const TAGS_SHOWN = 6;
const NOTE_LENGTH_MAX = 300;

export function TaskBadge({ task: { outcome, dueUnixUs } }: { task: Task }) {
  const [t, f] = [useT(), useFormat()];
  const known = outcome === "goal" ? outcome : OUTCOMES.find((each) => each === outcome);
  if (outcome) return <Badge color="gray">{known ? t(`outcome.${known}`) : outcome}</Badge>;
  if (dueUnixUs === undefined) return <span />;
  const late = Number(dueUnixUs) / 1000 < Date.now();
  return (
    <Badge color={late ? "red" : "gray"} title={f.time(dueUnixUs)}>
      {late ? t("overdue") : t("due", { when: f.ago(dueUnixUs) })}
    </Badge>
  );
}

function ShortProfile({ profile }: { profile: ProfileResponse }) {
  const [t, f, definitions] = [useT(), useFormat(), useTags().data?.tags];
  const [values, { template }] = [useTagValues(), profile];
  const definition = (tag: string) => definitions?.find(({ name }) => name === tag);
  const ordered = template
    ? templateSections(template, profile).flatMap(({ tags }) => tags)
    : profile.tags;
  const tags = [...new Set(ordered)]
    .filter(({ name, value }) => value !== undefined && definition(name)?.text !== "name")
    .slice(0, TAGS_SHOWN);
  const facts = tags.map((tag) => {
    const { name, value = "" } = tag;
    const labels = value.split(";").map((item) => values.label(name, item));
    const isSet = definition(name)?.kind === "set";
    return { label: f.name(tag), value: isSet ? f.list(labels) : values.text(name, value) };
  });
  return facts.length > 0 ? <Facts items={facts} /> : <Text c="dimmed">{t("noTags")}</Text>;
}

function Profile({ oneid }: { oneid: bigint }) {
  const t = useT();
  const query = useRead(
    ProfileService.method.profile,
    { person: `oneid:${oneid}`, rows: 0 },
    { placeholderData: undefined },
  );
  return (
    <Section
      title={t("profile")}
      actions={
        <Button variant="subtle" component={Link} to={paths.person(oneid)}>
          {t("fullProfile")}
        </Button>
      }
    >
      <Loaded query={query} height={160}>
        {(profile) => <ShortProfile profile={profile} />}
      </Loaded>
    </Section>
  );
}

interface Props {
  task: Task;
  onRecord(outcome: (typeof OUTCOMES)[number], note: string): void;
  onClose(): void;
}

export function TaskView({ task, onRecord, onClose }: Props) {
  const [t, common, f, { can }] = [useT(), useCommon(), useFormat(), useSession()];
  const [note, setNote] = useState("");
  const copy = () => copyText(task.text).then(() => notify(common("copied")), notifyError);
  return (
    <Stack gap="sm">
      <Group justify="space-between" mt={-8} mb={-8}>
        <Button variant="subtle" ml={-12} leftSection={<ChevronLeft size={16} />} onClick={onClose}>
          {common("back")}
        </Button>
        <TaskBadge task={task} />
      </Group>
      <Contact task={task} />
      {task.text && (
        <Section
          title={t("script")}
          actions={
            <Button variant="subtle" onClick={copy}>
              {common("copy")}
            </Button>
          }
        >
          <Text style={{ whiteSpace: "pre-wrap", overflowWrap: "anywhere" }}>{task.text}</Text>
        </Section>
      )}
      {can("lookup") && <Profile oneid={task.oneid} />}
      {task.outcome ? (
        <Section>
          <Facts
            items={[
              { label: t("note"), value: task.note },
              { label: t("completedBy"), value: task.completedBy },
              { label: t("completedAt"), value: f.time(task.completedUnixUs) },
            ]}
          />
        </Section>
      ) : (
        <Section title={t("record")}>
          <Stack gap="xs">
            <Textarea
              autosize
              aria-label={t("note")}
              placeholder={t("note.optional")}
              maxLength={NOTE_LENGTH_MAX}
              value={note}
              onChange={({ target }) => setNote(target.value)}
            />
            <SimpleGrid cols={2} spacing="xs">
              {OUTCOMES.map((outcome) => (
                <Button
                  key={outcome}
                  variant={outcome === "dismissed" ? "subtle" : "default"}
                  style={outcome === "dismissed" ? { gridColumn: "1 / -1" } : undefined}
                  onClick={() => onRecord(outcome, note.trim())}
                >
                  {t(`outcome.${outcome}`)}
                </Button>
              ))}
            </SimpleGrid>
          </Stack>
        </Section>
      )}
    </Stack>
  );
}
