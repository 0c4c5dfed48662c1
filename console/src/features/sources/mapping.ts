// From a file's columns to a table: the server's proposal, the user's corrections, and the request.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Column, IdentifierType, Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { UploadTargetSchema } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import type { SourceColumn, TagChoice } from "./columnTags";
import { type FileColumn, isDate, type ProposedFile, ROW_KEY } from "./defaults";
import { KINDS, type Kind } from "./texts";

export const NEXT_FILES = ["complete", "range", "changes"] as const;
export type NextFile = (typeof NEXT_FILES)[number];

/** `id:TYPE` is an identifier of a new table, and `to:NAME` a column of an existing one. */
export type Use = "data" | "skip" | "time" | "event" | "key" | `id:${string}` | `to:${string}`;

/** What the user has changed. Everything else is as the server proposes. */
export interface Choices {
  /** The name of an existing table, or the empty string for a new one. */
  table?: string;
  name?: string;
  /** An `events` table that gets a key is `keyed`, and the reverse. */
  kind?: Kind;
  /** The parent of a new table. The empty string: it has none. */
  parent?: string;
  /** The file's column for each key column of the parent. */
  on?: Record<string, string>;
  /** A new table keeps rows without identifiers, whose order is in this column. Empty: it does not. */
  guestsBy?: string;
  uses?: Record<string, Use>;
  types?: Record<string, string>;
  sensitive?: Record<string, boolean>;
  tags?: Record<string, TagChoice>;
  strict?: boolean;
  /** The file becomes the whole contents of an existing table. */
  replace?: boolean;
  nextFile?: NextFile;
  rangeScope?: string[];
  /** The rows are only added, whatever the next file of the existing table is. */
  append?: boolean;
  /** The settings are those of the last load, whose replacement may wait for a confirmation. */
  submitted?: boolean;
}

export interface Catalog {
  tables: readonly Table[];
  types: readonly IdentifierType[];
  mayCreate: boolean;
}

export interface MappedColumn extends FileColumn {
  use: Use;
  /** The type that it gets instead of the inferred one. */
  chosenType?: string;
  /** Only users with the clearance `sensitive` see it. */
  sensitive: boolean;
}

export interface Mapping {
  /** Absent for a new table. */
  existing?: Table;
  name: string;
  kind: Kind;
  columns: MappedColumn[];
  replace: boolean;
  /** The parent of a new table, and the column for each of its key columns. */
  parent?: { table: Table; on: (string | undefined)[] };
  guestsBy: string[];
  /** What the later files of a new table contain. Absent: the cluster cannot store that. */
  nextFile?: NextFile;
  rangeScope: string[];
  /** The columns without which a row of a new table is rejected. */
  required: string[];
  append: boolean;
}

/** The column that marks the rows to delete. Every table but an events table accepts it. */
export const DELETED = "_deleted";
export const CLEAR = "_clear";

const NAME_BYTES_MAX = 128;

function own<V>(record: Record<string, V> | undefined, key: string): V | undefined {
  return record && Object.hasOwn(record, key) ? record[key] : undefined;
}

/** A product's code must have one type in the catalogue and the orders, whichever comes first. */
function linksByNumber({ name, isCatalogueKey }: FileColumn, { tables }: Catalog): boolean {
  const counterpart = tables
    .filter(({ kind, key }) => isCatalogueKey || (kind === "reference" && key.includes(name)))
    .flatMap(({ columns }) => columns)
    .find((column) => column.name === name);
  return counterpart ? counterpart.type !== "text" : Boolean(isCatalogueKey);
}

export function isName(text: string): boolean {
  const fits = new TextEncoder().encode(text).length <= NAME_BYTES_MAX;
  return fits && /^[\p{L}_][\p{L}\p{N}_]*$/u.test(text);
}

function freeName(base: string, taken: readonly string[]): string {
  let name = base;
  for (let number = 2; taken.includes(name); number += 1) name = `${base}_${number}`;
  return name;
}

/** A free name for a table or list that is made of `file`. */
export function nameFor(file: string, taken: readonly string[]): string {
  const stem = file.replace(/(\.\w{1,7}){1,2}$/, "").toLowerCase();
  const words = stem.match(/[\p{L}\p{N}]+/gu) ?? ["upload"];
  let base = words.join("_").replace(/^\p{N}/u, "_$&");
  while (base && !isName(`${base}_999`)) base = [...base].slice(0, -1).join("");
  return freeName(base, taken);
}

