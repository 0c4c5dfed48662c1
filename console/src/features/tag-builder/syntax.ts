// Documents hold conditions as text and the form holds trees. Only the server converts between them.
import type { Expression, Scalar } from "@/api/gen/tagma/segment/v1/expression_pb";
import { textOf, treeOf } from "@/api/people";
import { leaf, packTree, scalar } from "@/conditions/model/tree";

export interface Syntax {
  parse(text: string): Promise<Expression>;
  print(tree: Expression): Promise<string>;
  parseRow(text: string): Promise<Scalar | undefined>;
  printRow(condition: Scalar): Promise<string>;
}

const PRINTED_MAX = 500;
const printed = new Map<string, string>();

/** A change to one layer must not print all the others again. */
async function print(tree: Expression): Promise<string> {
  const key = packTree(tree);
  const text = printed.get(key) ?? (await textOf({ tree }));
  if (printed.size >= PRINTED_MAX) printed.clear();
  printed.set(key, text);
  return text;
}

// Columns can be named only inside a subquery, so a row condition is converted inside one.
const WRAPPER = "EXISTS (SELECT 1 FROM t WHERE ";

async function printRow(condition: Scalar): Promise<string> {
  const text = await print(leaf(scalar({ case: "exists", value: { table: "t" } }, condition)));
  return text.slice(WRAPPER.length, -1);
}

async function parseRow(text: string): Promise<Scalar | undefined> {
  const { kind } = await treeOf({ expr: `${WRAPPER}${text}\n)` });
  return kind.case === "leaf" && kind.value.kind.case === "exists"
    ? kind.value.operands[0]
    : undefined;
}

export const serverSyntax: Syntax = {
  parse: (expr) => treeOf({ expr }),
  print,
  parseRow,
  printRow,
};
