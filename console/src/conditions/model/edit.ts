// Changes to a group. Nodes are immutable, and those that a change does not touch keep their identity.
import { emptyGroup } from "./fromTree";
import { nodeId } from "./ids";
import type { ConditionNode, Group, Junction } from "./types";
import { allNodes, childGroup, findPlace, idsWithin } from "./walk";

/** Where a node can go: into a group at an index, or beside a card in a new group. */
export type Target = { group: string; index: number } | { beside: string };

export const opposite = (op: Junction): Junction => (op === "and" ? "or" : "and");

/** Changes the group with this id, which can be the root. */
export function changeGroup(root: Group, id: string, change: (group: Group) => Group): Group {
  if (root.id === id) return change(root);
  const items = root.items.map((node): ConditionNode => {
    if (node.kind === "group") return changeGroup(node, id, change);
    if (node.kind !== "top" && node.kind !== "sample") return node;
    const within = changeGroup(node.within, id, change);
    return within === node.within ? node : { ...node, within };
  });
  return items.every((node, index) => node === root.items[index]) ? root : { ...root, items };
}

function splice(
  root: Group,
  group: string,
  index: number,
  removed: number,
  added: ConditionNode[],
): Group {
  return changeGroup(root, group, (parent) => ({
    ...parent,
    items: [...parent.items.slice(0, index), ...added, ...parent.items.slice(index + removed)],
  }));
}

/** Replaces a node by any number of nodes. */
export function replace(
  root: Group,
  id: string,
  by: (node: ConditionNode, parent: Group) => ConditionNode[],
): Group {
  const place = findPlace(root, id);
  return place ? splice(root, place.parent.id, place.index, 1, by(place.node, place.parent)) : root;
}

export const remove = (root: Group, id: string): Group => replace(root, id, () => []);

export function insert(root: Group, target: Target, node: ConditionNode): Group {
  if ("group" in target) return splice(root, target.group, target.index, 0, [node]);
  return replace(root, target.beside, (other, parent) => [
    emptyGroup(opposite(parent.op), [other, node]),
  ]);
}

/** Moves a node. An index counts the node in its old place. A group that is left with nothing to combine is dissolved. */
export function move(root: Group, id: string, target: Target): Group {
  const from = findPlace(root, id);
  const targetId = "group" in target ? target.group : target.beside;
  const exists =
    targetId === root.id ||
    allNodes(root).some((node) => [node.id, childGroup(node)?.id].includes(targetId));
  if (!from || !exists || idsWithin(from.node).has(targetId)) return root;
  const later = "group" in target && target.group === from.parent.id && target.index > from.index;
  const adjusted = later ? { ...target, index: target.index - 1 } : target;
  if ("group" in adjusted && adjusted.group === from.parent.id && adjusted.index === from.index)
    return root;
  const moved = insert(remove(root, id), adjusted, from.node);
  const source = findPlace(moved, from.parent.id)?.node;
  if (source?.kind !== "group" || source.items.length > 1) return moved;
  const needed = source.items.length === 1 && (source.excluded || source.disabled);
  return needed ? moved : ungroup(moved, source.id);
}

export type Step = "up" | "down" | "out" | "join";

/** The target of a menu command that does what a drag does, or undefined if it does not apply. */
export function stepTarget(root: Group, id: string, step: Step): Target | undefined {
  const place = findPlace(root, id);
  if (!place) return undefined;
  const { parent, index } = place;
  if (step === "up") return index > 0 ? { group: parent.id, index: index - 1 } : undefined;
  if (step === "down")
    return index + 1 < parent.items.length ? { group: parent.id, index: index + 2 } : undefined;
  if (step === "out") {
    const owner = allNodes(root).find((node) => childGroup(node) === parent);
    const outer = owner && findPlace(root, owner.id);
    return outer && { group: outer.parent.id, index: outer.index + 1 };
  }
  const previous = parent.items[index - 1];
  if (previous?.kind === "group") return { group: previous.id, index: previous.items.length };
  return previous && { beside: previous.id };
}

/** A deep copy in which every card, group, filter and step has a new id. */
export function copyOf(node: ConditionNode): ConditionNode {
  return JSON.parse(JSON.stringify(node), (key, value) => (key === "id" ? nodeId() : value));
}

export const duplicate = (root: Group, id: string): Group =>
  replace(root, id, (node) => [node, copyOf(node)]);

export const wrap = (root: Group, id: string): Group =>
  replace(root, id, (node, parent) => [emptyGroup(opposite(parent.op), [node])]);

export const ungroup = (root: Group, id: string): Group =>
  replace(root, id, (node) => (node.kind === "group" ? node.items : [node]));

/** Makes the conditions above a top or sample card its candidates. */
export function absorbPreceding(root: Group, id: string): Group {
  const place = findPlace(root, id);
  if (!place || (place.node.kind !== "top" && place.node.kind !== "sample")) return root;
  const { node, parent, index } = place;
  const within = {
    ...node.within,
    op: parent.op,
    items: [...parent.items.slice(0, index), ...node.within.items],
  };
  return splice(root, parent.id, 0, index + 1, [{ ...node, within }]);
}

/**
 * Appends a node to a group. A value of a tag that the group already tests for other values joins that
 * card, because no person has two values of one tag. Returns the id of the card that holds the addition.
 */
export function append(
  root: Group,
  groupId: string,
  node: ConditionNode,
): { root: Group; id: string } {
  let id = node.id;
  const isChoice = (each: ConditionNode) =>
    each.kind === "tag" && each.test.op === "in" && !each.excluded && !each.disabled;
  const changed = changeGroup(root, groupId, (group) => {
    const twin = group.items.find(
      (item) =>
        item.kind === "tag" && node.kind === "tag" && item.tag === node.tag && isChoice(item),
    );
    if (
      twin?.kind !== "tag" ||
      node.kind !== "tag" ||
      !isChoice(node) ||
      node.test.values.length === 0
    ) {
      return { ...group, items: [...group.items, node] };
    }
    id = twin.id;
    const test = { ...twin.test, values: [...new Set([...twin.test.values, ...node.test.values])] };
    return {
      ...group,
      items: group.items.map((item) => (item === twin ? { ...twin, test } : item)),
    };
  });
  return { root: changed, id };
}
