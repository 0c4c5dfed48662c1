// The funnel form keeps every part of a `funnel_step(…)`, and rejects what is not a form.
import { expect, test } from "vitest";
import { CompareOperator, FunnelMode } from "@/api/gen/tagma/segment/v1/expression_pb";
import { emptyRows } from "@/conditions/model/rows";
import { boolean, column, compare, leaf, scalar, scalarAnd, text } from "@/conditions/model/tree";
import { lastDays, windowBounds } from "@/conditions/model/window";
import { formOfCall, funnel, funnelCall, newStep, splitOf, withSplit, withStep } from "./form";

const steps = ["view", "pay"].map((event) => newStep(emptyRows("events", event)));
const form = { ...funnel.initial, steps };
const is = (name: string, value: string) => compare(CompareOperator.EQ, column(name), text(value));

test("by default, one row fills one step", () => {
  expect(funnelCall(form)?.kind.value).toMatchObject({
    modes: [FunnelMode.ONCE],
    windowS: 604_800n,
  });
});

test("a saved funnel passes through the form and the URL unchanged, even with a custom condition", () => {
  const value = {
    table: "events",
    windowS: 5400n,
    gapS: 61n,
    modes: [],
    hasExclude: true,
    hasWhere: true,
  };
  const custom = compare(CompareOperator.GT, column("paid"), column("price"));
  const where = scalarAnd([is("os", "ios"), ...windowBounds(lastDays(90))]) ?? boolean(true);
  const call = scalar(
    { case: "funnelStep", value },
    boolean(true),
    is("event", "view"),
    custom,
    is("event", "refund"),
    where,
  );
  const opened = JSON.parse(JSON.stringify(formOfCall(leaf(call))));
  expect(funnel.isForm(opened)).toBe(true);
  expect(opened).toMatchObject({ window: { amount: "90", unit: "minute" }, period: lastDays(90) });
  expect(funnelCall(opened)).toEqual(call);
});

test("an unfinished step is left out of the count, and blocks saving", () => {
  const unfinished = { ...form, steps: [...steps, newStep()] };
  expect(funnelCall(unfinished)).toEqual(funnelCall(form));
  expect([form, unfinished].map(funnel.isComplete)).toEqual([true, false]);
  expect(funnelCall({ ...form, window: { amount: "1.5", unit: "day" } })).toBeUndefined();
});

test("steps and the exclusion can be in other tables", () => {
  const filtered = { ...form, exclude: emptyRows("refunds"), only: emptyRows("events", "view") };
  const across = withStep(filtered, steps[1]?.id ?? "", emptyRows("visits", "arrived"));
  expect(across.only).toBeUndefined();
  const call = funnelCall(across) ?? boolean(false);
  expect(call.operands.slice(0, 3)).toEqual([
    is("event", "view"),
    scalar({ case: "exists", value: { table: "visits" } }, is("event", "arrived")),
    scalar({ case: "exists", value: { table: "refunds" } }),
  ]);
  const opened = formOfCall(leaf(call));
  expect(opened.steps.map(({ rows }) => rows.table)).toEqual(["events", "visits"]);
  expect(funnelCall(opened)).toEqual(call);
});

test("a damaged URL is not a form", () => {
  const damaged = [
    null,
    3,
    {},
    { ...form, steps: [null] },
    { ...form, window: { amount: "1", unit: "constructor" } },
    { ...form, gap: null },
  ];
  expect(damaged.filter(funnel.isForm)).toEqual([]);
});

test("a split moves with its step, and ends when the step reads something else", () => {
  const id = steps[1]?.id ?? "";
  const split = withSplit(form, id, "os");
  expect(splitOf(split)).toEqual({ step: 2, column: "os" });
  expect(splitOf({ ...split, steps: [newStep(), ...split.steps.toReversed()] })?.step).toBe(1);
  expect(splitOf(withStep(split, id, emptyRows("events", "cart")))?.column).toBe("os");
  expect(splitOf(withStep(split, id, emptyRows("purchase")))).toBeUndefined();
});
