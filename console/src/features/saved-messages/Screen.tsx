// The library of saved messages.
import { ActionIcon, Badge, Button, Group, Text, UnstyledButton } from "@mantine/core";
import { Library, Plus, Trash2 } from "lucide-react";
import { useState } from "react";
import { deleteDocument } from "@/api/documents";
import type { SavedMessage } from "@/api/gen/tagma/delivery/v1/message_service_pb";
import { ChannelTabs } from "@/features/channels/ChannelTabs";
import { useT as useChannelT } from "@/features/channels/texts";
import { Template } from "@/features/deliveries/MessageView";
import { useChannels, useKinds } from "@/features/deliveries/queries";
import { useWords } from "@/features/deliveries/words";
import { useCommon } from "@/i18n";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { MessagePanel } from "./MessagePanel";
import { documentOf, titleOf, useSavedMessages } from "./queries";
import { useT } from "./texts";

/** The field that says most about a message. */
function summary(saved: SavedMessage): string {
  const { content } = documentOf(saved);
  const texts = [content.subject, content.text, content.template_text, ...Object.values(content)];
  return texts.find((each) => typeof each === "string") ?? "";
}

/** The kinds that send messages, with those that have a channel first. */
function useSendKinds() {
  const [kinds, channels] = [useKinds().data?.kinds, useChannels().data?.channels];
  const isUsed = (kind: string) => Number(channels?.some((each) => each.kind === kind));
  if (!channels) return undefined;
  const sending = kinds?.filter(({ mode }) => mode === "send");
  return sending?.toSorted((one, other) => isUsed(other.name) - isUsed(one.name));
}

export default function Screen() {
  const [t, channelT, common, words] = [useT(), useChannelT(), useCommon(), useWords()];
  const [query, kinds] = [useSavedMessages(), useSendKinds()];
  // The form keeps the revision that it was opened with, so that a concurrent change is a conflict.
  const [editing, setEditing] = useState<{ saved?: SavedMessage }>();
  const [deleting, setDeleting] = useState<SavedMessage>();
  const columns: Column<SavedMessage>[] = [
    {
      key: "title",
      header: common("name"),
      sortBy: titleOf,
      cell: (saved) => (
        <Group gap="xs" wrap="nowrap">
          <UnstyledButton fz="inherit" fw={500} onClick={() => setEditing({ saved })}>
            {titleOf(saved)}
          </UnstyledButton>
          {saved.origin === "repository" && <Badge color="gray">{t("repository")}</Badge>}
        </Group>
      ),
    },
    { key: "kind", header: t("kind"), cell: ({ kind }) => words.name("kind", kind) },
    {
      key: "content",
      header: t("content"),
      cell: (saved) => (
        <Text truncate maw={480}>
          <Template text={summary(saved)} />
        </Text>
      ),
    },
    { key: "creator", header: common("creator"), cell: ({ creator }) => creator || "—" },
    {
      key: "actions",
      header: null,
      align: "right",
      cell: (saved) =>
        saved.origin !== "repository" && (
          <ActionIcon
            aria-label={t("delete.label", { title: titleOf(saved) })}
            onClick={(event) => {
              event.stopPropagation();
              setDeleting(saved);
            }}
          >
            <Trash2 size={16} />
          </ActionIcon>
        ),
    },
  ];
  return (
    <Page
      title={channelT("title")}
      readPoint={false}
      tabs={<ChannelTabs value="messages" />}
      actions={
        <Button leftSection={<Plus size={16} />} onClick={() => setEditing({})}>
          {t("new")}
        </Button>
      }
    >
      <Section flush>
        <Loaded query={query}>
          {({ messages }) => (
            <DataTable
              label={t("title")}
              rows={messages}
              columns={columns}
              rowKey={({ name }) => name}
              onRowClick={(saved) => setEditing({ saved })}
              empty={<Empty icon={Library} title={t("empty")} description={t("empty.note")} />}
            />
          )}
        </Loaded>
      </Section>
      {editing && kinds && (
        <MessagePanel saved={editing.saved} kinds={kinds} onClose={() => setEditing(undefined)} />
      )}
      {deleting && (
        <ConfirmDialog
          opened
          danger
          title={t("delete.title", { title: titleOf(deleting) })}
          confirmLabel={common("delete")}
          onClose={() => setDeleting(undefined)}
          onConfirm={() => deleteDocument("message", deleting)}
        >
          {t("delete.note")}
        </ConfirmDialog>
      )}
    </Page>
  );
}