/** The reserved header `oneid` is previewed as `one_id`. */
export const isOneId = ({ name, header }: FileColumn) =>
  name === "one_id" && header.toLowerCase() === "oneid";

/** The columns that a file can fill, identifiers first. */
export function tableColumns(table: Table) {
  const ids = table.identifiers.map(({ column, displayName, type }) => {
    return { name: column, displayName, display: {}, identifier: type };
  });
  const stored = table.columns.filter(({ name }) => !ids.some((id) => id.name === name));
  return [...ids, ...stored.map((column) => ({ ...column, identifier: undefined }))];
}

function matchByName(column: FileColumn, table: Table): string | undefined {
  if (column.name === DELETED && table.kind !== "events") return DELETED;
  const candidates = tableColumns(table);
  const byHeader = candidates.find(({ displayName, display }) =>
    [displayName, ...Object.values(display)].includes(column.header),
  );
  return (candidates.find(({ name }) => name === column.name) ?? byHeader)?.name;
}

/** Gives each use to the first column that suggests it. */
function firstOnly(uses: Use[], otherwise: Use): Use[] {
  return uses.map((use, index) =>
    use === "data" || use === "key" || use === "skip" || uses.indexOf(use) === index
      ? use
      : otherwise,
  );
}

function usesInExisting({ columns, target }: ProposedFile, table: Table): Use[] {
  const named = columns.map((column) => matchByName(column, table));
  const uses = columns.map((column, index): Use => {
    const id = table.identifiers.find(
      (id) => id.type === column.identifier && !named.includes(id.column),
    );
    const name = named[index] ?? id?.column;
    if (name) return `to:${name}`;
    return table.addColumns && !target.exclude.includes(column.name) ? "data" : "skip";
  });
  return firstOnly(uses, "skip");
}

/** The proposed uses. `usesFor` removes those that do not apply to the chosen kind. */
function usesInNew({ columns, target }: ProposedFile, kind: Kind, parent: Mapping["parent"]) {
  const dates = columns.filter(isDate);
  // Nothing is proposed for a kind that the user has chosen, but one date leaves no choice.
  const onlyDate = kind !== "attributes" && dates.length === 1 ? dates[0]?.name : undefined;
  const detected = columns.filter(({ isKey }) => isKey).map(({ name }) => name);
  // Only a row's own ID is proposed. Otherwise, the load finds a line number or computes a key.
  const lineKey = detected.length === 1 ? detected.filter((one) => !parent?.on.includes(one)) : [];
  const key = parent ? lineKey : target.key;
  const uses = columns.map(({ name, identifier, meaning }): Use => {
    if (target.exclude.includes(name)) return "skip";
    if (identifier && kind !== "reference") return `id:${identifier}`;
    if (key.includes(name)) return "key";
    if (name === (target.time || onlyDate)) return "time";
    return meaning === "event" ? "event" : "data";
  });
  return firstOnly(uses, "data");
}

/** Whether a table's rows can have rows of a child table. */
export const canBeParent = ({ kind, keyScope, parent }: Table) =>
  kind === "keyed" && keyScope === "table" && !parent;

/** The column for each key column of a parent: the chosen one, or else the proposed one. */
function linkTo({ name: table, key }: Table, columns: FileColumn[], chosen?: Choices["on"]) {
  const find = (name?: string) => columns.find((column) => column.name === name)?.name;
  const proposed = (name: string) => columns.find((one) => own(one.parentKeys, table) === name);
  return key.map((name) => find(own(chosen, name)) ?? proposed(name)?.name);
}

/** The chosen parent. Without a choice, a file that names no customer but has a table's key is its child. */
function parentOf(columns: FileColumn[], choices: Choices, catalog: Catalog): Mapping["parent"] {
  const links = catalog.tables
    .filter(canBeParent)
    .map((table) => ({ table, on: linkTo(table, columns, choices.on) }));
  if (choices.parent !== undefined || choices.kind)
    return links.find(({ table }) => table.name === choices.parent);
  const hasCustomer = columns.some((column) => column.identifier);
  return hasCustomer ? undefined : links.find(({ on }) => on.every(Boolean));
}

