// Joins saved audiences, lists and their documents into the rows of one table.
import type { Segment } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { Document } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import type { KeptList } from "@/api/gen/tagma/segment/v1/list_service_pb";
import { inList, inSegment, type People } from "@/api/people";
import { paths } from "@/app/paths";

export const KINDS = ["dynamic", "frozen", "uploaded"] as const;

export interface Reader {
  kind: string;
  name: string;
}

export interface AudienceRow {
  kind: (typeof KINDS)[number];
  name: string;
  display: Record<string, string>;
  description: string;
  owner: string;
  people: People;
  path: string;
  readers: Reader[];
  changedUnixUs?: bigint;
  revision?: bigint;
  /** It comes from a repository, so the console does not change it. */
  readOnly: boolean;
}

/** The rows, most recently changed first. */
export function audienceRows(
  segments: Segment[],
  lists: KeptList[],
  documents: Document[],
): AudienceRow[] {
  const byName = new Map(
    documents.filter(({ kind }) => kind === "segment").map((each) => [each.name, each]),
  );
  const saved = segments.map(({ name, display, description, owner }): AudienceRow => {
    const document = byName.get(name);
    return {
      kind: "dynamic",
      name,
      display,
      description,
      owner,
      people: { tree: inSegment(name) },
      path: paths.audience(name),
      readers: document?.readers ?? [],
      changedUnixUs: document?.changedUnixUs,
      revision: document?.revision,
      readOnly: document?.origin !== "console",
    };
  });
  const kept = lists.map(
    ({ name, frozen, changedUnixUs }): AudienceRow => ({
      kind: frozen ? "frozen" : "uploaded",
      name,
      display: {},
      description: "",
      owner: "",
      people: { tree: inList(name) },
      path: paths.list(name),
      readers: documents.filter(({ inputs }) =>
        inputs.some((input) => input.kind === "list" && input.name === name),
      ),
      changedUnixUs,
      readOnly: false,
    }),
  );
  return [...saved, ...kept].sort((a, b) =>
    Number((b.changedUnixUs ?? 0n) - (a.changedUnixUs ?? 0n)),
  );
}
