// The keys `table`, `event`, `where` and `days` of a document, to and from a selection of rows.
import { emptyRows, rowConjuncts, rowsFromConjuncts, rowsToScalar } from "@/conditions/model/rows";
import { conjuncts } from "@/conditions/model/tree";
import { readWhole } from "@/conditions/model/values";
import type { RowKeys } from "../tags/document";
import type { Events } from "./form";
import type { Syntax } from "./syntax";

export async function rowKeys({ rows, window, formula }: Events, syntax: Syntax): Promise<RowKeys> {
  const days =
    window.kind === "last" && window.unit === "day" ? readWhole(window.amount) : undefined;
  const condition = rowsToScalar({ ...rows, events: [] }, days ? undefined : window);
  const printed = condition && (await syntax.printRow(condition));
  // The line break ends a comment at the end of the formula.
  const where =
    printed && formula.trim()
      ? `(${formula}\n) AND (${printed})`
      : (printed ?? (formula.trim() || undefined));
  return {
    table: rows.table,
    event: rows.events.length > 0 ? rows.events : undefined,
    where,
    days,
  };
}

/** For a form without a period: conditions on the time stay filters, and `days` is ignored. */
export async function readRowKeys(
  { table, event = [], where = "" }: RowKeys,
  syntax: Syntax,
): Promise<Omit<Events, "window">> {
  const selected = { ...emptyRows(table), events: event };
  const condition = where ? await syntax.parseRow(where) : undefined;
  const rows =
    condition && rowsFromConjuncts(table, [...rowConjuncts(selected), ...conjuncts(condition)]);
  return rows ? { rows, formula: "" } : { rows: selected, formula: where };
}
