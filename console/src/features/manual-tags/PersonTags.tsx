// One person's manual tags: each value with its author, time and expiry, and earlier changes.
import { Badge, Box, Button, Group, SimpleGrid, Stack, Text } from "@mantine/core";
import { PenLine } from "lucide-react";
import { useState } from "react";
import { useRpc } from "@/api";
import {
  type ManualChange,
  type ManualTag,
  ManualTagService,
} from "@/api/gen/tagma/tag/v1/manual_tag_service_pb";
import { useSession } from "@/api/session";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { useTagValues } from "../tags/values";
import { ChangeDialog } from "./ChangeDialog";
import { useT } from "./texts";

const PAST = ["expired", "replaced", "removed"] as const;

function Change({ tag, change }: { tag: string; change: ManualChange }) {
  const [t, f, values] = [useT(), useFormat(), useTagValues()];
  const past = PAST.find((state) => state === change.state);
  const until = change.expiresUnixUs && t("until", { time: f.time(change.expiresUnixUs) });
  return (
    <Box flex={1} miw={0} style={{ overflowWrap: "anywhere" }}>
      <Group gap="xs">
        {change.value && <Text fw={past ? 400 : 600}>{values.text(tag, change.value)}</Text>}
        {past && <Badge color="gray">{t(`state.${past}`)}</Badge>}
      </Group>
      <Text size="xs">{change.note}</Text>
      <Text size="xs" c="dimmed">
        {[change.author, f.time(change.timeUnixUs), until].filter(Boolean).join(" · ")}
      </Text>
    </Box>
  );
}

function TagCard({ tag, person }: { tag: ManualTag; person: string }) {
  const [t, common, f, maySet] = [useT(), useCommon(), useFormat(), useSession().can("set_tags")];
  const values = useTagValues();
  const [editing, setEditing] = useState<{ remove: boolean; chosen?: string }>();
  const current = tag.changes.filter(({ state }) => state === "current");
  const earlier = tag.changes.filter(({ state }) => state !== "current");
  const action = maySet && (
    <Button variant="default" onClick={() => setEditing({ remove: false })}>
      {t(tag.kind === "set" ? "add" : "set")}
    </Button>
  );
  return (
    <Section title={f.name(tag)} actions={action}>
      <Stack gap="sm">
        {current.length === 0 && <Text c="dimmed">{common("noValue")}</Text>}
        {current.map((change) => (
          <Group key={change.value} wrap="nowrap">
            <Change tag={tag.name} change={change} />
            {maySet && (
              <Button
                variant="subtle"
                aria-label={t("removeValue", { value: values.text(tag.name, change.value) })}
                onClick={() => setEditing({ remove: true, chosen: change.value })}
              >
                {t("remove")}
              </Button>
            )}
          </Group>
        ))}
        {earlier.length > 0 && (
          <details>
            <summary>{t("history", { number: earlier.length })}</summary>
            <Stack gap="xs" mt="xs">
              {earlier.map((change) => (
                <Change
                  key={`${change.timeUnixUs} ${change.value}`}
                  tag={tag.name}
                  change={change}
                />
              ))}
            </Stack>
          </details>
        )}
      </Stack>
      {editing && (
        <ChangeDialog
          {...editing}
          tag={tag}
          target={{ person }}
          onClose={() => setEditing(undefined)}
        />
      )}
    </Section>
  );
}

export default function PersonTags({ oneid }: { oneid: bigint }) {
  const [t, person] = [useT(), `oneid:${oneid}`];
  return (
    <Loaded query={useRpc(ManualTagService.method.listManualTags, { person })}>
      {({ tags }) =>
        tags.length === 0 ? (
          <Empty icon={PenLine} title={t("none")} description={t("noneHint")} />
        ) : (
          <SimpleGrid cols={{ base: 1, md: 2 }}>
            {tags.map((tag) => (
              <TagCard key={tag.name} tag={tag} person={person} />
            ))}
          </SimpleGrid>
        )
      }
    </Loaded>
  );
}