/** The uses that a column can have in this table. */
export function usesFor(
  column: FileColumn,
  { existing, kind, parent }: Pick<Mapping, "existing" | "kind" | "parent">,
  catalog: Catalog,
): Use[] {
  if (existing) {
    const targets = tableColumns(existing).map(({ name }): Use => `to:${name}`);
    if (kind !== "events" && !targets.includes(`to:${DELETED}`)) targets.push(`to:${DELETED}`);
    return existing.addColumns ? [...targets, "data", "skip"] : [...targets, "skip"];
  }
  if (kind === "reference" || parent) return ["data", "key", "skip"];
  const known = catalog.types.map((type) => type.name);
  const lacking = ["phone", "email"].filter((rule) =>
    catalog.types.every((type) => type.normalize !== rule),
  );
  const types = new Set([...known, ...lacking, column.identifier ?? column.name]);
  const ids = [...types].map((type): Use => `id:${type}`);
  const byKind: Use[] = kind === "attributes" ? [] : ["event", "key"];
  return ["data", "time", ...byKind, ...ids, "skip"];
}

export function mappingOf(
  file: string,
  proposed: ProposedFile,
  choices: Choices,
  catalog: Catalog,
): Mapping {
  const { columns, target } = proposed;
  const fallback = catalog.mayCreate ? undefined : catalog.tables[0]?.name;
  const table = choices.table ?? proposed.table ?? fallback;
  const existing = catalog.tables.find(({ name }) => name === table);
  const parent = existing ? undefined : parentOf(columns, choices, catalog);
  const asked = parent ? "keyed" : (existing?.kind ?? choices.kind ?? target.kind);
  const rowKind = KINDS.find((kind) => kind === asked) ?? "events";
  const uses = existing ? usesInExisting(proposed, existing) : usesInNew(proposed, rowKind, parent);
  const mapped = columns.map((column, index): MappedColumn => {
    const possible = usesFor(column, { existing, kind: rowKind, parent }, catalog);
    const wanted = [own(choices.uses, column.name), uses[index]];
    const use = wanted.find((use) => use && possible.includes(use)) ?? (existing ? "skip" : "data");
    // Later order numbers may have letters, leading zeros or more digits.
    const isNumber =
      use === "key" && /^int$|^decimal.*,0\)$/.test(column.type) && !linksByNumber(column, catalog);
    const parentKey = parent?.table.key[parent.on.indexOf(column.name)];
    const linkType = parent?.table.columns.find(({ name }) => name === parentKey)?.type;
    const chosenType =
      linkType ?? own(choices.types, column.name) ?? (isNumber ? "text" : undefined);
    const sensitive =
      own(choices.sensitive, column.name) ??
      (Boolean(column.looksSensitive) && rowKind !== "reference");
    return { ...column, use, chosenType, sensitive: !existing && use === "data" && sensitive };
  });
  const rows = { existing, kind: rowKind, parent, columns: mapped };
  const nextFile = nextFileOf(rows, proposed, choices);
  const isKeyed = mapped.some(({ use }) => use === "key") || deletesRows(nextFile);
  const byKey = isKeyed ? "keyed" : "events";
  const kind = !existing && !parent && isActivity(rowKind) ? byKey : rowKind;
  const taken = catalog.tables.map((table) => table.name);
  const newName = target.table ? freeName(target.table, taken) : nameFor(file, taken);
  const among = (candidates: MappedColumn[], names: string[]) =>
    names.filter((name) => candidates.some((column) => column.name === name));
  const guestsBy = choices.guestsBy === undefined ? target.guestsBy : [choices.guestsBy];
  const scope = nextFile === "range" ? (choices.rangeScope ?? target.rangeScope) : [];
  return {
    ...rows,
    kind,
    name: existing?.name ?? choices.name ?? newName,
    replace: Boolean(choices.replace) && canReplace(rows),
    append: Boolean(choices.append) && mayAppend(existing),
    guestsBy: among(guestColumns(rows), guestsBy),
    nextFile,
    rangeScope: among(scopeColumns(rows), scope),
    required: among(
      mapped.filter(({ use }) => use === "data"),
      nextFile === "range" ? target.required : [],
    ),
  };
}

type Rows = Pick<Mapping, "existing" | "kind" | "parent" | "columns">;

const isActivity = (kind: string) => kind === "events" || kind === "keyed";

/** Whether a file of this kind deletes the stored rows that it lacks. */
export const deletesRows = (nextFile?: string) => nextFile === "complete" || nextFile === "range";

