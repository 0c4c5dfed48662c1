// A connector's document, and the texts of the kinds and settings that the server lists.
import type { ConnectorKind } from "@/api/gen/tagma/ingest/v1/connector_service_pb";
import { en } from "./en";
import { useT } from "./texts";

export type SettingValue =
  string | number | boolean | string[] | Record<string, string> | undefined;
export type Settings = Record<string, SettingValue>;

export interface ConnectorDocument {
  connector: string;
  table: string;
  schedule?: string;
  timezone?: string;
  /** The settings are under the name of the kind. */
  [kind: string]: Settings | string | undefined;
}

type Label = Extract<keyof typeof en, `${"key" | "kind"}.${string}`>;

/** The title of a kind or of a setting; its name if it has no text. */
export function useLabel() {
  const t = useT();
  return (group: "key" | "kind", name: string) => {
    const label = `${group}.${name}`;
    return label in en ? t(label as Label) : name;
  };
}

export function settingsOf(document: ConnectorDocument, kind: string): Settings {
  const settings = document[kind];
  return typeof settings === "object" ? settings : {};
}

/** These kinds create their own tables, and receive callbacks. */
export const hasContacts = (kind: ConnectorKind) => kind.createdTable !== "";

export const defaultsOf = (kind: ConnectorKind) => ({
  table: kind.createdTable,
  schedule: kind.schedule,
});

export const secretKeys = (kind: ConnectorKind) =>
  kind.settings.filter(({ type }) => type === "secret").map(({ name }) => name);

export const callbackUrl = (name: string) =>
  `${location.origin}/callbacks/connectors/${encodeURIComponent(name.toLowerCase())}`;

/** `false` is kept, because it can override a preset. */
const isSet = (value: SettingValue) =>
  value && typeof value === "object" ? Object.keys(value).length > 0 : (value ?? "") !== "";

/** The document with only the settings of `kind`; undefined while it is incomplete. */
export function completed(
  draft: ConnectorDocument,
  kind: ConnectorKind,
): ConnectorDocument | undefined {
  const { connector, table, schedule, timezone } = draft;
  const values = settingsOf(draft, kind.name);
  const isScheduled = kind.trigger === "schedule";
  const hasGap = kind.settings.some((one) => one.required && !isSet(values[one.name]));
  if (hasGap || !table || (isScheduled && !schedule)) return undefined;
  return {
    connector,
    table,
    ...(isScheduled ? { schedule, timezone } : {}),
    [kind.name]: Object.fromEntries(Object.entries(values).filter(([, value]) => isSet(value))),
  };
}
