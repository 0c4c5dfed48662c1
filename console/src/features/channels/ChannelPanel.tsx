// The form of a new or existing channel. It stays open until the channel passes its test.

import { Code, Divider, Select, SimpleGrid, Stack, Text, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { write } from "@/api";
import { useIdentifierTypes, useTables } from "@/api/catalog";
import {
  type Channel,
  type ChannelKind,
  ChannelService,
} from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { MenuWarning } from "@/features/connectors/ContactSetup";
import { useChannels } from "@/features/deliveries/queries";
import { useWords } from "@/features/deliveries/words";
import { Fields } from "@/features/delivery-form/Fields";
import { splitSecrets } from "@/features/delivery-form/secrets";
import { FormPanel } from "@/features/settings/FormPanel";
import { isName, nameFromTitle } from "@/features/tag-builder/names";
import { AlertFields } from "@/features/tag-health/AlertFields";
import { useCommon } from "@/i18n";
import { inOneLanguage } from "@/i18n/title";
import { AddressFields } from "./AddressFields";
import { ConnectionProblem } from "./ConnectionProblem";
import { defaultAddress, freeNumber } from "./defaults";
import { type ChannelDocument, isComplete, isWebhook } from "./document";
import { BatchInput, RuleFields } from "./RuleFields";
import { useT } from "./texts";
import { WebhookFields } from "./WebhookFields";

/** The settings that most channels leave as they are. */
const RARE = /^(endpoint|token_url|timeout_ms|concurrency|idempotent|ehlo_name|partitioner|raw)$/;

const RARE_IN_REQUEST = /^(token|sign.*|re(try|jection)_codes|test_url|remove_(method|body))$/;
const PLACEHOLDERS: Record<string, string[] | undefined> = {
  http: ["address", "text", "data.NAME", "id", "timestamp", "secret", "signature"],
  http_sync: ["address", "oneid", "tags", "tags.NAME", "timestamp", "secret", "signature"],
};

/** Only an SMS vendor always needs a signature. */
const isRare = ({ name: kind }: ChannelKind, name: string) =>
  RARE.test(name) ||
  name === "sms" ||
  (name === "sign_name" && !kind.endsWith("_sms")) ||
  (kind in PLACEHOLDERS && RARE_IN_REQUEST.test(name));

const reveal = (element: HTMLElement | null) => element?.scrollIntoView({ block: "nearest" });

interface Props {
  /** Absent for a new channel. */
  channel?: Channel;
  kinds: readonly ChannelKind[];
  onTested(channel: Channel): void;
  onClose(): void;
}

/** What was typed, with the defaults of a new channel for what was not. */
function useCompleted(typed: ChannelDocument, kind: ChannelKind | undefined): ChannelDocument {
  const [words, tables, types] = [useWords(), useTables().data, useIdentifierTypes().data];
  const taken = useChannels().data?.channels.map(({ name }) => name) ?? [];
  const stem = nameFromTitle(typed.title ?? "") || typed.kind;
  const number = freeNumber(stem, taken);
  return {
    address: kind && defaultAddress(kind, tables?.tables ?? [], types?.types ?? []),
    ...typed,
    channel: typed.channel || [stem, number].filter(Boolean).join("_"),
    title: typed.title || [words.name("kind", typed.kind), number].filter(Boolean).join(" "),
  };
}

export function ChannelPanel({ channel, kinds, onTested, onClose }: Props) {
  const [t, common, words] = [useT(), useCommon(), useWords()];
  const [saved, setSaved] = useState(channel);
  const [typed, setTyped] = useState<ChannelDocument>(
    channel ? JSON.parse(channel.json) : { channel: "", kind: "webhook" },
  );
  const [checked, setChecked] = useState(false);
  const kind = kinds.find(({ name }) => name === typed.kind);
  const completed = useCompleted(typed, kind);
  const document = saved ? typed : completed;
  const set = (part: Partial<ChannelDocument>) => setTyped({ ...typed, ...part });
  const complete = kind && isComplete(document, kind);
  const save = useMutation({
    async mutationFn({ settings: fields }: ChannelKind) {
      const names = fields.filter(({ secret }) => secret).map(({ name }) => name);
      const { settings, secrets } = splitSecrets(document.settings ?? {}, names);
      const json = JSON.stringify({ ...document, settings });
      const request = { json, secrets, revision: saved?.revision };
      const stored = (await write(ChannelService.method.saveChannel, request)).channel;
      // The typed secrets stay in the form, because a corrected URL needs them again.
      setTyped(document);
      setSaved(stored);
      const test = await write(ChannelService.method.testChannel, { name: document.channel });
      if (stored && !test.problem) onTested(stored);
      return test;
    },
  });
  function submit() {
    setChecked(true);
    if (complete) save.mutate(kind);
  }
  const settings = {
    value: document.settings ?? {},
    onChange: (next: ChannelDocument["settings"]) => set({ settings: next }),
    checked,
  };
  return (
    <FormPanel
      title={channel ? inOneLanguage(channel.title) || channel.name : t("new")}
      submitLabel={t("saveAndTest")}
      closeLabel={save.data && common("close")}
      pending={save.isPending}
      error={checked && !complete ? t("incomplete") : save.error}
      onSubmit={submit}
      onClose={onClose}
    >
      {save.data?.problem && (
        <div ref={reveal}>
          <ConnectionProblem
            title={t("test.savedButFailed")}
            problem={save.data.problem}
            detail={save.data.problemDetail}
          />
        </div>
      )}
      <SimpleGrid cols={2}>
        <Select
          label={t("kind")}
          withAsterisk
          searchable
          allowDeselect={false}
          readOnly={Boolean(saved)}
          maxDropdownHeight={400}
          data={(["send", "sync"] as const).map((mode) => ({
            group: t(`mode.${mode}`),
            items: kinds
              .filter((each) => each.mode === mode)
              .map(({ name }) => ({ value: name, label: words.name("kind", name) })),
          }))}
          value={document.kind}
          onChange={(chosen) =>
            setTyped({ channel: typed.channel, title: typed.title, kind: chosen ?? typed.kind })
          }
        />
        <TextInput
          label={common("name")}
          placeholder={document.title}
          value={typed.title ?? ""}
          onChange={({ target }) => set({ title: target.value })}
        />
      </SimpleGrid>
      {kind && (
        <>
          {kind.name in PLACEHOLDERS && (
            <Text size="xs" c="dimmed">
              {t("request.note")}
              <br />
              {PLACEHOLDERS[kind.name]?.map((name) => (
                <Code key={name} mr={4} mt={2} display="inline-block">{`{{ ${name} }}`}</Code>
              ))}
            </Text>
          )}
          {kind.name.endsWith("_robot") && (
            <Text size="xs" c="dimmed">
              {t("robot.note")}
            </Text>
          )}
          {isWebhook(kind) ? (
            <WebhookFields {...settings} />
          ) : (
            <Fields
              {...settings}
              fields={kind.settings.filter(({ name }) => !isRare(kind, name))}
            />
          )}
          {kind.name.startsWith("wechat_") && kind.mode === "send" && <MenuWarning />}
          <AddressFields {...{ document, set, kind, checked }} />
          <Divider label={t("rules")} labelPosition="left" />
          <RuleFields
            document={document}
            set={set}
            sends={kind.mode === "send"}
            isGeneric={
              kind.medium === "all" && kind.addressType === "any" && !document.settings?.sms
            }
          />
          <details>
            <summary>{t("more")}</summary>
            <Stack mt="sm">
              <TextInput
                label={t("id")}
                disabled={Boolean(saved)}
                placeholder={document.channel}
                error={!isName(document.channel) && t("id.rule")}
                value={typed.channel}
                onChange={({ target }) => set({ channel: target.value.trim().toLowerCase() })}
              />
              <Fields
                {...settings}
                fields={kind.settings.filter(({ name }) => isRare(kind, name))}
              />
              <BatchInput document={document} set={set} />
              <AlertFields document={document} set={set} />
            </Stack>
          </details>
        </>
      )}
    </FormPanel>
  );
}
