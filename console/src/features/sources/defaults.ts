// The server's proposal for one file, in terms of the file's columns and the existing catalog.
import { create } from "@bufbuild/protobuf";
import { keepPreviousData, type UseQueryResult, useQuery } from "@tanstack/react-query";
import { call } from "@/api";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import {
  IdentifierMappingSchema,
  type PreviewUploadResponse,
  type ProposeImportResponse,
  UploadService,
  type UploadTarget,
  UploadTargetSchema,
} from "@/api/gen/tagma/ingest/v1/upload_service_pb";

export interface FileColumn {
  name: string;
  header: string;
  type: string;
  samples: string[];
  /** As `ProposedColumn.meaning`. */
  meaning?: string;
  /** The region of its values as phone numbers. */
  phoneRegion?: string;
  /** The key column that it is named after, by table. */
  parentKeys?: Record<string, string>;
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

/** The computed key of a table whose rows have none. */
export const ROW_KEY = "_row_key";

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
    data: query.data,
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

export function proposedFile(
  preview: PreviewUploadResponse,
  proposal: ProposeImportResponse | undefined,
  tables: readonly Table[],
): ProposedFile {
  const proposed = proposal?.tables[0]?.target;
  const find = (name?: string) => tables.find((table) => table.name === name);
  const named = proposed?.create ? undefined : find(proposed?.table);
  const catalogue = preview.catalogueKey ? { kind: "reference", key: [preview.catalogueKey] } : {};
  const given = proposed ?? create(UploadTargetSchema, catalogue);
  const target = named ? declaredLike(named, given) : given;
  const columns = preview.columns.map((column, index): FileColumn => {
    const { name, header, type } = column;
    const samples = preview.rows.map((row) => row.values[index] ?? "").filter(Boolean);
    const own = proposal?.columns.find((one) => one.name === name);
    return {
      name,
      header,
      type,
      samples,
      meaning: own?.meaning,
      phoneRegion: own?.phoneRegion,
      parentKeys: own?.parentKeys,
      identifier: own?.identifierType || undefined,
      looksSensitive: column.looksSensitive || Object.hasOwn(target.sensitivity, name),
      isKey: preview.proposedKey.includes(name),
      isCatalogueKey: name === preview.catalogueKey,
    };
  });
  const table = preview.matchingTables.find(find) ?? named?.name;
  return { columns, table, target, supportsNextFile: Boolean(preview.nextFile || given.nextFile) };
}
