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
import {
  type Connector,
  type ConnectorKind,
  ConnectorService,
  type ConnectorSetting,
} from "@/api/gen/tagma/ingest/v1/connector_service_pb";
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
  type SettingValue,
  secretKeys,
  settingsOf,
  useLabel,
} from "./settings";
import { useT } from "./texts";

interface InputProps {
  setting: ConnectorSetting;
  value: SettingValue;
  onChange(value: SettingValue): void;
}

/** One `KEY: VALUE` a line. */
function MapInput({ setting, value, onChange }: InputProps) {
  const label = useLabel();
  const [text, setText] = useState(() =>
    Object.entries(value ?? {})
      .map(([key, own]) => `${key}: ${own}`)
      .join("\n"),
  );
  function change(typed: string) {
    const lines = typed.split("\n").filter((line) => line.trim() !== "");
    const pairs = lines.map((line) => {
      const [key = "", ...rest] = line.split(":");
      return [key.trim(), rest.join(":").trim()];
    });
    setText(typed);
    onChange(Object.fromEntries(pairs));
  }
  return (
    <Textarea
      label={label("key", setting.name)}
      placeholder={setting.example}
      rows={6}
      value={text}
      onChange={({ target }) => change(target.value)}
    />
  );
}

/** Unless they are set, these flags follow from the table when the connector first runs. */
const CHOSEN_BY_SERVER = ["null_clears", "tombstones_delete"];

function SettingInput({ setting, value, onChange }: InputProps) {
  const label = useLabel();
  const { name, type, example, required } = setting;
  if (type === "map") return <MapInput setting={setting} value={value} onChange={onChange} />;
  const shared = { label: label("key", name), placeholder: example || undefined, required };
  const text = String(value ?? "");
  if (type === "secret") return <SecretInput {...shared} value={text} onChange={onChange} />;
  if (type === "flag")
    return (
      <Checkbox
        label={shared.label}
        checked={value === true}
        indeterminate={value === undefined && CHOSEN_BY_SERVER.includes(name)}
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
  if (type === "choice")
    return (
      <Select
        {...shared}
        allowDeselect
        data={setting.choices}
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
  kinds: ConnectorKind[];
  /** That of `saved`, or the one that a new connector starts with. */
  initialKind: ConnectorKind;
  saved?: Connector;
  onClose(): void;
  onSaved(name: string): void;
}

export function ConnectorEditor({ kinds, initialKind, saved, onClose, onSaved }: Props) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const save = useWrite(ConnectorService.method.saveConnector);
  const test = useWrite(ConnectorService.method.testConnector);
  const tables = useTables().data?.tables.filter(isLoadable);
  const label = useLabel();
  const [kind, setKind] = useState(initialKind);
  const [draft, setDraft] = useState<ConnectorDocument>(() =>
    saved ? JSON.parse(saved.json) : { connector: "", ...defaultsOf(kind) },
  );
  const zone = useZoneLabel(draft.timezone);
  const document = isName(draft.connector) && completed(draft, kind);
  const values = settingsOf(draft, kind.name);
  const input = (setting: ConnectorSetting) => (
    <SettingInput
      key={`${kind.name} ${setting.name}`}
      setting={setting}
      value={values[setting.name]}
      onChange={(value) =>
        setDraft({ ...draft, [kind.name]: { ...values, [setting.name]: value } })
      }
    />
  );
  const { settings, secrets } = splitSecrets(
    document ? settingsOf(document, kind.name) : {},
    secretKeys(kind),
  );
  const request = { json: JSON.stringify({ ...(document || {}), [kind.name]: settings }), secrets };
  const isTested = JSON.stringify(test.variables) === JSON.stringify(request);
  function submit() {
    save.mutate(
      { ...request, revision: saved?.revision },
      { onSuccess: () => onSaved(draft.connector.toLowerCase()) },
    );
  }
  function choose(name: string) {
    const next = kinds.find((one) => one.name === name) ?? kind;
    const keepsTable = !hasContacts(kind) && !hasContacts(next);
    setDraft({ ...draft, ...defaultsOf(next), ...(keepsTable && { table: draft.table }) });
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
              value={kind.name}
              onChange={choose}
              data={kinds.map(({ name }) => ({ value: name, label: label("kind", name) }))}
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
        {hasContacts(kind) || kind.trigger === "requests" ? (
          <TextInput
            required
            label={t("table")}
            description={t(hasContacts(kind) ? "table.created" : "table.proposed")}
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
        {kind.name === "official_account" && <MenuWarning />}
        {kind.settings.filter((one) => !one.advanced).map(input)}
        {kind.trigger === "schedule" && (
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
            {kind.settings.filter((one) => one.advanced).map(input)}
          </Stack>
        </details>
      </Stack>
    </SidePanel>
  );
}
