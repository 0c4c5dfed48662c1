// The channels: their rules, a test of their credentials, consent, and the sandbox inbox.
import { ActionIcon, Badge, Button, Group, Menu, Stack, Text } from "@mantine/core";
import { Ellipsis, Plug, Plus } from "lucide-react";
import { useState } from "react";
import { call, write } from "@/api";
import { type Channel, ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { useSession } from "@/api/session";
import { setFragment, useFragment } from "@/app/navigation";
import { Simulated } from "@/features/deliveries/Badges";
import { Inbox } from "@/features/deliveries/Inbox";
import { useChannels, useKinds } from "@/features/deliveries/queries";
import { useWords } from "@/features/deliveries/words";
import { useCommon } from "@/i18n";
import { useErrorText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { ChannelPanel } from "./ChannelPanel";
import { ConsentPanel } from "./Consent";
import type { ChannelDocument } from "./document";
import { useT } from "./texts";

/** The result of each tested channel: `null` while it runs, and an empty problem if it passed. */
function useTests() {
  const errorText = useErrorText();
  const [results, setResults] = useState(new Map<string, string | null>());
  const set = (name: string, problem: string | null) =>
    setResults((all) => new Map(all).set(name, problem));
  async function run(name: string) {
    set(name, null);
    set(
      name,
      await call(ChannelService.method.testChannel, { name }).then(
        ({ problem }) => problem,
        errorText,
      ),
    );
  }
  return { results, run };
}

function Rules({ channel }: { channel: Channel }) {
  const [t, f, words] = [useT(), useFormat(), useWords()];
  const {
    require_opt_in,
    quiet_hours,
    caps = [],
    rate = [],
  }: ChannelDocument = JSON.parse(channel.json);
  const rules = [
    require_opt_in && t("optIn"),
    quiet_hours && t("quiet.words", quiet_hours),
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
  const { name, simulated, origin } = channel;
  const [deleting, setDeleting] = useState(false);
  const title = channel.title || name;
  const small = { variant: "subtle", size: "compact-sm" };
  const problem = tests.results.get(name);
  return (
    <Group gap={4} justify="flex-end" wrap="nowrap">
      <span role="status">
        {typeof problem === "string" && (
          <Badge color={problem ? "red" : "green"}>
            {t(problem ? "test.failed" : "test.passed")}
          </Badge>
        )}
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
          <Button {...small} loading={problem === null} onClick={() => tests.run(name)}>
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
      {deleting && (
        <ConfirmDialog
          opened
          danger
          title={t("delete.title", { title })}
          confirmLabel={common("delete")}
          onClose={() => setDeleting(false)}
          onConfirm={() => write(ChannelService.method.deleteChannel, { name })}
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
  const all = query.data?.channels ?? [];
  const consenting = all.find(({ name }) => name === consentName);
  const columns: Column<Channel>[] = [
    {
      key: "name",
      header: common("name"),
      cell: ({ name, title, simulated }) => (
        <Group gap="xs" wrap="nowrap">
          {title || name}
          <Simulated if={simulated} />
        </Group>
      ),
    },
    { key: "kind", header: t("kind"), cell: ({ kind }) => words.name("kind", kind) },
    {
      key: "address",
      header: t("address"),
      cell: ({ json }) => <Text c="dimmed">{JSON.parse(json).address ?? "OneID"}</Text>,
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
    <Page title={t("title")} readPoint={false} actions={create}>
      <Stack>
        {all.map(({ name, title }) => {
          const problem = tests.results.get(name);
          return (
            problem && (
              <ErrorNotice
                key={name}
                error={t("test.problem", { title: title || name, problem })}
              />
            )
          );
        })}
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
          onSaved={(name) => {
            setEditing(undefined);
            void tests.run(name);
          }}
        />
      )}
      {consenting && <ConsentPanel channel={consenting} onClose={() => setConsentName("")} />}
      <Inbox />
    </Page>
  );
}