/** Whether a table's next file can delete rows, or is held if it repeats rows or keys. */
export const mayAppend = (table?: Table) => Boolean(table?.nextFile) || table?.kind === "events";

/** What the later files of a new table can contain. A range of dates needs a time. */
export function nextFilesFor({ kind, columns }: Rows): NextFile[] {
  const hasDates = isActivity(kind) && columns.some(({ use }) => use === "time");
  return NEXT_FILES.filter((one) => one !== "range" || hasDates);
}

function nextFileOf(rows: Rows, { target, supportsNextFile }: ProposedFile, choices: Choices) {
  if (rows.existing || !supportsNextFile) return undefined;
  const isSameKind = rows.kind === target.kind || [rows.kind, target.kind].every(isActivity);
  // The proposal does not apply to another kind of rows. `changes` never deletes.
  const wanted = choices.nextFile ?? (isSameKind && !rows.parent ? target.nextFile : undefined);
  return nextFilesFor(rows).find((one) => one === wanted) ?? "changes";
}

/** The columns that can limit what a range of dates replaces. */
export const scopeColumns = ({ columns }: Rows) =>
  columns.filter(({ use, type }) => (use === "data" || use === "key") && /^(text|int)/.test(type));

/** The columns that the rows of a guest's order can share; none if guests cannot be declared. */
export function guestColumns({ existing, kind, parent, columns }: Rows) {
  if (existing || parent || !isActivity(kind)) return [];
  return columns.filter(({ use, type }) => use === "key" || (hasType(use) && type !== "float"));
}

export const canReplace = ({ existing, kind }: Pick<Mapping, "existing" | "kind">) =>
  Boolean(existing) && kind !== "events" && !deletesRows(existing?.nextFile);

/** The uses that stay when the user changes what a row is: identifiers, and skipped columns. */
export function lastingUses({ uses = {} }: Choices): Record<string, Use> {
  const lasting = Object.entries(uses).filter(([, use]) => use === "skip" || use.startsWith("id:"));
  return Object.fromEntries(lasting);
}

/** Makes exactly these columns the key. */
export function withKey({ columns }: Mapping, key: readonly string[]): Record<string, Use> {
  const changed = columns.map(({ name, use }): [string, Use] => {
    if (key.includes(name)) return [name, "key"];
    return [name, use === "key" ? "data" : use];
  });
  return Object.fromEntries(changed);
}

/** Whether a user has declared a table. Built-in tables of people have no identifiers. */
export const isDeclared = ({ kind, identifiers, parent }: Table) =>
  kind === "reference" || identifiers.length > 0 || parent !== undefined;

/** Whether files can be loaded into a table. An array table stores nothing. */
export const isLoadable = (table: Table) => isDeclared(table) && !table.parent?.array;

export const isSensitive = ({ sensitivity }: Column) =>
  sensitivity === "sensitive" || sensitivity === "restricted";

/** The columns of a table that no tag copies. */
export const untaggedColumns = (table: Table, tags: readonly { source: string }[]) =>
  table.columns.filter(
    ({ name }) => name !== CLEAR && !tags.some(({ source }) => source === `${table.name}.${name}`),
  );

/** The columns of the file that can become tags, as they are named in the table. */
export function tagColumns(
  { existing, kind, columns }: Mapping,
  tags: readonly { source: string }[],
): SourceColumn[] {
  if (kind !== "attributes") return [];
  const untagged = existing ? untaggedColumns(existing, tags) : [];
  return columns.flatMap((column) => {
    if (column.use === "data" || column.use === "time") {
      const isReserved = column.name === CLEAR || column.name === DELETED;
      return isReserved ? [] : [{ ...column, type: column.chosenType ?? column.type }];
    }
    const stored = untagged.find(({ name }) => column.use === `to:${name}`);
    if (!stored) return [];
    return [{ ...column, name: stored.name, type: stored.type }];
  });
}

/** Gives `use` to a column, and takes it from any other column if only one can have it. */
export function withUse(mapping: Mapping, name: string, use: Use): Record<string, Use> {
  const isShared = use === "data" || use === "skip" || use === "key";
  const freed = mapping.existing ? "skip" : "data";
  const changed = mapping.columns.map((column): [string, Use] => {
    if (column.name === name) return [name, use];
    return [column.name, !isShared && column.use === use ? freed : column.use];
  });
  return Object.fromEntries(changed);
}

