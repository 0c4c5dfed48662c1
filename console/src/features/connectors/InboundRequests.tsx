// For a source that sends requests: its URL, its last requests, and a mapping from one of them.
import { Button, Stack, Text, Textarea } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { call, write } from "@/api";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { type Connector, ConnectorService } from "@/api/gen/tagma/ingest/v1/connector_service_pb";
import { useSession } from "@/api/session";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { CodeBlock } from "@/ui/CodeBlock";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { callbackUrl } from "./settings";
import { useT } from "./texts";

const OUTCOMES = ["stored", "ignored", "failed", "unverified"] as const;

/** Each reading is audited as a disclosure, so the list loads only on request. */
function RecentRequests({ name, onPick }: { name: string; onPick?(body: string): void }) {
  const t = useT();
  const f = useFormat();
  const messageText = useMessageText();
  const list = useMutation({
    mutationFn: () => call(ConnectorService.method.listConnectorRequests, { name }),
  });
  return (
    <>
      <Button variant="default" mr="auto" loading={list.isPending} onClick={() => list.mutate()}>
        {t(list.isIdle ? "inbound.show" : "inbound.refresh")}
      </Button>
      <ErrorNotice error={list.error} />
      {list.data?.requests.length === 0 && <Text c="dimmed">{t("inbound.none")}</Text>}
      {list.data?.requests.map(({ timeUnixUs, outcome, error, errorDetail, body }) => (
        <details key={String(timeUnixUs)}>
          <summary>
            {f.time(timeUnixUs)}{" "}
            {t(`inbound.${OUTCOMES.find((one) => one === outcome) ?? "failed"}`)}
          </summary>
          {error && <Text size="sm">{messageText(error, errorDetail)}</Text>}
          {body && onPick && (
            <Button variant="default" my="xs" onClick={() => onPick(body)}>
              {t("inbound.use")}
            </Button>
          )}
          {body && <CodeBlock>{body}</CodeBlock>}
        </details>
      ))}
    </>
  );
}

export function InboundRequests({ connector }: { connector: Connector }) {
  const t = useT();
  const { can } = useSession();
  const { name, revision } = connector;
  const [sample, setSample] = useState("");
  const [tables, setTables] = useState("");
  const propose = useMutation({
    mutationFn: (body: string) =>
      call(ConnectorService.method.proposeConnectorMapping, { name, sample: body }),
    onSuccess: ({ tablesYaml }) => setTables(tablesYaml),
  });
  const accept = useMutation({
    async mutationFn(json: string) {
      const files = [{ name: `${name}.yaml`, text: tables }];
      if (tables) await write(CatalogService.method.apply, { files, keepIdentifierTypes: true });
      await write(ConnectorService.method.saveConnector, { json, revision });
    },
    onSuccess: () => propose.reset(),
  });
  const proposal = propose.data;
  const canEdit = can("manage_connectors") && !connector.fromRepository;
  return (
    <Stack gap="xs">
      <Text>{t("inbound.url")}</Text>
      <CodeBlock>{callbackUrl(name)}</CodeBlock>
      {can("manage_connectors") && can("reveal") && (
        <RecentRequests name={name} onPick={canEdit ? propose.mutate : undefined} />
      )}
      {canEdit && (
        <>
          <Textarea
            label={t("inbound.sample")}
            value={sample}
            onChange={({ target }) => setSample(target.value)}
          />
          <Button
            variant="default"
            mr="auto"
            loading={propose.isPending}
            onClick={() => propose.mutate(sample)}
          >
            {t("inbound.propose")}
          </Button>
        </>
      )}
      <ErrorNotice error={propose.error ?? accept.error} />
      {proposal?.tablesYaml && (
        <Textarea
          label={t("inbound.tables")}
          rows={14}
          value={tables}
          onChange={({ target }) => setTables(target.value)}
        />
      )}
      {proposal && (
        <>
          <CodeBlock>{JSON.stringify(JSON.parse(proposal.json), null, 2)}</CodeBlock>
          <Button mr="auto" loading={accept.isPending} onClick={() => accept.mutate(proposal.json)}>
            {t("inbound.accept")}
          </Button>
        </>
      )}
    </Stack>
  );
}
