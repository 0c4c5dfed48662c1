// The rows that make up a step or an event. A saved view can hold a condition that fits no form.
import type { Expression, Scalar } from "@/api/gen/tagma/segment/v1/expression_pb";
import { readRows } from "@/conditions/model/read";
import { emptyRows, rowsFromScalar, rowsToScalar } from "@/conditions/model/rows";
import { boolean, leaf, packTree, scalar, unpackTree } from "@/conditions/model/tree";
import type { RowSelection } from "@/conditions/model/types";

export interface EventRows extends RowSelection {
  /** A packed `EXISTS (…)` that stands in for the events and filters. */
  formula?: string;
}

const exists = (table: string, condition?: Scalar) =>
  leaf(scalar({ case: "exists", value: { table } }, ...(condition ? [condition] : [])));

/** `EXISTS (SELECT 1 FROM table WHERE …)`. */
export function existsOf(rows: EventRows): Expression {
  return (rows.formula && unpackTree(rows.formula)) || exists(rows.table, rowsToScalar(rows));
}

/** The condition on a row; undefined if every row matches. */
export function filterOf(rows: EventRows): Scalar | undefined {
  const { kind } = existsOf(rows);
  return kind.case === "leaf" ? kind.value.operands[0] : undefined;
}

export const conditionOf = (rows: EventRows): Scalar => filterOf(rows) ?? boolean(true);

export function rowsWhere(table: string, condition?: Scalar): EventRows {
  return (
    rowsFromScalar(table, condition) ?? {
      ...emptyRows(table),
      formula: packTree(exists(table, condition)),
    }
  );
}

/** The inverse of `existsOf`. */
export function rowsOfExists(tree: Expression): EventRows {
  const query = tree.kind.case === "leaf" ? tree.kind.value : undefined;
  if (query?.kind.case !== "exists") return emptyRows();
  const { table, join } = query.kind.value;
  return join
    ? { ...emptyRows(table), formula: packTree(tree) }
    : rowsWhere(table, query.operands[0]);
}

export function isEventRows(value: unknown): boolean {
  const formula: unknown = readRows(value) ? Reflect.get(value as object, "formula") : null;
  return (
    formula === undefined || (typeof formula === "string" && unpackTree(formula) !== undefined)
  );
}
