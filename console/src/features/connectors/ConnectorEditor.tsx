// Creates or changes a connector.

import {
  Alert,
  Button,
  Checkbox,
  Group,
  SegmentedControl,
  Select,
  Stack,
  TagsInput,
  Textarea,
  TextInput,
} from "@mantine/core";
import { useState } from "react";
import { useWrite } from "@/api";
import { useTables } from "@/api/catalog";
import { type Connector, ConnectorService } from "@/api/gen/tagma/ingest/v1/connector_service_pb";
import { isLoadable } from "@/features/sources/mapping";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { SidePanel } from "@/ui/SidePanel";
import { useZoneLabel } from "@/ui/zoneLabel";
import { SecretInput } from "../delivery-form/SecretInput";
import { splitSecrets } from "../delivery-form/secrets";
import { isName } from "../sources/mapping";
import { MenuWarning } from "./ContactSetup";
import {
  type ConnectorDocument,
  completed,
  defaultsOf,
  hasContacts,
  KINDS,
  kindOf,
  SETTINGS,
  type Setting,
  type SettingValue,
  secretKeys,
} from "./settings";
import { useT } from "./texts";

interface InputProps {
  setting: Setting;
  value: SettingValue;
  onChange(value: SettingValue): void;
}

function SettingInput({ setting, value, onChange }: InputProps) {
  const [t, { key, type, example: placeholder, required }] = [useT(), setting];
  const [shared, text] = [{ label: t(`key.${key}`), placeholder, required }, String(value ?? "")];
  if (type === "secret") return <SecretInput {...shared} value={text} onChange={onChange} />;
  if (type === "flag")
    return (
      <Checkbox
        label={shared.label}
        checked={value === true}
        onChange={({ target }) => onChange(target.checked)}
      />
    );
  if (type === "list")
    return <TagsInput {...shared} value={Array.isArray(value) ? value : []} onChange={onChange} />;
  if (type === "lines")
    return (
      <Textarea
        {...shared}
        rows={3}
        value={text}
        onChange={({ target }) => onChange(target.value)}
      />
    );
  if (Array.isArray(type))
    return (
      <Select
        {...shared}
        allowDeselect
        data={type}
        value={text || null}
        onChange={(chosen) => onChange(chosen ?? undefined)}
      />
    );
  return (
    <TextInput
      {...shared}
      autoComplete="off"
      value={text}
      onChange={({ target }) => onChange(target.value)}
    />
  );
}

interface Props {
  saved?: Connector;
  onClose(): void;
  onSaved(name: string): void;
}

export function ConnectorEditor({ saved, onClose, onSaved }: Props) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const save = useWrite(ConnectorService.method.saveConnector);
  const test = useWrite(ConnectorService.method.testConnector);
  const tables = useTables().data?.tables.filter(isLoadable);
  const [kind, setKind] = useState(kindOf(saved?.kind));
  const [draft, setDraft] = useState<ConnectorDocument>(() =>
    saved ? JSON.parse(saved.json) : { connector: "", ...defaultsOf(kind) },
  );
  const zone = useZoneLabel(draft.timezone);
  const document = isName(draft.connector) && completed(draft, kind);
  const input = (setting: Setting) => (
    <SettingInput
      key={`${kind} ${setting.key}`}
      setting={setting}
      value={draft[kind]?.[setting.key]}
      onChange={(value) => setDraft({ ...draft, [kind]: { ...draft[kind], [setting.key]: value } })}
    />
  );
  const { settings, secrets } = splitSecrets(
    (document ? document[kind] : undefined) ?? {},
    secretKeys(kind),
  );
  const request = { json: JSON.stringify({ ...(document || {}), [kind]: settings }), secrets };
  const isTested = JSON.stringify(test.variables) === JSON.stringify(request);
  function submit() {
    save.mutate(
      { ...request, revision: saved?.revision },
      { onSuccess: () => onSaved(draft.connector.toLowerCase()) },
    );
  }
  function choose(name: string) {
    const next = kindOf(name);
    if (hasContacts(kind) || hasContacts(next)) setDraft({ ...draft, ...defaultsOf(next) });
    setKind(next);
  }
  const footer = (
    <Stack gap="xs" flex={1}>
      <ErrorNotice error={save.error} />
      {isTested && <ErrorNotice error={test.error} />}
      {isTested && test.isSuccess && <Alert color="green">{t("test.passed")}</Alert>}
      <Group gap="xs" justify="flex-end">
        {hasContacts(kind) && (
          <Button
            variant="default"
            disabled={!document}
            loading={test.isPending}
            onClick={() => test.mutate(request)}
          >
            {t("test")}
          </Button>
        )}
        <Button disabled={!document} loading={save.isPending} onClick={submit}>
          {common("save")}
        </Button>
      </Group>
    </Stack>
  );
  return (
    <SidePanel opened onClose={onClose} title={saved?.name ?? t("new")} footer={footer}>
      <Stack gap="sm">
        {!saved && (
          <>
            <SegmentedControl
              aria-label={t("kind")}
              value={kind}
              onChange={choose}
              data={KINDS.map((value) => ({ value, label: t(`kind.${value}`) }))}
            />
            <TextInput
              required
              label={common("name")}
              error={draft.connector !== "" && !isName(draft.connector) && t("nameRule")}
              value={draft.connector}
              onChange={({ target }) => setDraft({ ...draft, connector: target.value })}
            />
          </>
        )}
        {hasContacts(kind) ? (
          <TextInput
            required
            label={t("table")}
            description={t("table.created")}
            value={draft.table}
            onChange={({ target }) => setDraft({ ...draft, table: target.value })}
          />
        ) : (
          <Select
            required
            searchable
            label={t("table")}
            data={tables?.map((one) => ({ value: one.name, label: f.name(one) }))}
            value={draft.table || null}
            onChange={(table) => setDraft({ ...draft, table: table ?? "" })}
          />
        )}
        {kind === "official_account" && <MenuWarning />}
        {SETTINGS[kind].main.map(input)}
        {kind !== "kafka" && (
          <TextInput
            required
            label={t("schedule")}
            description={t("scheduleHint", { zone })}
            value={draft.schedule ?? ""}
            onChange={({ target }) => setDraft({ ...draft, schedule: target.value })}
          />
        )}
        <details>
          <summary>{t("advanced")}</summary>
          <Stack gap="sm" mt="sm">
            {SETTINGS[kind].more.map(input)}
          </Stack>
        </details>
      </Stack>
    </SidePanel>
  );
}
