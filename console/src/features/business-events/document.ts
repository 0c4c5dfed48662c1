// The documents of business events and metrics, and the edits that their forms make.
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";

export const CLASSES = ["counted", "pending", "cancelled", "refunded"] as const;
export type StatusClass = (typeof CLASSES)[number];

export interface StatusChoice {
  source: string;
  /** Absent: null. */
  value?: string;
  statusClass: StatusClass;
}

export interface Lookup {
  table: string;
  /** The key column of `table` for each of the source's own columns. */
  on: Record<string, string>;
}

export interface SourceKeys {
  name?: string;
  table: string;
  where?: string;
  time?: string;
  occurrence?: string | string[];
  amount?: string;
  /** The server adds the classes, from `StatusChoice`s. */
  status?: { value: string };
  refunds?: Partial<SourceKeys> & { column?: string };
  lookups?: Lookup[];
  properties?: Record<string, string>;
}

export interface EventKeys {
  business_event: string;
  kind?: string;
  confirmed?: boolean;
  display?: Record<string, string>;
  description?: string;
  sources: SourceKeys[];
}

export interface MetricKeys {
  metric: string;
  display?: Record<string, string>;
  of?: string;
  count?: "occurrences" | "people";
  at_least?: number;
  sum?: string;
  distinct?: string;
  where?: string;
  formula?: string;
  format?: string;
}

export const REFUND_FORMS = ["column", "where", "table"] as const;
const RESERVED =
  /^(oneid|ts|event|source|occurrence|status|is_refund|amount|refund|net_amount|class|is_counted|is_unmatched)$/;

/** A table of refunds can have a `where` too. */
export const refundForm = ({ refunds }: SourceKeys) =>
  REFUND_FORMS.findLast((form) => refunds?.[form] !== undefined);

export const isSameStatus = (
  a: Omit<StatusChoice, "statusClass">,
  b: Omit<StatusChoice, "statusClass">,
) => a.source === b.source && a.value === b.value;

export const withChoice = (choices: readonly StatusChoice[], choice: StatusChoice) => [
  ...choices.filter((each) => !isSameStatus(each, choice)),
  choice,
];

export const quoted = (...names: string[]) => names.map((name) => `"${name}"`).join(".");
/** The server prints quotes only where a name needs them. */
export const unquoted = (expression: string) => expression.replaceAll('"', "");

export function isSourceComplete(source: SourceKeys): boolean {
  const form = refundForm(source);
  const isLinked = ({ on }: Lookup) => Object.keys(on).length > 0;
  return (
    Boolean(source.table) &&
    (form !== "table" || Boolean(source.refunds?.amount)) &&
    (!form || Boolean(source.refunds?.[form])) &&
    (source.lookups ?? []).every(isLinked)
  );
}

/** Keeps the properties with these unquoted expressions, and adds those that are new columns. */
export function withProperties(source: SourceKeys, chosen: readonly string[]): SourceKeys {
  const kept = Object.entries(source.properties ?? {}).filter(([, value]) =>
    chosen.includes(unquoted(value)),
  );
  for (const path of chosen) {
    if (kept.some(([, value]) => unquoted(value) === path)) continue;
    const parts = path.split(".");
    const column = parts.at(-1) ?? "";
    const isTaken = RESERVED.test(column) || kept.some(([name]) => name === column);
    kept.push([isTaken ? `${parts.at(-2) ?? source.table}_${column}` : column, quoted(...parts)]);
  }
  return { ...source, properties: kept.length > 0 ? Object.fromEntries(kept) : undefined };
}

/** Links exactly these tables. A new one brings its text columns, and a removed one takes them. */
export function withLookups(
  source: SourceKeys,
  own: Table,
  references: readonly Table[],
): SourceKeys {
  const before = source.lookups ?? [];
  const removed = before.filter(({ table }) => !references.some(({ name }) => name === table));
  const paths = Object.values(source.properties ?? {})
    .map(unquoted)
    .filter((path) => !removed.some(({ table }) => path.startsWith(`${table}.`)));
  const isOwn = (column: string) => own.columns.some(({ name }) => name === column);
  const lookups = references.map(({ name: table, key, columns }) => {
    const known = before.find((lookup) => lookup.table === table);
    if (known) return known;
    const texts = columns.filter(
      ({ name, type }) => type === "text" && !key.includes(name) && !isOwn(name),
    );
    paths.push(...texts.map(({ name }) => `${table}.${name}`));
    return { table, on: Object.fromEntries(key.filter(isOwn).map((name) => [name, name])) };
  });
  return withProperties({ ...source, lookups: lookups.length > 0 ? lookups : undefined }, paths);
}