type Need = "identifier" | "link" | "time" | "key";

/** What must still be chosen before the file can be loaded. */
export function missing({ existing, kind, columns, parent, nextFile }: Mapping): Need | undefined {
  const has = (use: string) => columns.some((column) => column.use === use);
  const hasIdentifier = existing
    ? existing.identifiers.some((id) => has(`to:${id.column}`))
    : columns.some((column) => column.use.startsWith("id:"));
  // Deletions may need neither, which the server decides.
  if (!has(`to:${DELETED}`)) {
    const isLoaded = (name?: string) =>
      columns.some((one) => one.name === name && one.use !== "skip");
    const links =
      parent?.on.map(isLoaded) ?? existing?.parent?.columns.map((name) => has(`to:${name}`));
    if (links?.includes(false)) return "link";
    if (kind !== "reference" && !links && !hasIdentifier) return "identifier";
    if (existing?.time && !has(`to:${existing.time}`)) return "time";
  }
  const hasKey = existing
    ? existing.key.every((key) => key === ROW_KEY || has(`to:${key}`))
    : has("key") || (parent ? Boolean(nextFile) : kind === "keyed" && deletesRows(nextFile));
  return (kind === "keyed" || kind === "reference") && !hasKey ? "key" : undefined;
}

export const nameInTable = ({ name, use }: MappedColumn) =>
  use.startsWith("to:") ? use.slice(3) : name;

function identifiersOf(columns: MappedColumn[], { types }: Catalog) {
  const ids = columns.filter((column) => column.use.startsWith("id:"));
  const mapped = ids.map(({ name, use, phoneRegion }) => {
    const type = use.slice(3);
    const known = types.find((known) => known.name === type);
    const region = type === "phone" && phoneRegion ? `:${phoneRegion}` : "";
    const isContact = type === "phone" || type === "email";
    // New types: a customer number is stronger than a contact, which people can share.
    const rank =
      known?.priority ?? (isContact ? Number.MAX_SAFE_INTEGER : type === "member" ? -1 : 0);
    return { type, column: name, normalize: !known && isContact ? type + region : "", rank };
  });
  return mapped.toSorted((a, b) => a.rank - b.rank).map(({ rank: _, ...id }) => id);
}

export function targetOf(
  {
    existing,
    name,
    kind,
    columns,
    replace,
    append,
    parent,
    guestsBy,
    nextFile,
    rangeScope,
    required,
  }: Mapping,
  catalog: Catalog,
): MessageInitShape<typeof UploadTargetSchema> {
  const inFile = (column: FileColumn) => (isOneId(column) ? "oneid" : column.name);
  const used = (use: Use) => columns.filter((column) => column.use === use);
  const loaded = columns.filter((column) => column.use !== "skip");
  const renames = loaded.map((column) => [inFile(column), nameInTable(column)] as const);
  const common = {
    table: name,
    exclude: used("skip").map(inFile),
    rename: Object.fromEntries(renames.filter(([from, to]) => from !== to)),
  };
  if (existing) return { ...common, ...(replace && { replace }), ...(append && { append }) };
  const typed = loaded.flatMap(({ name, use, chosenType }) =>
    chosenType && hasType(use) ? [[name, chosenType] as const] : [],
  );
  return {
    ...common,
    create: true,
    kind,
    identifiers: identifiersOf(columns, catalog),
    nextFile,
    rangeScope,
    ...(required.length > 0 && { required }),
    time: used("time")[0]?.name,
    event: used("event")[0]?.name,
    key: used("key").map((column) => column.name),
    ...(parent && {
      parent: parent.table.name,
      parentColumns: parent.on.map((column, index) => `${column}=${parent.table.key[index]}`),
    }),
    // A guest's row is identified by its key alone.
    ...(guestsBy.length > 0 && { guestsBy, keyScope: kind === "keyed" ? "table" : undefined }),
    types: Object.fromEntries(typed),
    sensitivity: Object.fromEntries(
      // Without a level, the server would repeat its proposal.
      used("data")
        .filter(({ sensitive, looksSensitive }) => sensitive || looksSensitive)
        .map(({ name, sensitive }) => [name, sensitive ? "sensitive" : "internal"]),
    ),
  };
}

/** Identifiers and event names are always text. */
export const hasType = (use: Use) => use === "data" || use === "time" || use === "key";
