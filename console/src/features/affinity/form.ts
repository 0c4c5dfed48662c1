// The affinity form, which is plain JSON so that it fits in the URL, and its request.
import type { BusinessEvent } from "@/api/businessEvents";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { expressionOf } from "@/api/people";
import {
  emptyGroup,
  emptyRows,
  type Group,
  isComplete,
  type RowSelection,
  readGroup,
  readRows,
  readWindow,
  rowsComplete,
  rowsToScalar,
  type TimeWindow,
  windowComplete,
} from "@/conditions";
import { leaf, scalar } from "@/conditions/model/tree";
import { audienceTree } from "@/features/analysis/analysis";

export const ITEM_LIMITS = ["20", "50", "100", "250"];
export const PEOPLE_MINIMUMS = ["1", "10", "30", "100", "1000"];
export const RULES_MAX = 1000;

export interface AffinityForm {
  fromTag: boolean;
  rows: RowSelection;
  window: TimeWindow;
  column: string;
  tag: string;
  /** Empty: rules from every item. */
  item: string;
  items: string;
  minimum: string;
  audience: Group;
}

export const initial: AffinityForm = {
  fromTag: false,
  rows: emptyRows(),
  window: { kind: "all" },
  column: "",
  tag: "",
  item: "",
  items: "50",
  minimum: "10",
  audience: emptyGroup(),
};

/** The form that opens on the categories of a purchase. */
export function onPurchase({ name, categoryProperty }: BusinessEvent): AffinityForm {
  return { ...initial, rows: emptyRows(name), column: categoryProperty };
}

export function isForm(value: unknown): boolean {
  const form = Object(value) as AffinityForm;
  return (
    Boolean(readRows(form.rows) && readWindow(form.window) && readGroup(form.audience)) &&
    [form.column, form.tag, form.item].every((text) => typeof text === "string") &&
    ITEM_LIMITS.includes(form.items) &&
    PEOPLE_MINIMUMS.includes(form.minimum)
  );
}

/** Whether everything that the user started to fill in is part of the result. */
export const isFinished = ({ fromTag, rows, window, audience }: AffinityForm) =>
  isComplete(audience) && (fromTag || (rowsComplete(rows) && windowComplete(window)));

export function requestOf(form: AffinityForm) {
  const input = (tree?: Expression) => tree && { expression: expressionOf({ tree }) };
  const filter = rowsToScalar(form.rows, windowComplete(form.window) ? form.window : undefined);
  const rows = leaf(
    scalar({ case: "exists", value: { table: form.rows.table } }, ...(filter ? [filter] : [])),
  );
  return {
    ...(form.fromTag ? { tag: form.tag } : { rows: input(rows), column: form.column }),
    audience: input(audienceTree(form.audience)),
    item: form.item,
    itemsMax: Number(form.items),
    peopleMin: BigInt(form.minimum),
    limit: RULES_MAX,
  };
}
