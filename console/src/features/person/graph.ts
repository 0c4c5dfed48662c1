// A person's identity as a tree: the current OneID, the OneIDs merged into it, their identifiers.
import type { Evidence, ExplainResponse } from "@/api/gen/tagma/identity/v1/identity_service_pb";

export type GraphNode =
  | { id: string; kind: "current" | "merged"; value: string }
  | { id: string; kind: "identifier"; type: string; value: string };

export interface GraphLink {
  parent: string;
  child: GraphNode;
  evidence: Evidence | undefined;
}

export interface IdentityTree {
  root: GraphNode;
  /** Breadth first, so that every prefix is a tree, too. */
  links: GraphLink[];
}

export function identityTree({ oneid, identifiers, merges }: ExplainResponse): IdentityTree {
  const links: GraphLink[] = [];
  const reached = new Set([oneid]);
  const standing = merges.filter((merge) => merge.undoneLogIndex === undefined);
  const known = new Set([oneid, ...standing.map((merge) => merge.loserOneid)]);
  // A re-resolution can leave evidence that names a OneID outside this person.
  const parentOf = (other: bigint) => (known.has(other) ? other : oneid);
  for (const person of reached) {
    const parent = String(person);
    for (const [index, { type, value, originOneid, evidence }] of identifiers.entries()) {
      if (parentOf(originOneid) !== person) continue;
      // Masked values can be equal, so the position is the ID.
      const child = { id: `identifier-${index}`, kind: "identifier", type, value } as const;
      links.push({ parent, child, evidence });
    }
    for (const { loserOneid, survivorOneid, evidence } of standing) {
      if (parentOf(survivorOneid) !== person || reached.has(loserOneid)) continue;
      reached.add(loserOneid);
      const id = String(loserOneid);
      links.push({ parent, child: { id, kind: "merged", value: id }, evidence });
    }
  }
  return { root: { id: String(oneid), kind: "current", value: String(oneid) }, links };
}
