// The documents of business events and metrics, and the edits that their forms make.
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";

export const KINDS = ["purchase", "consumption", "visit", "booking", "other"] as const;
/** The property of a booking that marks a no-show. */
export const NO_SHOW = "no_show";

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
  /** The key column of `table` for each own column, or for each `EARLIER_LOOKUP.COLUMN`. */
  on: Record<string, string>;
}

/** What an order or its lines can be filtered and split by. */
export interface PropertyKeys {
  lookups?: Lookup[];
  properties?: Record<string, string>;
}

export interface LineKeys extends PropertyKeys {
  /** A child of the source's table. Absent: the lines are the source's own rows. */
  table?: string;
  where?: string;
  amount?: string;
  refund?: string;
}

export interface SourceKeys extends PropertyKeys {
  name?: string;
  table: string;
  where?: string;
  time?: string;
  occurrence?: string | string[];
  amount?: string;
  /** The server adds the classes, from `StatusChoice`s. */
  status?: { value: string };
  refunds?: Partial<SourceKeys> & { column?: string };
  /** Counts once for each order. Empty while it is not chosen yet. */
  total?: string;
  lines?: LineKeys;
  /** The source that counts an order that both have. */
  yields_to?: string;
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
  buyers?: "new" | "returning";
  formula?: string;
  format?: string;
}

export const REFUND_FORMS = ["column", "where", "table"] as const;
const RESERVED =
  /^(oneid|ts|event|source|occurrence|status|is_refund|amount|refund|net_amount|order_amount|is_adjustment|class|is_counted|is_unmatched)$/;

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
    source.total !== "" &&
    [...(source.lookups ?? []), ...(source.lines?.lookups ?? [])].every(isLinked)
  );
}

/** Marks the rows that meet `condition` as no-shows, or none without one. */
export function withNoShow(source: SourceKeys, condition: string | undefined): SourceKeys {
  const kept = Object.entries(source.properties ?? {}).filter(([name]) => name !== NO_SHOW);
  if (condition) kept.push([NO_SHOW, condition]);
  return { ...source, properties: kept.length > 0 ? Object.fromEntries(kept) : undefined };
}

export const sourceName = ({ name, table }: SourceKeys) => name ?? table;

/** Without references to sources that are gone. */
export function withKnownYields(sources: readonly SourceKeys[]): SourceKeys[] {
  const names = sources.map(sourceName);
  return sources.map(({ yields_to, ...source }) =>
    yields_to && names.includes(yields_to) ? { ...source, yields_to } : source,
  );
}

/** What a row is: a line, an order, a line that repeats its order, or the parent of a child's rows. */
export type Layout = "plain" | "order" | "flat" | `child:${string}`;

export function layoutOf({ total, lines }: SourceKeys): Layout {
  if (lines) return lines.table ? `child:${lines.table}` : "flat";
  return total === undefined ? "plain" : "order";
}

/** Changes what a row is, and moves the amount and the properties to where they then belong. */
export function withLayout(source: SourceKeys, layout: Layout, table: Table): SourceKeys {
  const before = layoutOf(source);
  if (layout === before) return source;
  const { amount, total, lines, ...rest } = source;
  const ofOrder = total || amount;
  if (layout.startsWith("child:")) {
    const child = { table: layout.slice("child:".length) };
    return { ...rest, occurrence: undefined, total: ofOrder, lines: child };
  }
  const occurrence = source.occurrence ?? (lines?.table ? table.key : undefined);
  const keyed = { ...rest, occurrence };
  if (layout === "flat" && before === "plain") {
    const { lookups, properties, refunds, ...order } = keyed;
    const refund = refunds?.column;
    const own = { amount, refund: refund || undefined, lookups, properties };
    return { ...order, refunds: refund === undefined ? refunds : undefined, lines: own };
  }
  if (layout === "flat") return { ...keyed, total: ofOrder, lines: {} };
  const own = before === "flat" ? lines : undefined;
  const lookups = [...(rest.lookups ?? []), ...(own?.lookups ?? [])];
  const properties = { ...rest.properties, ...own?.properties };
  const merged = {
    ...keyed,
    lookups: lookups.length > 0 ? lookups : undefined,
    properties: Object.keys(properties).length > 0 ? properties : undefined,
  };
  if (layout === "order") return { ...merged, total: ofOrder ?? "" };
  const refunds = rest.refunds ?? (own?.refund ? { column: own.refund } : undefined);
  // A total that each line repeats must not become the amount of a line.
  return { ...merged, refunds, amount: own ? own.amount : ofOrder };
}

