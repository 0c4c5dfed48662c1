// A saved audience as a document, and the rules for its name.
import { useRpc } from "@/api";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";

/** The keys of a `segment` document. */
export interface SegmentKeys {
  segment: string;
  expr: string;
  display?: Record<string, string>;
  owner?: string;
  description?: string;
  timezone?: string;
  standing?: boolean;
}

export interface SavedAudience {
  keys: SegmentKeys;
  revision: bigint;
  /** False if it comes from a repository. */
  editable: boolean;
}

export function useSavedAudience(name: string | undefined) {
  const query = useRpc(
    DocumentService.method.getDocuments,
    name ? { kind: "segment", names: [name] } : undefined,
  );
  const document = query.data?.documents.find((each) => each.name === name?.toLowerCase());
  const saved: SavedAudience | undefined = document && {
    keys: JSON.parse(document.json),
    revision: document.revision,
    editable: document.origin === "console",
  };
  return { query, saved };
}

const NAME_BYTES_MAX = 128;
const bytes = (text: string) => new TextEncoder().encode(text).length;

export const isName = (name: string): boolean =>
  /^[\p{L}_][\p{L}\p{N}_]*$/u.test(name) && bytes(name) <= NAME_BYTES_MAX;

/** The technical name for a display name, or the empty string if it has no letter or digit. */
export function nameFrom(display: string): string {
  const words =
    display
      .normalize("NFKC")
      .toLowerCase()
      .match(/[\p{L}\p{N}]+/gu) ?? [];
  const letters = [...words.join("_").replace(/^(?=\p{N})/u, "_")].slice(0, NAME_BYTES_MAX);
  while (bytes(letters.join("")) > NAME_BYTES_MAX) letters.pop();
  return letters.join("");
}
