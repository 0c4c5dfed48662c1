// The settings of each kind of connector, with the keys of docs/reference/connectors.md.
import type { en } from "./en";

export const KINDS = ["database", "kafka", "bucket", "wecom", "official_account"] as const;
export type Kind = (typeof KINDS)[number];
export type SettingValue = string | number | boolean | string[] | undefined;

export interface ConnectorDocument extends Partial<Record<Kind, Record<string, SettingValue>>> {
  connector: string;
  table: string;
  schedule?: string;
  timezone?: string;
}

type KeyOf<Text> = Text extends `key.${infer Key}` ? Key : never;

export interface Setting {
  key: KeyOf<keyof typeof en>;
  /** Default: one line of text. A list of strings is a choice. */
  type?: "secret" | "flag" | "list" | "lines" | string[];
  example?: string;
  required?: boolean;
}

const CERTIFICATES: Setting[] = [
  { key: "tls_ca", type: "secret" },
  { key: "tls_certificate", type: "secret" },
  { key: "tls_key", type: "secret" },
];

/** These kinds create their own tables, and receive callbacks. */
export const hasContacts = (kind: Kind) => kind === "wecom" || kind === "official_account";

/** A listing makes a call for every 100 contacts, so it runs once a day. */
export const defaultsOf = (kind: Kind) =>
  hasContacts(kind)
    ? { table: kind === "wecom" ? "wecom_friends" : "followers", schedule: "0 3 * * *" }
    : { table: "", schedule: "*/5 * * * *" };

const account = (key: Setting["key"]): { main: Setting[]; more: Setting[] } => ({
  main: [
    { key, required: true },
    { key: "secret", type: "secret", required: true },
    { key: "callback_token", type: "secret" },
    { key: "callback_key", type: "secret" },
    { key: "forward_url", example: "https://…" },
  ],
  more: [{ key: "exclude_tags" }, { key: "endpoint" }],
});

export const SETTINGS: Record<Kind, { main: Setting[]; more: Setting[] }> = {
  wecom: account("corp_id"),
  official_account: account("app_id"),
  database: {
    main: [
      { key: "url", required: true, example: "mysql://USER@HOST/DATABASE, postgres://…" },
      { key: "password", type: "secret" },
      { key: "query", type: "lines", required: true },
      { key: "cursor", required: true, example: "updated_at" },
      { key: "compare", example: "0 3 * * *" },
    ],
    more: [
      { key: "delay", example: "10s" },
      { key: "overlap", example: "1h, 10000" },
      { key: "missing", type: ["delete", "keep"] },
      { key: "exclude", type: "list" },
      { key: "timeout", example: "30m" },
      ...CERTIFICATES,
      { key: "null_clears", type: "flag" },
      { key: "resend_changed", type: "flag" },
    ],
  },
  kafka: {
    main: [
      { key: "brokers", type: "list", required: true, example: "HOST:9092" },
      { key: "topic", required: true },
      { key: "envelope", type: ["debezium", "canal"] },
      { key: "tls", type: "flag" },
      { key: "sasl_mechanism", type: ["plain", "scram-sha-256", "scram-sha-512"] },
      { key: "username" },
      { key: "password", type: "secret" },
    ],
    more: [
      { key: "from", type: ["earliest", "latest"], example: "earliest" },
      { key: "cluster", example: "main" },
      ...CERTIFICATES,
      { key: "ignore_unknown", type: "flag" },
      { key: "source_table", example: "shop.orders, orders_*" },
      { key: "skip_deleted", type: "flag" },
      { key: "skip_truncates", type: "flag" },
      { key: "allow_rewind", type: "flag" },
      { key: "tombstones_delete", type: "flag" },
    ],
  },
  bucket: {
    main: [
      { key: "url", required: true, example: "s3://BUCKET/PREFIX/, oss://…, cos://…" },
      { key: "access_key_id", type: "secret", required: true },
      { key: "secret_access_key", type: "secret", required: true },
      { key: "region" },
      { key: "endpoint" },
      { key: "path_style", type: "flag" },
    ],
    more: [
      { key: "format", type: ["csv", "ndjson", "parquet"] },
      { key: "encoding" },
      { key: "delimiter" },
      { key: "sheet" },
      { key: "replace", type: "flag" },
      { key: "exclude", type: "list" },
    ],
  },
};

export const kindOf = (name?: string): Kind => KINDS.find((one) => one === name) ?? "database";

const isSet = (value: SettingValue) => (Array.isArray(value) ? value.length > 0 : Boolean(value));

export const secretKeys = (kind: Kind) =>
  [...SETTINGS[kind].main, ...SETTINGS[kind].more]
    .filter(({ type }) => type === "secret")
    .map(({ key }) => key);

/** The document with only the settings of `kind`; undefined while it is incomplete. */
export function completed(draft: ConnectorDocument, kind: Kind): ConnectorDocument | undefined {
  const { connector, table, schedule, timezone } = draft;
  const [values, { main, more }] = [draft[kind] ?? {}, SETTINGS[kind]];
  const hasGap = [...main, ...more].some((one) => one.required && !isSet(values[one.key]));
  if (hasGap || !table || (kind !== "kafka" && !schedule)) return undefined;
  return {
    connector,
    table,
    ...(kind === "kafka" ? {} : { schedule, timezone }),
    [kind]: Object.fromEntries(Object.entries(values).filter(([, value]) => isSet(value))),
  };
}
