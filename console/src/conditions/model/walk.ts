// Finds nodes in a group.
import type { ConditionNode, Group } from "./types";

/** The group that holds a node's children: itself, or the candidates of a top or sample card. */
export function childGroup(node: ConditionNode): Group | undefined {
  if (node.kind === "group") return node;
  return node.kind === "top" || node.kind === "sample" ? node.within : undefined;
}

/** All cards and groups below `group`, in written order. */
export function allNodes(group: Group): ConditionNode[] {
  return group.items.flatMap((node) => {
    const inner = childGroup(node);
    return [node, ...(inner ? allNodes(inner) : [])];
  });
}

export interface Place {
  node: ConditionNode;
  parent: Group;
  index: number;
}

export function findPlace(group: Group, id: string): Place | undefined {
  for (const [index, node] of group.items.entries()) {
    if (node.id === id) return { node, parent: group, index };
    const inner = childGroup(node);
    const found = inner && findPlace(inner, id);
    if (found) return found;
  }
  return undefined;
}

/** The ids of a node, of everything inside it, and of their groups: places that it cannot move to. */
export function idsWithin(node: ConditionNode): Set<string> {
  const inner = childGroup(node);
  const nodes = [node, ...(inner ? allNodes(inner) : [])];
  return new Set(nodes.flatMap((each) => [each.id, childGroup(each)?.id ?? each.id]));
}
