// Converts between trees and text. The server owns the segment language's syntax.
import { call, useLoad } from "@/api";
import type { Scalar } from "@/api/gen/tagma/segment/v1/expression_pb";
import type { SyntaxError as ParseError } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { textOf, treeOf } from "@/api/people";
import { useErrorText } from "@/i18n/errors";
import { leaf, scalar, unpackTree } from "./model/tree";
import type { ConditionNode } from "./model/types";
import { allNodes, childGroup } from "./model/walk";
import type { Printed } from "./sentences";

// Columns can be named only inside a subquery, so a row condition is converted inside one.
const WRAPPER = "EXISTS (SELECT 1 FROM t WHERE ";

export async function printRowCondition(_table: string, condition: Scalar): Promise<string> {
  const printed = await textOf({
    tree: leaf(scalar({ case: "exists", value: { table: "t" } }, condition)),
  });
  return printed.slice(WRAPPER.length, -1);
}

/** The tree of a row condition, or undefined if the text is empty or more than a condition. Throws on a syntax error. */
export async function parseRowCondition(_table: string, text: string): Promise<Scalar | undefined> {
  if (!text.trim()) return undefined;
  const { kind } = await treeOf({ expr: `${WRAPPER}${text}\n)` });
  return kind.case === "leaf" && kind.value.kind.case === "exists"
    ? kind.value.operands[0]
    : undefined;
}

/** Parses text that is not blank. `data.text` tells which text the outcome belongs to. */
export function useParsed(text: string) {
  return useLoad(
    ["parse", text],
    async ({ signal }) => {
      const { outcome } = await call(SegmentService.method.parse, { expr: text }, { signal });
      return { text, outcome };
    },
    { enabled: text.trim() !== "" },
  );
}

export function useSyntaxErrorText(): (error: ParseError) => string {
  const errorText = useErrorText();
  return (error) =>
    errorText([error.problem, error.hint].filter(Boolean).join("; "), error.diagnostic);
}

/** The text of the formula cards in a node that were not typed. */
export function usePrinted(node: ConditionNode): Printed {
  const inner = childGroup(node);
  const packed = [node, ...(inner ? allNodes(inner) : [])].flatMap((each) =>
    each.kind === "formula" && each.text === undefined && each.tree ? [each.tree] : [],
  );
  async function print(key: string, signal: AbortSignal): Promise<[string, string]> {
    const tree = unpackTree(key);
    return [key, tree ? await textOf({ tree }, { signal }) : ""];
  }
  return useLoad(
    ["print formulas", packed],
    async ({ signal }) => new Map(await Promise.all(packed.map((key) => print(key, signal)))),
    { enabled: packed.length > 0 },
  ).data;
}
