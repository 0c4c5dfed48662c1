// Chooses the WeCom app of the sidebar, tests it, and lists what remains to do in WeCom.
import { Button, Checkbox, Group, List, Select, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { useRpc, useWrite } from "@/api";
import { useIdentifierTypes } from "@/api/catalog";
import {
  type GetSidebarResponse,
  SidebarService,
} from "@/api/gen/tagma/access/v1/sidebar_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useChannels } from "@/features/deliveries/queries";
import { inOneLanguage } from "@/i18n/title";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { useT } from "./texts";

function Form({ saved }: { saved: GetSidebarResponse }) {
  const t = useT();
  const channels = useChannels().data?.channels.filter(({ kind }) => kind === "wecom_staff");
  const types = useIdentifierTypes().data?.types.map(({ name }) => name) ?? [];
  const [chosen, setChannel] = useState(saved.settings?.channel ?? null);
  const [identifier, setIdentifier] = useState(saved.settings?.identifier ?? "external_userid");
  const [verification, setVerification] = useState(saved.verification);
  const [linkedOnly, setLinkedOnly] = useState(saved.settings?.linkedOnly ?? true);
  const channel = (channels?.find(({ name }) => name === chosen) ?? channels?.[0])?.name;
  const save = useWrite(SidebarService.method.saveSidebar);
  const { host, origin } = location;
  const hasOtherDomain = saved.settings && save.data && save.data.trustedDomain !== host;
  const warnings = [
    ...(saved.suspended ? [t("setup.suspended")] : []),
    ...(linkedOnly ? [] : [t("setup.byName")]),
    ...(hasOtherDomain ? [t("setup.domain", { host })] : []),
  ];
  const submit = () =>
    save.mutate(
      { settings: { channel, identifier, verification, linkedOnly } },
      { onSuccess: () => notify(t("setup.saved")) },
    );
  return (
    <Stack maw={640}>
      <Section title={t("setup.app")}>
        <Stack>
          <Text c="dimmed">{t("setup.intro")}</Text>
          <Select
            label={t("setup.channel")}
            description={t("setup.channel.note")}
            data={channels?.map(({ name, title }) => ({
              value: name,
              label: inOneLanguage(title) || name,
            }))}
            value={channel ?? null}
            onChange={setChannel}
          />
          {channels?.length === 0 && <Link to={paths.channels()}>{t("setup.channel.none")}</Link>}
          <Select
            label={t("setup.identifier")}
            data={types}
            value={identifier}
            onChange={(value) => setIdentifier(value ?? identifier)}
          />
          <TextInput
            label={t("setup.verification")}
            description={t("setup.verification.note")}
            value={verification}
            onChange={({ target }) => setVerification(target.value.trim())}
          />
          <Checkbox
            label={t("setup.linkedOnly")}
            checked={linkedOnly}
            onChange={({ target }) => setLinkedOnly(target.checked)}
          />
          <Warnings of={{ warnings }} />
          <ErrorNotice error={save.error} />
          <Group>
            <Button disabled={!channel} loading={save.isPending} onClick={submit}>
              {t("setup.save")}
            </Button>
            {saved.settings && (
              <Button variant="default" onClick={() => save.mutate({})}>
                {t("setup.off")}
              </Button>
            )}
          </Group>
        </Stack>
      </Section>
      {saved.settings && (
        <Section title={t("steps")}>
          <List type="ordered" spacing="xs" size="sm">
            <List.Item>{t("steps.domain", { host })}</List.Item>
            <List.Item>{t("steps.page", { url: origin + paths.wecom() })}</List.Item>
            <List.Item>{t("steps.users")}</List.Item>
          </List>
        </Section>
      )}
    </Stack>
  );
}

export function SidebarSetup() {
  const query = useRpc(SidebarService.method.getSidebar, {});
  return <Loaded query={query}>{(saved) => <Form saved={saved} />}</Loaded>;
}
