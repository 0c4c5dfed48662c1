// The documents of a template, grouped by what an installation does with them.
import type { MappedDocument, MissingInput } from "@/api/gen/tagma/catalog/v1/project_service_pb";

/** An outdated document without a revision is maintained in a repository. */
export const isInstallable = ({ state, revision }: MappedDocument) =>
  state === "new" || (state === "outdated" && revision > 0n);

export interface Cause {
  input: MissingInput;
  leftOut: MappedDocument[];
  /** Installed without the parts that need `input`. */
  reduced: MappedDocument[];
}

/** What documents wait for, with the causes that leave out the most first. */
export function causesOf(documents: readonly MappedDocument[]): Cause[] {
  const causes = new Map<string, Cause>();
  for (const document of documents) {
    for (const input of document.missing) {
      const id = `${input.kind} ${input.key}`;
      const cause = causes.get(id) ?? { input, leftOut: [], reduced: [] };
      cause[document.state === "left_out" ? "leftOut" : "reduced"].push(document);
      causes.set(id, cause);
    }
  }
  return [...causes.values()].sort((a, b) => b.leftOut.length - a.leftOut.length);
}
