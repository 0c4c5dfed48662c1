// The funnel form, to and from `funnel_step(…)`. It is plain JSON, so that it fits in the URL.
import {
  CompareOperator,
  type Expression,
  FunnelMode,
  type Scalar,
} from "@/api/gen/tagma/segment/v1/expression_pb";
import { allOf, textOf, treeOf } from "@/api/people";
import { emptyGroup, spanOf } from "@/conditions/model/fromTree";
import { isComplete } from "@/conditions/model/gaps";
import { nodeId } from "@/conditions/model/ids";
import { readGroup, readWindow } from "@/conditions/model/read";
import { emptyRows, rowsComplete } from "@/conditions/model/rows";
import { SPAN_SECONDS } from "@/conditions/model/toTree";
import { compare, conjuncts, leaf, number, scalar, scalarAnd } from "@/conditions/model/tree";
import type { Group, Span, TimeWindow } from "@/conditions/model/types";
import { readWhole } from "@/conditions/model/values";
import { lastDays, splitWindow, windowBounds, windowComplete } from "@/conditions/model/window";
import { type Analysis, audienceOfText, audienceText } from "@/features/analysis/analysis";
import {
  conditionOf,
  type EventRows,
  existsOf,
  filterOf,
  isEventRows,
  rowsOfExists,
  rowsWhere,
} from "@/features/analysis/rows";

export interface Step {
  id: string;
  rows: EventRows;
  /** The column by which the funnel is split. At most one step has it. */
  split?: string;
}

export interface FunnelForm {
  steps: Step[];
  /** The maximum time from the first step to the last. */
  window: Span;
  /** The period that all steps must be in. */
  period: TimeWindow;
  modes: FunnelMode[];
  /** The maximum time between two steps. */
  gap?: Span;
  /** Rows that break the chain. */
  exclude?: EventRows;
  /** The only rows that are considered. */
  only?: EventRows;
  audience: Group;
  breakdown: string[];
  /** The options of the saved view that the form does not edit. */
  options?: Record<string, string>;
}

export const newStep = (rows: EventRows = emptyRows()): Step => ({ id: nodeId(), rows });

export const copyOf = ({ rows }: Step): Step =>
  newStep({ ...rows, filters: rows.filters.map((filter) => ({ ...filter, id: nodeId() })) });

const initial: FunnelForm = {
  steps: [newStep(), newStep()],
  window: { amount: "7", unit: "day" },
  period: lastDays(30),
  // Otherwise a single purchase would count as a purchase and a repeat purchase.
  modes: [FunnelMode.ONCE],
  audience: emptyGroup(),
  breakdown: [],
};

export const chosenSteps = (form: FunnelForm) => form.steps.filter(({ rows }) => rows.table);
export const tableOf = (form: FunnelForm) => chosenSteps(form)[0]?.rows.table;

/** The tables of the steps and of the exclusion. */
export function tablesOf(form: FunnelForm): string[] {
  const tables = [...form.steps.map(({ rows }) => rows.table), form.exclude?.table ?? ""];
  return [...new Set(tables.filter(Boolean))];
}

/** Applies a change. `only` names columns of one table, so it is removed if the tables change. */
export function changed(form: FunnelForm, changes: Partial<FunnelForm>): FunnelForm {
  const next = { ...form, ...changes };
  const [before, after] = [tablesOf(form), tablesOf(next)];
  const keeps = before.length === 0 || after.every((table) => before.includes(table));
  return keeps ? next : { ...next, only: undefined };
}

export function withStep(form: FunnelForm, id: string, rows: EventRows): FunnelForm {
  const edited = (step: Step): Step =>
    step.rows.table === rows.table ? { ...step, rows } : { id, rows };
  return changed(form, { steps: form.steps.map((step) => (step.id === id ? edited(step) : step)) });
}

/** Splits by a column of one step; without a step, by nothing. */
export function withSplit(form: FunnelForm, stepId?: string, split?: string): FunnelForm {
  return {
    ...form,
    steps: form.steps.map(({ id, rows }) => (id === stepId ? { id, rows, split } : { id, rows })),
  };
}

/** The split of the request, which numbers only the chosen steps. */
export function splitOf(form: FunnelForm): { step: number; column: string } | undefined {
  return chosenSteps(form).flatMap(({ split }, index) =>
    split ? [{ step: index + 1, column: split }] : [],
  )[0];
}

/** A step in the funnel's own table is a row condition, and one in another table an `EXISTS`. */
function operandOf(table: string, rows: EventRows): Scalar {
  const { kind } = existsOf(rows);
  return rows.table !== table && kind.case === "leaf" ? kind.value : conditionOf(rows);
}

function rowsOfOperand(table: string, operand?: Scalar): EventRows {
  return operand?.kind.case === "exists" ? rowsOfExists(leaf(operand)) : rowsWhere(table, operand);
}