/**
 * Keeps the properties with these unquoted expressions, and adds those that are new columns.
 * `other` is the order of these lines, or the lines of this order: its names are taken.
 */
export function withProperties<Keys extends PropertyKeys>(
  keys: Keys,
  own: Table,
  chosen: readonly string[],
  other: PropertyKeys = {},
): Keys {
  const kept = Object.entries(keys.properties ?? {}).filter(([, value]) =>
    chosen.includes(unquoted(value)),
  );
  for (const path of chosen) {
    if (kept.some(([, value]) => unquoted(value) === path)) continue;
    const parts = path.split(".");
    const column = parts.at(-1) ?? "";
    const names = [...kept.map(([name]) => name), ...Object.keys(other.properties ?? {})];
    const isTaken = RESERVED.test(column) || names.includes(column);
    kept.push([isTaken ? `${parts.at(-2) ?? own.name}_${column}` : column, quoted(...parts)]);
  }
  return { ...keys, properties: kept.length > 0 ? Object.fromEntries(kept) : undefined };
}

/** The earlier lookup that a lookup goes through. */
const through = ({ on }: Lookup) => /^(.+)\./.exec(Object.keys(on)[0] ?? "")?.[1];

const hasColumn = ({ columns }: Table, column: string) =>
  columns.some(({ name }) => name === column);

/** Matches a key by name: with own columns, or else with those of one earlier lookup. */
function guessLink({ key }: Table, own: Table, earlier: readonly Table[]): Lookup["on"] {
  const direct = key.filter((name) => hasColumn(own, name));
  const isForeign = (table: Table, name: string) =>
    hasColumn(table, name) && !table.key.includes(name);
  const via = earlier.find((table) => key.every((name) => isForeign(table, name)));
  if (direct.length > 0 || !via) return Object.fromEntries(direct.map((name) => [name, name]));
  return Object.fromEntries(key.map((name) => [`${via.name}.${name}`, name]));
}

/**
 * Links these tables, after those that are linked already. A new one brings its text columns. A
 * removed one takes them away, with the lookups that go through it.
 */
export function withLookups<Keys extends PropertyKeys>(
  keys: Keys,
  own: Table,
  references: readonly Table[],
  other?: PropertyKeys,
): Keys {
  const before = keys.lookups ?? [];
  const lookups: Lookup[] = [];
  const isLinked = (name: string) => lookups.some(({ table }) => table === name);
  for (const lookup of before) {
    const via = through(lookup);
    const isChosen = references.some(({ name }) => name === lookup.table);
    if (isChosen && (!via || isLinked(via))) lookups.push(lookup);
  }
  const removed = before.filter(({ table }) => !isLinked(table));
  const paths = Object.values(keys.properties ?? {})
    .map(unquoted)
    .filter((path) => !removed.some(({ table }) => path.startsWith(`${table}.`)));
  for (const reference of references) {
    const { name: table, key, columns } = reference;
    if (before.some((lookup) => lookup.table === table)) continue;
    const texts = columns.filter(
      ({ name, type }) => type === "text" && !key.includes(name) && !hasColumn(own, name),
    );
    paths.push(...texts.map(({ name }) => `${table}.${name}`));
    const earlier = references.filter(({ name }) => isLinked(name));
    lookups.push({ table, on: guessLink(reference, own, earlier) });
  }
  const linked = { ...keys, lookups: lookups.length > 0 ? lookups : undefined };
  return withProperties(linked, own, paths, other);
}
