// The tags of an import: those that a single upload offers for a new customer table.
import type { ProposeImportResponse } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { offeredTags, tagDocuments } from "../columnTags";
import { CLEAR, DELETED } from "../mapping";
import type { Source } from "./samples";

/** The tag documents of each table, from the columns of its first file. */
export function importTags(
  model: ProposeImportResponse,
  sources: Source[],
  { language, taken }: { language: string; taken: string[] },
): Map<string, string[]> {
  const documents = new Map<string, string[]>();
  const names = [...taken];
  for (const { target, samples } of model.tables) {
    const source = sources[samples[0] ?? -1];
    const proposed = model.columns.filter(({ sample }) => sample === samples[0]);
    if (!source?.upload || !target?.create || target.kind !== "attributes") continue;
    const { table, exclude, rename, types, identifiers } = target;
    const untagged = [CLEAR, DELETED, ...identifiers.map(({ column }) => column)];
    const columns = source.sample.columns
      .filter(({ name, type }) => type && !exclude.includes(name))
      .map((column) => {
        const name = rename[column.name] ?? column.name;
        return {
          name,
          header: column.header,
          type: types[name] ?? column.type,
          samples: column.values,
          meaning: proposed.find((one) => one.name === column.name)?.meaning,
        };
      })
      .filter(({ name }) => !untagged.includes(name));
    const context = { table, folder: table, language, taken: names };
    const own = tagDocuments(offeredTags(columns), context);
    names.push(...own.map(tagName));
    documents.set(table, own);
  }
  return documents;
}

export const tagName = (document: string) => String(JSON.parse(document).tag);
