// The paths form, and its `path_step(…)`. It is plain JSON, so that it fits in the URL.
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { emptyGroup } from "@/conditions/model/fromTree";
import { readGroup, readWindow } from "@/conditions/model/read";
import { emptyRows } from "@/conditions/model/rows";
import { column, leaf, scalar, scalarAnd } from "@/conditions/model/tree";
import type { Group, TimeWindow } from "@/conditions/model/types";
import { lastDays, windowBounds, windowComplete } from "@/conditions/model/window";
import { conditionOf, type EventRows, isEventRows } from "@/features/event-analysis/rows";

/** The options of the form's lists. A gap is in seconds, and 0 is no limit. */
export const CHOICES = {
  direction: ["after", "before"],
  occurrence: ["first", "last"],
  steps: ["1", "2", "3", "4", "5", "6", "8", "10"],
  branches: ["3", "5", "10", "20"],
  gap: ["0", "1800", "86400", "604800", "2592000"],
} as const;

type Choices = { [Key in keyof typeof CHOICES]: (typeof CHOICES)[Key][number] };

export interface PathsForm extends Choices {
  start: EventRows;
  period: TimeWindow;
  /** The column that names a step. Ignored if the table has no such column. */
  label: string;
  mergeRepeats: boolean;
  audience: Group;
}

export const initial: PathsForm = {
  start: emptyRows(),
  direction: "after",
  occurrence: "first",
  period: lastDays(30),
  steps: "3",
  branches: "5",
  gap: "0",
  label: "",
  mergeRepeats: true,
  audience: emptyGroup(),
};

export function isForm(value: unknown): boolean {
  const form = Object(value) as PathsForm;
  return (
    Object.entries(CHOICES).every(([key, allowed]) =>
      allowed.some((each) => each === Reflect.get(form, key)),
    ) &&
    isEventRows(form.start) &&
    typeof form.label === "string" &&
    typeof form.mergeRepeats === "boolean" &&
    Boolean(readWindow(form.period) && readGroup(form.audience))
  );
}

/** The last step of the paths; undefined while the period is incomplete. */
export function pathCall(form: PathsForm, label: string): Expression | undefined {
  if (!windowComplete(form.period)) return undefined;
  const where = scalarAnd(windowBounds(form.period));
  const value = {
    table: form.start.table,
    offset: Number(form.steps) * (form.direction === "before" ? -1 : 1),
    gapS: BigInt(form.gap) || undefined,
    fromLast: form.occurrence === "last",
    mergeRepeats: form.mergeRepeats,
    hasLabel: true,
    hasWhere: Boolean(where),
  };
  return leaf(
    scalar(
      { case: "pathStep", value },
      conditionOf(form.start),
      column(label),
      ...(where ? [where] : []),
    ),
  );
}
