// Joins the flat results of `Explain` with the tree of conditions that they belong to.
import { type Expression, SetOperator } from "@/api/gen/tagma/segment/v1/expression_pb";
import type { LeafTruth } from "@/api/gen/tagma/segment/v1/segment_service_pb";

export type Verdict =
  | { kind: "all" | "any" | "not"; holds: boolean; parts: Verdict[] }
  | { kind: "condition"; holds: boolean; tree: Expression; truth?: LeafTruth };

/** `leaves` are in written order, and `tree` is in normal form. */
export function verdictOf(tree: Expression, leaves: LeafTruth[]): Verdict {
  const remaining = leaves.values();
  function visit(node: Expression): Verdict {
    if (node.kind.case !== "operator") {
      const truth = remaining.next().value;
      return { kind: "condition", holds: truth?.holds ?? false, tree: node, truth };
    }
    const parts = node.operands.map(visit);
    switch (node.kind.value) {
      case SetOperator.AND:
        return { kind: "all", holds: parts.every((part) => part.holds), parts };
      case SetOperator.OR:
        return { kind: "any", holds: parts.some((part) => part.holds), parts };
      case SetOperator.NOT:
        return { kind: "not", holds: !parts[0]?.holds, parts };
      default:
        return { kind: "condition", holds: node.kind.value === SetOperator.ALL, tree: node };
    }
  }
  return visit(tree);
}
