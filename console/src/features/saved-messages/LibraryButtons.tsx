// Copies a saved message into an editor, or an editor's content into the library.
import { Button, Group, Modal, Stack, Text, TextInput, UnstyledButton } from "@mantine/core";
import { BookmarkPlus, Library } from "lucide-react";
import { useState } from "react";
import type { ChannelKind } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { ContentView } from "@/features/deliveries/MessageView";
import type { Content } from "@/features/deliveries/spec";
import { useCommon } from "@/i18n";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { matches } from "@/ui/pinyin";
import { fits } from "./library";
import { documentOf, titleOf, useSavedMessages, useSaveMessage } from "./queries";
import classes from "./SavedMessages.module.css";
import { useT } from "./texts";

interface Props {
  kind: ChannelKind;
  content: Content;
  onUse(content: Content): void;
}

function Chooser({ kind, onUse, onClose }: Omit<Props, "content"> & { onClose(): void }) {
  const [t, query] = [useT(), useSavedMessages()];
  const [search, setSearch] = useState("");
  return (
    <Modal opened onClose={onClose} title={t("use")}>
      <Stack gap="xs">
        <TextInput
          data-autofocus
          aria-label={t("use.search")}
          placeholder={t("use.search")}
          value={search}
          onChange={({ target }) => setSearch(target.value)}
        />
        <Loaded query={query} height={96}>
          {({ messages }) => {
            const offered = messages.filter(
              (each) =>
                fits(documentOf(each).content, kind.content) &&
                matches(search, each.title, each.name),
            );
            if (offered.length === 0) return <Text c="dimmed">{t("use.none")}</Text>;
            return offered.map((each) => (
              <UnstyledButton
                key={each.name}
                className={classes.choice}
                onClick={() => {
                  onUse(documentOf(each).content);
                  onClose();
                }}
              >
                <Text fw={600} mb={4}>
                  {titleOf(each)}
                </Text>
                <ContentView content={documentOf(each).content} />
              </UnstyledButton>
            ));
          }}
        </Loaded>
      </Stack>
    </Modal>
  );
}

function SaveDialog({ kind, content, onClose }: Omit<Props, "onUse"> & { onClose(): void }) {
  const [t, common, save] = [useT(), useCommon(), useSaveMessage()];
  const [typed, setTyped] = useState("");
  const title = typed.trim();
  const old = useSavedMessages().data?.messages.find(
    (each) => titleOf(each) === title && each.kind === kind.name && each.origin !== "repository",
  );
  return (
    <ConfirmDialog
      opened
      title={t("save")}
      confirmLabel={old ? t("replace") : common("save")}
      disabled={!title}
      onClose={onClose}
      onConfirm={async () => {
        await save({ title, kind: kind.name, content }, old);
        notify(t("saved", { title }));
      }}
    >
      <TextInput
        data-autofocus
        label={common("name")}
        description={old ? t("replace.note") : t("copyNote")}
        value={typed}
        onChange={({ target }) => setTyped(target.value)}
      />
    </ConfirmDialog>
  );
}

export function LibraryButtons({ kind, content, onUse }: Props) {
  const t = useT();
  const [dialog, setDialog] = useState<"use" | "save">();
  const onClose = () => setDialog(undefined);
  const small = { variant: "subtle", size: "compact-sm" };
  return (
    <Group gap={4} ml={-8}>
      <Button {...small} leftSection={<Library size={14} />} onClick={() => setDialog("use")}>
        {t("use")}
      </Button>
      {fits(content, kind.content) && (
        <Button
          {...small}
          leftSection={<BookmarkPlus size={14} />}
          onClick={() => setDialog("save")}
        >
          {t("save")}
        </Button>
      )}
      {dialog === "use" && <Chooser {...{ kind, onUse, onClose }} />}
      {dialog === "save" && <SaveDialog {...{ kind, content, onClose }} />}
    </Group>
  );
}
