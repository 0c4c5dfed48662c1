// The server's proposal for one file, in terms of the file's columns and the existing catalog.
import { create } from "@bufbuild/protobuf";
import { keepPreviousData, type UseQueryResult, useQuery } from "@tanstack/react-query";
import { call } from "@/api";
import type { IdentifierType, Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import {
  IdentifierMappingSchema,
  type PreviewUploadResponse,
  UploadService,
  type UploadTarget,
  UploadTargetSchema,
} from "@/api/gen/tagma/ingest/v1/upload_service_pb";

export interface FileColumn {
  name: string;
  header: string;
  type: string;
  samples: string[];
  /** The number of values in the first rows of the file, and of different ones among them. */
  values: number;
  distinct: number;
  /** The identifier type that it holds, which may not exist yet. */
  identifier?: string;
  /** Alone or with another column, it identifies the rows of the file. */
  isKey?: boolean;
  /** The server proposes it as sensitive. */
  looksSensitive?: boolean;
  /** The file is a product catalogue, and this column identifies a product. */
  isCatalogueKey?: boolean;
}

export interface ProposedFile {
  columns: FileColumn[];
  /** The existing table that the file is an export of. */
  table?: string;
  /** The settings of a new table. They are empty if the server would not load the file. */
  target: UploadTarget;
  /** Whether the cluster can store what a table's next file is. */
  supportsNextFile: boolean;
}

interface Declared {
  tables: readonly Table[];
  types: readonly IdentifierType[];
}

/** The computed key of a table whose rows have none. */
export const ROW_KEY = "_row_key";

const PHONE_HEADER = /手机|电话|phone|mobile|^tel$/i;
const EMAIL_HEADER = /邮箱|e-?_?mail/i;

export const isDate = ({ type }: { type: string }) => type === "date" || type === "timestamp";

/** The country of the browser's language, which can have a suffix as in `en-US@posix`. */
export function browserCountry(): string | undefined {
  const [tag = "und"] = /^[a-z]{2,3}(-[A-Z][a-z]{3})?(-[A-Z]{2})?/.exec(navigator.language) ?? [];
  return new Intl.Locale(tag).maximize().region?.match(/^[A-Z]{2}$/)?.[0];
}

/** The proposed table of a previewed file. `isCurrent` is false while it is that of another one. */
export function useProposedTarget(id: string, preview: UseQueryResult<PreviewUploadResponse>) {
  const sample = preview.isPlaceholderData ? undefined : preview.data?.sample;
  const request = { samples: sample && [sample], phoneRegion: browserCountry() };
  const query = useQuery({
    // A sample is too large for a key.
    queryKey: ["proposed table", id, preview.dataUpdatedAt],
    queryFn: ({ signal }) => call(UploadService.method.proposeImport, request, { signal }),
    enabled: Boolean(sample),
    placeholderData: keepPreviousData,
  });
  return {
    target: query.data?.tables[0]?.target,
    skipped: query.data?.skipped[0],
    error: query.error,
    isPending: query.isPending,
    isCurrent: !query.isPending && !query.isPlaceholderData,
  };
}

/** The proposal names only an existing table. A new table for its file is declared like it. */
function declaredLike(table: Table, { exclude }: UploadTarget): UploadTarget {
  const { name, kind, time, nextFile, rangeScope } = table;
  const identifiers = table.identifiers.map(({ type, column }) =>
    create(IdentifierMappingSchema, { type, column }),
  );
  const key = table.key.filter((column) => column !== ROW_KEY);
  const settings = { kind, time, nextFile, rangeScope, identifiers, key, exclude };
  return create(UploadTargetSchema, { table: name, ...settings });
}

/** The catalog can know a column, have another name for its type, or a hashed form of that. */
function identifierOf(name: string, samples: string[], target: UploadTarget, catalog: Declared) {
  const { tables, types } = catalog;
  const normalizing = (rule: string) => types.find((type) => type.normalize === rule)?.name;
  const proposed = target.identifiers.find(({ column }) => column === name)?.type;
  // Every table can have an `id` of its own.
  const used = name === "id" ? [] : tables.flatMap((table) => table.identifiers);
  const known =
    types.find((type) => type.name === name)?.name ??
    used.find(({ column }) => column === name)?.type ??
    types.find((type) => type.name === proposed)?.name;
  // A marketplace's column of digests often has the header of the plain values.
  const header = PHONE_HEADER.test(name) ? "phone" : EMAIL_HEADER.test(name) && "email";
  const plain = known ?? (header ? normalizing(header) : undefined);
  const form = types.find(({ hashOf, normalize }) => {
    const digest = normalize === "md5" ? /^[\da-f]{32}$/i : /^[\da-f]{64}$/i;
    const digests = samples.filter((value) => digest.test(value));
    return hashOf === plain && digests.length * 2 > samples.length;
  });
  return form?.name ?? known ?? (proposed && (normalizing(proposed) ?? proposed));
}

export function proposedFile(
  preview: PreviewUploadResponse,
  proposed: UploadTarget | undefined,
  catalog: Declared,
): ProposedFile {
  const find = (name?: string) => catalog.tables.find((table) => table.name === name);
  const named = proposed?.create ? undefined : find(proposed?.table);
  const catalogue = preview.catalogueKey ? { kind: "reference", key: [preview.catalogueKey] } : {};
  const given = proposed ?? create(UploadTargetSchema, catalogue);
  const target = named ? declaredLike(named, given) : given;
  const columns = preview.columns.map((column, index): FileColumn => {
    const { name, header, type } = column;
    const samples = preview.rows.map((row) => row.values[index] ?? "").filter(Boolean);
    return {
      name,
      header,
      type,
      samples,
      values: Number(column.valueCount),
      distinct: Number(column.distinctCount),
      identifier: identifierOf(name, samples, target, catalog),
      looksSensitive: column.looksSensitive || Object.hasOwn(target.sensitivity, name),
      isKey: preview.proposedKey.includes(name),
      isCatalogueKey: name === preview.catalogueKey,
    };
  });
  const table = preview.matchingTables.find(find) ?? named?.name;
  return { columns, table, target, supportsNextFile: Boolean(preview.nextFile || given.nextFile) };
}
