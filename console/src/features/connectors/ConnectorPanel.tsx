// One connector: its state, position and last error, and what can be done with it.

import { Alert, Badge, Button, Group, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useWrite, write } from "@/api";
import { deleteDocument } from "@/api/documents";
import {
  type Connector,
  type ConnectorKind,
  ConnectorService,
} from "@/api/gen/tagma/ingest/v1/connector_service_pb";
import { useSession } from "@/api/session";
import { useCommon } from "@/i18n";
import { useWarningTexts } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { CodeBlock } from "@/ui/CodeBlock";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Facts } from "@/ui/Facts";
import { SidePanel } from "@/ui/SidePanel";
import { zoneOffset } from "@/ui/zoneLabel";
import { ConnectionProblem } from "../channels/ConnectionProblem";
import { SecretsPanel } from "../delivery-form/SecretsPanel";
import { STORED } from "../delivery-form/secrets";
import { useT as useFormT } from "../delivery-form/texts";
import { TableLink } from "../sources/TableLink";
import { ContactSetup } from "./ContactSetup";
import { InboundRequests } from "./InboundRequests";
import { type ConnectorDocument, hasContacts, secretKeys, settingsOf, useLabel } from "./settings";
import { useT } from "./texts";

const STATES = [
  ["running", "green"],
  ["waiting", "green"],
  ["retrying", "yellow"],
  ["failed", "red"],
  ["paused", "gray"],
] as const;

export const isFailing = ({ state }: Connector) => state === "retrying" || state === "failed";

export function StateBadge({ state }: { state: string }) {
  const [t, known] = [useT(), STATES.find(([name]) => name === state)];
  return known ? <Badge color={known[1]}>{t(`state.${known[0]}`)}</Badge> : state;
}

interface Props {
  connector: Connector;
  kind: ConnectorKind;
  onEdit(): void;
  onClose(): void;
}

export function ConnectorPanel({ connector, kind, onEdit, onClose }: Props) {
  const [t, common, f, { can }] = [useT(), useCommon(), useFormat(), useSession()];
  const control = useWrite(ConnectorService.method.controlConnector);
  const [deleting, setDeleting] = useState(false);
  const [form, [entering, setEntering]] = [useFormT(), useState(false)];
  const { name, state, lastError, json, revision } = connector;
  const warnings = useWarningTexts()(connector);
  const time = (unixUs?: bigint) => f.time(unixUs) + (unixUs ? ` ${zoneOffset(f.zone)}` : "");
  const label = useLabel();
  const document = JSON.parse(json) as ConnectorDocument;
  const stored = secretKeys(kind).filter((key) => settingsOf(document, kind.name)[key] === STORED);
  if (entering) {
    return (
      <SecretsPanel
        title={name}
        fields={stored.map((key) => ({ name: key, label: label("key", key) }))}
        onClose={() => setEntering(false)}
        onSave={(secrets) =>
          write(ConnectorService.method.saveConnector, { json, revision, secrets })
        }
      />
    );
  }
  const actions = state === "paused" ? (["resume"] as const) : (["pause", "run"] as const);
  const footer = (
    <Group gap="xs">
      {can("manage_connectors") && !connector.fromRepository && (
        <>
          <Button variant="default" onClick={() => setDeleting(true)}>
            {common("delete")}
          </Button>
          <Button variant="default" onClick={onEdit}>
            {common("edit")}
          </Button>
        </>
      )}
      {can("manage_connectors") && connector.fromRepository && stored.length > 0 && (
        <Button variant="default" onClick={() => setEntering(true)}>
          {form("secrets.enter")}
        </Button>
      )}
      {connector.kind === "database" && state !== "paused" && (
        <Button
          variant="default"
          disabled={control.isPending || state === "running"}
          onClick={() => control.mutate({ name, action: "compare" })}
        >
          {t("action.compare")}
        </Button>
      )}
      {actions.map((action) => (
        <Button
          key={action}
          variant={action === "pause" ? "default" : "filled"}
          disabled={control.isPending || (action === "run" && state === "running")}
          onClick={() => control.mutate({ name, action })}
        >
          {t(`action.${action}`)}
        </Button>
      ))}
    </Group>
  );
  return (
    <SidePanel opened onClose={onClose} title={name} footer={footer}>
      <Stack>
        <ErrorNotice error={control.error} />
        {lastError && (
          <ConnectionProblem
            color={isFailing(connector) ? "red" : "gray"}
            title={t("lastError", { time: time(connector.lastErrorUnixUs) })}
            problem={lastError}
            detail={connector.lastErrorDetail}
          />
        )}
        {warnings.length > 0 && (
          <Alert color="yellow" title={t("warnings")}>
            <Stack gap="xs">
              {warnings.map((warning) => (
                <Text key={warning} size="sm">
                  {warning}
                </Text>
              ))}
              {hasContacts(kind) && connector.heldDeletions > 0n && (
                <Button
                  variant="default"
                  mr="auto"
                  disabled={control.isPending || state !== "waiting"}
                  onClick={() => control.mutate({ name, action: "run", allowDeletions: true })}
                >
                  {t("action.delete")}
                </Button>
              )}
            </Stack>
          </Alert>
        )}
        <Facts
          items={[
            { label: t("state"), value: <StateBadge state={state} /> },
            { label: t("source"), value: connector.source },
            { label: t("table"), value: <TableLink name={connector.table} /> },
            { label: t("rows"), value: f.number(connector.rows) },
            { label: t("rejected"), value: f.number(connector.rejected) },
            connector.suppressed > 0n && {
              label: t("suppressed"),
              value: f.number(connector.suppressed),
            },
            connector.refusedRequests > 0n && {
              label: t("refusedRequests"),
              value: f.number(connector.refusedRequests),
            },
            { label: t("position"), value: connector.position },
            { label: t("lag"), value: f.duration(connector.lagMs) },
            { label: t("backlog"), value: f.number(connector.backlog) },
            { label: t("nextRun"), value: time(connector.nextRunUnixUs) },
            { label: t("compared"), value: time(connector.comparedUnixUs) },
          ]}
        />
        {hasContacts(kind) && <ContactSetup kind={kind.name} document={document} />}
        {kind.trigger === "requests" && <InboundRequests connector={connector} />}
        <CodeBlock>{JSON.stringify(document, null, 2)}</CodeBlock>
        {connector.fromRepository && <Text c="dimmed">{t("repository")}</Text>}
      </Stack>
      <ConfirmDialog
        danger
        opened={deleting}
        onClose={() => setDeleting(false)}
        title={t("delete", { name })}
        confirmLabel={common("delete")}
        onConfirm={() => deleteDocument("connector", connector).then(onClose)}
      >
        {t("deleteHint")}
      </ConfirmDialog>
    </SidePanel>
  );
}