function seconds({ amount, unit }: Span): bigint | undefined {
  const whole = readWhole(amount, 0, Number.MAX_SAFE_INTEGER / SPAN_SECONDS.day);
  return whole === undefined ? undefined : BigInt(whole * SPAN_SECONDS[unit]);
}

/** The `funnel_step(…)` of the chosen steps; undefined without a step, or with an invalid time. */
export function funnelCall(form: FunnelForm): Scalar | undefined {
  const [table, windowS, gapS] = [
    tableOf(form),
    seconds(form.window),
    form.gap && seconds(form.gap),
  ];
  if (!table || windowS === undefined || (form.gap && gapS === undefined)) return undefined;
  if (!windowComplete(form.period)) return undefined;
  const exclude = form.exclude?.table ? operandOf(table, form.exclude) : undefined;
  const only = form.only?.table ? filterOf(form.only) : undefined;
  const where = scalarAnd([...conjuncts(only), ...windowBounds(form.period)]);
  const value = {
    table,
    windowS,
    gapS,
    modes: form.modes,
    hasExclude: !!exclude,
    hasWhere: !!where,
  };
  const options = [exclude, where].filter((operand) => operand !== undefined);
  return scalar(
    { case: "funnelStep", value },
    ...chosenSteps(form).map(({ rows }) => operandOf(table, rows)),
    ...options,
  );
}

/** The inverse of `funnelCall`. */
export function formOfCall(tree: Expression): FunnelForm {
  const call = tree.kind.case === "leaf" ? tree.kind.value : undefined;
  if (call?.kind.case !== "funnelStep") return initial;
  const { table, windowS, gapS, modes, hasExclude, hasWhere } = call.kind.value;
  const operands = [...call.operands];
  const { rest, window: period } = splitWindow(conjuncts(hasWhere ? operands.pop() : undefined));
  const exclude = hasExclude ? rowsOfOperand(table, operands.pop()) : undefined;
  return {
    ...initial,
    steps: operands.map((step) => newStep(rowsOfOperand(table, step))),
    window: spanOf(windowS),
    period,
    modes,
    gap: gapS === undefined ? undefined : spanOf(gapS),
    exclude,
    only: rest.length ? rowsWhere(table, scalarAnd(rest)) : undefined,
  };
}

/** The people of the audience who completed at least, or exactly, this many steps. */
export function peopleAt(
  call: Scalar,
  audience: Expression | undefined,
  steps: number,
  exactly = false,
): Expression {
  const operator = exactly ? CompareOperator.EQ : CompareOperator.GT_EQ;
  const reached = leaf(compare(operator, call, number(String(steps))));
  return audience ? allOf(audience, reached) : reached;
}

function isForm(value: unknown): boolean {
  const { steps, window, period, modes, gap, exclude, only, audience, breakdown } = Object(
    value,
  ) as FunnelForm;
  const isSpan = (span?: Span) =>
    typeof span?.amount === "string" && Object.hasOwn(SPAN_SECONDS, span.unit);
  return (
    [steps, modes, breakdown].every(Array.isArray) &&
    steps.every((step) => typeof step?.id === "string" && isEventRows(step.rows)) &&
    steps.every(({ split = "" }) => typeof split === "string") &&
    modes.every(Number.isInteger) &&
    breakdown.every((tag) => typeof tag === "string") &&
    isSpan(window) &&
    (gap === undefined || isSpan(gap)) &&
    [exclude, only].every((rows) => rows === undefined || isEventRows(rows)) &&
    Boolean(readWindow(period) && readGroup(audience))
  );
}

export const funnel: Analysis<FunnelForm> = {
  kind: "funnel",
  initial,
  isForm,
  isComplete: (form) =>
    funnelCall(form) !== undefined &&
    [...form.steps.map(({ rows }) => rows), form.exclude, form.only].every(
      (rows) => !rows || rowsComplete(rows),
    ) &&
    isComplete(form.audience),
  async fromView(keys) {
    const form = formOfCall(await treeOf({ expr: keys.funnel ?? "" }));
    const { split_step: step, split_column: column, ...options } = keys.options ?? {};
    return {
      ...withSplit(form, form.steps[Number(step) - 1]?.id, column),
      audience: await audienceOfText(keys.audience),
      breakdown: keys.breakdown ?? [],
      options,
    };
  },
  async toView(form) {
    const call = funnelCall(form);
    const split = splitOf(form);
    const options = split
      ? { ...form.options, split_step: String(split.step), split_column: split.column }
      : form.options;
    return {
      funnel: call && (await textOf({ tree: leaf(call) })),
      audience: await audienceText(form.audience),
      breakdown: form.breakdown.length ? form.breakdown : undefined,
      options: Object.keys(options ?? {}).length ? options : undefined,
    };
  },
};
