// Selections of rows (events and column filters), to and from row conditions.
import { LogicOperator, type Scalar } from "@/api/gen/tagma/segment/v1/expression_pb";
import { nodeId } from "./ids";
import { column, conjuncts, descendants, scalarAnd, scalarOr } from "./tree";
import type { Gap, RowFilter, RowSelection, TimeWindow } from "./types";
import { testFromScalar, testGap, testToScalar } from "./valueTest";
import { windowBounds } from "./window";

export function emptyRows(table = "", event?: string): RowSelection {
  return { table, events: event === undefined ? [] : [event], match: "and", filters: [] };
}

export function rowsGap(rows: RowSelection): Gap | undefined {
  return rows.table ? rows.filters.map((filter) => testGap(filter.test)).find(Boolean) : "event";
}

export const rowsComplete = (rows: RowSelection): boolean => !rowsGap(rows);

/** The conditions on a row: the event, then the complete filters. */
export function rowConjuncts(rows: RowSelection): Scalar[] {
  const events = rows.events.length
    ? [testToScalar(column("event"), { op: "in", type: "text", values: rows.events })]
    : [];
  const filters = rows.filters
    .filter((filter) => !testGap(filter.test))
    .map((filter) => testToScalar(column(filter.column), filter.test));
  const any = rows.match === "or" && scalarOr(filters);
  return [...events, ...(any ? [any] : filters)];
}

/** The row condition, or undefined if every row matches. */
export function rowsToScalar(
  rows: RowSelection,
  window: TimeWindow = { kind: "all" },
): Scalar | undefined {
  return scalarAnd([...rowConjuncts(rows), ...windowBounds(window)]);
}

function filterFromScalar(condition: Scalar): RowFilter | undefined {
  const subject = descendants(condition).find((node) => node.kind.case === "column");
  if (subject?.kind.case !== "column" || subject.kind.value.table) return undefined;
  const test = testFromScalar(condition, subject);
  return test && { id: nodeId(), column: subject.kind.value.name, test };
}

/** The selection with these conjuncts, or undefined if they do not fit the form. */
export function rowsFromConjuncts(table: string, parts: Scalar[]): RowSelection | undefined {
  const head = parts[0] && filterFromScalar(parts[0]);
  const isEvent =
    head?.column === "event" &&
    head.test.op === "in" &&
    head.test.type === "text" &&
    !head.test.longForm;
  const rest = parts.slice(isEvent ? 1 : 0);
  const only = rest.length === 1 ? rest[0] : undefined;
  const any =
    only?.kind.case === "logic" && only.kind.value === LogicOperator.OR && only.operands.length > 1;
  const filters = (any ? only.operands : rest).map(filterFromScalar);
  if (!filters.every((filter) => filter !== undefined)) return undefined;
  return { table, events: isEvent ? head.test.values : [], match: any ? "or" : "and", filters };
}

export function rowsFromScalar(table: string, condition?: Scalar): RowSelection | undefined {
  const kind = condition?.kind;
  const isTrue =
    kind?.case === "literal" &&
    kind.value.value.value === true &&
    kind.value.value.case === "boolean";
  return rowsFromConjuncts(table, isTrue ? [] : conjuncts(condition));
}
