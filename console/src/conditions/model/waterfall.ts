// The audience after each top-level condition.
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { join, nodeTree } from "./toTree";
import type { ConditionNode, Group } from "./types";

export interface WaterfallStep {
  node: ConditionNode;
  /** This condition combined with those before it. */
  tree: Expression;
}

export function waterfall(group: Group): WaterfallStep[] {
  const trees: Expression[] = [];
  return group.items.flatMap((node) => {
    const own = nodeTree(node);
    if (!own) return [];
    trees.push(own);
    return [{ node, tree: join(group.op, [...trees]) ?? own }];
  });
}
