// The user's corrections of a proposed mapping, and the outcome grouped for display.
import type { MappedDocument, MissingInput } from "@/api/gen/tagma/catalog/v1/project_service_pb";

/** Targets by `TABLE`, `TABLE.COLUMN` or `TABLE:EVENT`. An empty target means none. */
export type Choices = Record<string, string>;

export const tableOf = (key: string) => key.split(/[.:]/)[0] ?? key;

/** Another table makes the choices for its columns void, and an event has only one counterpart. */
export function withChoice(choices: Choices, key: string, target: string): Choices {
  const table = tableOf(key);
  const kept = Object.entries(choices).filter(([other, value]) => {
    if (key === table) return tableOf(other) !== table;
    const isEvent = (one: string) => one.startsWith(`${table}:`);
    return !(target && value === target && isEvent(key) && isEvent(other));
  });
  return { ...Object.fromEntries(kept), [key]: target };
}

export interface Cause {
  input: MissingInput;
  leftOut: MappedDocument[];
  /** Installed without the parts that need `input`. */
  reduced: MappedDocument[];
}

/** The causes, those that leave out the most first. */
export function causesOf(documents: readonly MappedDocument[]): Cause[] {
  const causes = new Map<string, Cause>();
  for (const document of documents) {
    for (const input of document.missing) {
      const id = `${input.kind} ${input.key}`;
      const cause = causes.get(id) ?? { input, leftOut: [], reduced: [] };
      cause[document.state === "new" ? "reduced" : "leftOut"].push(document);
      causes.set(id, cause);
    }
  }
  return [...causes.values()].sort((a, b) => b.leftOut.length - a.leftOut.length);
}
