// What follows the saving of a WeCom or Official Account connector.
import { Alert, Button, Stack, Text } from "@mantine/core";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import type { CampaignSpec } from "@/features/campaigns/spec";
import { CodeBlock } from "@/ui/CodeBlock";
import { type ConnectorDocument, callbackUrl, settingsOf } from "./settings";
import { useT } from "./texts";

export function MenuWarning() {
  const t = useT();
  return (
    <Alert color="yellow" title={t("menus")}>
      {t("menus.note")}
    </Alert>
  );
}

export function ContactSetup({ kind, document }: { kind: string; document: ConnectorDocument }) {
  const t = useT();
  const name = document.connector.toLowerCase();
  const welcome: CampaignSpec = {
    campaign: `${name}_welcome`,
    title: t("welcome.title"),
    start: { event: { table: `${document.table.toLowerCase()}_added` } },
    steps: [{ send: { channel: "", content: { text: t("welcome.text") } } }],
  };
  const editor = withFragment(paths.campaignEditor(), { draft: JSON.stringify(welcome) });
  return (
    <Stack gap="xs">
      {settingsOf(document, kind).callback_token ? (
        <>
          {kind === "official_account" && <MenuWarning />}
          <Text>{t("callback")}</Text>
          <CodeBlock>{callbackUrl(name)}</CodeBlock>
          {kind === "wecom" && <Text c="dimmed">{t("callback.wecom")}</Text>}
        </>
      ) : (
        <Text c="dimmed">{t("callback.none")}</Text>
      )}
      <Button variant="default" mr="auto" component={Link} to={editor}>
        {t("welcome")}
      </Button>
    </Stack>
  );
}
