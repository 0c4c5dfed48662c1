// The paths form, to and from `path_step(…)`. It is plain JSON, so that it fits in the URL.
import { call } from "@/api";
import { BusinessEventService } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { CatalogService, type Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { textOf, treeOf } from "@/api/people";
import { emptyGroup } from "@/conditions/model/fromTree";
import { isComplete } from "@/conditions/model/gaps";
import { readGroup, readWindow } from "@/conditions/model/read";
import { emptyRows, rowsComplete } from "@/conditions/model/rows";
import {
  column,
  conjuncts,
  leaf,
  packTree,
  scalar,
  scalarAnd,
  unpackTree,
} from "@/conditions/model/tree";
import type { Group, TimeWindow } from "@/conditions/model/types";
import { lastDays, splitWindow, windowBounds, windowComplete } from "@/conditions/model/window";
import { type Analysis, audienceOfText, audienceText } from "@/features/analysis/analysis";
import {
  conditionOf,
  type EventRows,
  filterOf,
  isEventRows,
  rowsWhere,
} from "@/features/analysis/rows";

/** The options of the form's lists. A gap is in seconds, and 0 is no limit. */
export const CHOICES = {
  direction: ["after", "before"],
  occurrence: ["first", "last"],
  steps: ["1", "2", "3", "4", "5", "6", "8", "10"],
  branches: ["3", "5", "10", "20"],
  gap: ["0", "1800", "86400", "604800", "2592000"],
} as const;

/** A saved view can have other numbers than the lists offer. */
export const NUMBERS = ["steps", "branches", "gap"] as const;

export interface PathsForm extends Record<(typeof NUMBERS)[number], string> {
  direction: (typeof CHOICES.direction)[number];
  occurrence: (typeof CHOICES.occurrence)[number];
  start: EventRows;
  period: TimeWindow;
  /** The column that names a step. Ignored if the table has no such column. */
  label: string;
  /** A saved view's label that is not a column, packed. It stands in for `label`. */
  labelFormula?: string;
  /** The only rows that a saved view considers. */
  only?: EventRows;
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

function isForm(value: unknown): boolean {
  const form = Object(value) as PathsForm;
  return (
    CHOICES.direction.includes(form.direction) &&
    CHOICES.occurrence.includes(form.occurrence) &&
    NUMBERS.every((key) => typeof form[key] === "string" && /^\d{1,12}$/.test(form[key])) &&
    (form.only === undefined || isEventRows(form.only)) &&
    (form.labelFormula === undefined || typeof form.labelFormula === "string") &&
    isEventRows(form.start) &&
    typeof form.label === "string" &&
    typeof form.mergeRepeats === "boolean" &&
    Boolean(readWindow(form.period) && readGroup(form.audience))
  );
}

/** The last step of the paths; undefined while the period is incomplete. */
export function pathCall(form: PathsForm, label: string): Expression | undefined {
  if (!windowComplete(form.period)) return undefined;
  const only = conjuncts(form.only && filterOf(form.only));
  const where = scalarAnd([...only, ...windowBounds(form.period)]);
  const formula = form.labelFormula ? unpackTree(form.labelFormula)?.kind : undefined;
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
      formula?.case === "leaf" ? formula.value : column(label),
      ...(where ? [where] : []),
    ),
  );
}

/** The text column that names the steps: the chosen one, else the event column, else the first. */
export function labelOf(
  table: { columns: Table["columns"]; event?: string } | undefined,
  chosen: string,
): string | undefined {
  const texts = table?.columns.filter(({ type }) => type === "text").map(({ name }) => name) ?? [];
  return [chosen, table?.event ?? "", ...texts].find((name) => texts.includes(name));
}

async function findTable(name: string): Promise<Table | undefined> {
  const { tables } = await call(CatalogService.method.listTables, {});
  return tables.find((table) => table.name === name);
}

async function findEvent(name: string) {
  const { events } = await call(BusinessEventService.method.listBusinessEvents, {});
  return events.find((event) => event.name === name);
}

/** The inverse of `pathCall`. Without a label, `label` is the alias of the event column. */
export function formOfCall(tree: Expression): PathsForm {
  const step = tree.kind.case === "leaf" ? tree.kind.value : undefined;
  if (step?.kind.case !== "pathStep") return initial;
  const { table, offset, gapS, fromLast, mergeRepeats, hasLabel, hasWhere } = step.kind.value;
  const operands = [...step.operands];
  const { rest, window: period } = splitWindow(conjuncts(hasWhere ? operands.pop() : undefined));
  const label = hasLabel ? operands.pop() : undefined;
  return {
    ...initial,
    start: rowsWhere(table, operands[0]),
    direction: offset < 0 ? "before" : "after",
    occurrence: fromLast ? "last" : "first",
    period,
    steps: String(Math.abs(offset)),
    gap: String(gapS ?? 0),
    label: label?.kind.case === "column" ? label.kind.value.name : "event",
    labelFormula: label && label.kind.case !== "column" ? packTree(leaf(label)) : undefined,
    only: rest.length ? rowsWhere(table, scalarAnd(rest)) : undefined,
    mergeRepeats,
  };
}

export const pathsAnalysis: Analysis<PathsForm> = {
  kind: "paths",
  initial,
  isForm,
  isComplete: (form) =>
    [form.start, form.only ?? form.start].every(rowsComplete) &&
    windowComplete(form.period) &&
    isComplete(form.audience),
  async fromView({ paths, audience }) {
    const form = formOfCall(await treeOf({ expr: paths?.path ?? "" }));
    const isAlias = form.label === "event";
    return {
      ...form,
      label: (isAlias && (await findTable(form.start.table))?.event) || form.label,
      branches: String(paths?.branches ?? initial.branches),
      audience: await audienceOfText(audience),
    };
  },
  async toView(form) {
    const table = await findTable(form.start.table);
    const source = table ?? (await findEvent(form.start.table));
    const tree = pathCall(form, labelOf(source, form.label) ?? "event");
    return {
      paths: tree && { path: await textOf({ tree }), branches: Number(form.branches) },
      audience: await audienceText(form.audience),
    };
  },
};
