// The channels: their rules, a test of their credentials, consent, and the sandbox inbox.
import { ActionIcon, Badge, Button, Group, Menu, Stack, Text } from "@mantine/core";
import { Ellipsis, Plug, Plus } from "lucide-react";
import { useState } from "react";
import { write } from "@/api";
import { deleteDocument } from "@/api/documents";
import { type Channel, ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { useSession } from "@/api/session";
import { setFragment, useFragment } from "@/app/navigation";
import { Simulated } from "@/features/deliveries/Badges";
import { Inbox } from "@/features/deliveries/Inbox";
import { useChannel, useChannels, useKinds } from "@/features/deliveries/queries";
import { useWords } from "@/features/deliveries/words";
import { SecretsPanel } from "@/features/delivery-form/SecretsPanel";
import { STORED } from "@/features/delivery-form/secrets";
import { useT as useFormT } from "@/features/delivery-form/texts";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { notifyError } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { zoneOffset } from "@/ui/zoneLabel";
import { useAddressLabels } from "./AddressFields";
import { ChannelPanel } from "./ChannelPanel";
import { ChannelTabs } from "./ChannelTabs";
import { FailedTestNotice } from "./ConnectionProblem";
import { ConsentPanel } from "./Consent";
import { type ChannelDocument, isThirdParty } from "./document";
import { useT } from "./texts";

/** The tests of this visit. The server stores the failures. */
function useTests() {
  const [states, setStates] = useState(new Map<string, "running" | "passed" | undefined>());
  const set = (name: string, state?: "running" | "passed") =>
    setStates((all) => new Map(all).set(name, state));
  async function run(name: string) {
    set(name, "running");
    const result = await write(ChannelService.method.testChannel, { name }).catch(notifyError);
    set(name, result && !result.problem ? "passed" : undefined);
  }
  return { states, set, run };
}

/** The secret settings that a channel's document declares as `stored`. */
function useStoredSettings({ name, json }: Channel) {
  const [words, { kind }] = [useWords(), useChannel(name)];
  const { settings = {} }: ChannelDocument = JSON.parse(json);
  return (kind?.settings ?? [])
    .filter((field) => field.secret && settings[field.name] === STORED)
    .map((field) => ({ name: field.name, label: words.name("field", field.name) }));
}

function Rules({ channel }: { channel: Channel }) {
  const [t, f, words] = [useT(), useFormat(), useWords()];
  const document: ChannelDocument = JSON.parse(channel.json);
  const { require_opt_in, quiet_hours, caps = [], rate = [] } = document;
  const rules = [
    require_opt_in && t("optIn"),
    isThirdParty(document) && t("thirdParty"),
    quiet_hours &&
      t("quiet.words", { ...quiet_hours, zone: zoneOffset(quiet_hours.timezone ?? f.zone) }),
    ...caps.map(({ messages, per }) => t("caps.words", { count: messages, span: words.span(per) })),
    ...rate.map(({ people, per }) =>
      t("rate.words", { amount: f.number(people), span: words.span(per) }),
    ),
  ];
  return rules.filter(Boolean).join(" · ") || "—";
}

interface ActionProps {
  channel: Channel;
  tests: ReturnType<typeof useTests>;
  onEdit(): void;
}

function Actions({ channel, tests, onEdit }: ActionProps) {
  const [t, common, { can, scope }] = [useT(), useCommon(), useSession()];
  const { name, simulated, origin, json, revision, failedTest } = channel;
  const [form, stored] = [useFormT(), useStoredSettings(channel)];
  const [entering, setEntering] = useState(false);
  const [deleting, setDeleting] = useState(false);
  const title = inOneLanguage(channel.title) || name;
  const small = { variant: "subtle", size: "compact-sm" };
  const state = tests.states.get(name);
  return (
    <Group gap={4} justify="flex-end" wrap="nowrap">
      <span role="status">
        {failedTest && <Badge color="red">{t("test.failed")}</Badge>}
        {!failedTest && state === "passed" && <Badge color="green">{t("test.passed")}</Badge>}
      </span>
      {simulated && can("lookup") && (
        <Button {...small} onClick={() => setFragment({ inbox: name })}>
          {t("inbox")}
        </Button>
      )}
      {!scope && (
        <Button {...small} onClick={() => setFragment({ consent: name })}>
          {t("consent")}
        </Button>
      )}
      {can("manage_channels") && (
        <>
          <Button {...small} loading={state === "running"} onClick={() => tests.run(name)}>
            {t("test")}
          </Button>
          <Menu>
            <Menu.Target>
              <ActionIcon aria-label={t("actions", { title })}>
                <Ellipsis size={16} />
              </ActionIcon>
            </Menu.Target>
            <Menu.Dropdown>
              {origin === "repository" && <Menu.Label>{t("repository")}</Menu.Label>}
              {origin === "repository" && stored.length > 0 && (
                <Menu.Item onClick={() => setEntering(true)}>{form("secrets.enter")}</Menu.Item>
              )}
              <Menu.Item disabled={origin === "repository"} onClick={onEdit}>
                {common("edit")}
              </Menu.Item>
              <Menu.Item
                disabled={origin === "repository"}
                color="red"
                onClick={() => setDeleting(true)}
              >
                {common("delete")}
              </Menu.Item>
            </Menu.Dropdown>
          </Menu>
        </>
      )}
      {entering && (
        <SecretsPanel
          title={title}
          fields={stored}
          onClose={() => setEntering(false)}
          onSave={async (secrets) => {
            await write(ChannelService.method.saveChannel, { json, revision, secrets });
            void tests.run(name);
          }}
        />
      )}
      {deleting && (
        <ConfirmDialog
          opened
          danger
          title={t("delete.title", { title })}
          confirmLabel={common("delete")}
          onClose={() => setDeleting(false)}
          onConfirm={() => deleteDocument("channel", channel)}
        >
          {t("delete.note")}
        </ConfirmDialog>
      )}
    </Group>
  );
}

export default function Screen() {
  const [t, common, words, { can }] = [useT(), useCommon(), useWords(), useSession()];
  const [query, kinds, tests] = [useChannels(), useKinds().data?.kinds, useTests()];
  // The form keeps the revision that it was opened with, so that a concurrent change is a conflict.
  const [editing, setEditing] = useState<{ channel?: Channel }>();
  const [consentName, setConsentName] = useFragment("consent");
  const addresses = useAddressLabels();
  const all = query.data?.channels ?? [];
  const consenting = all.find(({ name }) => name === consentName);
  const columns: Column<Channel>[] = [
    {
      key: "name",
      header: common("name"),
      cell: ({ name, title, simulated }) => (
        <Group gap="xs" wrap="nowrap">
          {inOneLanguage(title) || name}
          <Simulated if={simulated} />
        </Group>
      ),
    },
    { key: "kind", header: t("kind"), cell: ({ kind }) => words.name("kind", kind) },
    {
      key: "address",
      header: t("address"),
      cell: ({ json }) => {
        const { address = "—" }: ChannelDocument = JSON.parse(json);
        return <Text c="dimmed">{addresses.get(address) ?? address}</Text>;
      },
    },
    { key: "rules", header: t("rules"), cell: (channel) => <Rules channel={channel} /> },
    {
      key: "actions",
      header: null,
      cell: (channel) => <Actions {...{ channel, tests }} onEdit={() => setEditing({ channel })} />,
    },
  ];
  const create = can("manage_channels") && (
    <Button leftSection={<Plus size={16} />} onClick={() => setEditing({})}>
      {t("new")}
    </Button>
  );
  const empty = (
    <Empty
      icon={Plug}
      title={t("empty")}
      description={t(create ? "empty.note" : "empty.askAdmin")}
    />
  );
  return (
    <Page
      title={t("title")}
      readPoint={false}
      actions={create}
      tabs={<ChannelTabs value="channels" />}
    >
      <Stack>
        {all.map((channel) => (
          <FailedTestNotice key={channel.name} channel={channel} />
        ))}
        <Section flush>
          <Loaded query={query}>
            {({ channels }) => (
              <DataTable
                label={t("title")}
                rows={channels}
                columns={columns}
                rowKey={({ name }) => name}
                empty={empty}
              />
            )}
          </Loaded>
        </Section>
      </Stack>
      {editing && kinds && (
        <ChannelPanel
          channel={editing.channel}
          kinds={kinds}
          onClose={() => setEditing(undefined)}
          onTested={({ name }) => {
            setEditing(undefined);
            tests.set(name, "passed");
          }}
        />
      )}
      {consenting && <ConsentPanel channel={consenting} onClose={() => setConsentName("")} />}
      <Inbox />
    </Page>
  );
}
