// Edits a saved message, beside its preview on a channel of its kind.
import { Button, Select, SimpleGrid, Stack, Text, TextInput, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import type { ChannelKind } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import type { SavedMessage } from "@/api/gen/tagma/delivery/v1/message_service_pb";
import { useSession } from "@/api/session";
import { ContentView } from "@/features/deliveries/MessageView";
import { useChannels } from "@/features/deliveries/queries";
import type { Content } from "@/features/deliveries/spec";
import { useWords } from "@/features/deliveries/words";
import { onChannel } from "@/features/delivery-form/edits";
import { Fields } from "@/features/delivery-form/Fields";
import { MessageKindContext } from "@/features/delivery-form/InsertButtons";
import { Preview } from "@/features/delivery-form/Preview";
import { useCommon } from "@/i18n";
import { inOneLanguage } from "@/i18n/title";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { SidePanel } from "@/ui/SidePanel";
import { fits } from "./library";
import { documentOf, titleOf, useSaveMessage } from "./queries";
import { useT } from "./texts";

function KindPreview({ kind, content }: { kind: string; content: Content }) {
  const [t, { can }] = [useT(), useSession()];
  const channels = useChannels().data?.channels.filter((each) => each.kind === kind) ?? [];
  const [chosen, setChosen] = useState<string | null>(null);
  const channel = (channels.find(({ name }) => name === chosen) ?? channels[0])?.name;
  return (
    <Stack gap="sm">
      <Title order={3} size="h5">
        {t("preview")}
      </Title>
      {channels.length > 1 && (
        <Select
          label={t("preview.channel")}
          allowDeselect={false}
          data={channels.map(({ name, title }) => ({
            value: name,
            label: inOneLanguage(title) || name,
          }))}
          value={channel}
          onChange={setChosen}
        />
      )}
      {channel && can("lookup") ? (
        <Preview spec={{ audience: "TRUE", channel, content }} />
      ) : (
        <ContentView content={content} />
      )}
      {!channel && <Text c="dimmed">{t("preview.noChannel")}</Text>}
    </Stack>
  );
}

interface Props {
  /** Absent for a new message. */
  saved?: SavedMessage;
  /** The kinds that send messages, with the default first. */
  kinds: readonly ChannelKind[];
  onClose(): void;
}

export function MessagePanel({ saved, kinds, onClose }: Props) {
  const [t, common, words, saveMessage] = [useT(), useCommon(), useWords(), useSaveMessage()];
  const [title, setTitle] = useState(saved ? titleOf(saved) : "");
  const [kindName, setKindName] = useState(saved?.kind ?? kinds[0]?.name ?? "");
  const [content, setContent] = useState(saved ? documentOf(saved).content : {});
  const [checked, setChecked] = useState(false);
  const fieldsOf = (kind: string) => kinds.find(({ name }) => name === kind)?.content ?? [];
  const isApplied = saved?.origin === "repository";
  const complete = title.trim() !== "" && fits(content, fieldsOf(kindName));
  const save = useMutation({
    mutationFn(isCopy: boolean) {
      const isSame = isCopy && saved && title.trim() === titleOf(saved);
      const own = isSame ? t("copyOf", { title: title.trim() }) : title.trim();
      return saveMessage({ title: own, kind: kindName, content }, isCopy ? undefined : saved);
    },
    onSuccess: onClose,
  });
  function submit(isCopy: boolean) {
    setChecked(true);
    if (complete) save.mutate(isCopy);
  }
  const footer = (
    <>
      <div style={{ flex: 1, minWidth: 0 }}>
        <ErrorNotice error={checked && !complete ? t("incomplete") : save.error} />
      </div>
      <Button variant="default" onClick={onClose}>
        {common("cancel")}
      </Button>
      {saved && (
        <Button variant="default" disabled={save.isPending} onClick={() => submit(true)}>
          {t("saveCopy")}
        </Button>
      )}
      {!isApplied && (
        <Button loading={save.isPending} onClick={() => submit(false)}>
          {common("save")}
        </Button>
      )}
    </>
  );
  return (
    <SidePanel
      opened
      width={920}
      title={saved ? titleOf(saved) : t("new")}
      onClose={onClose}
      footer={footer}
    >
      <SimpleGrid cols={{ base: 1, md: 2 }} spacing="xl">
        <Stack gap="sm">
          <TextInput
            data-autofocus
            withAsterisk
            label={common("name")}
            error={checked && !title.trim()}
            value={title}
            onChange={({ target }) => setTitle(target.value)}
          />
          <Select
            label={t("kind")}
            allowDeselect={false}
            data={kinds.map(({ name }) => ({ value: name, label: words.name("kind", name) }))}
            value={kindName}
            onChange={(chosen) => {
              if (!chosen) return;
              setKindName(chosen);
              setContent(onChannel({ channel: "", content }, "", fieldsOf(chosen)).content);
            }}
          />
          <MessageKindContext value={kindName}>
            <Fields
              templates
              fields={fieldsOf(kindName)}
              value={content}
              onChange={setContent}
              checked={checked}
            />
          </MessageKindContext>
          <Text size="xs" c="dimmed">
            {t(isApplied ? "repository.note" : "copyNote")}
          </Text>
        </Stack>
        <KindPreview kind={kindName} content={content} />
      </SimpleGrid>
    </SidePanel>
  );
}
