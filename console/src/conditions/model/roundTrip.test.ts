// Trees keep their normal form through cards, and cards reopen as the same cards.
import { create, toJson } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  type Expression,
  ExpressionSchema,
  SetOperator,
} from "@/api/gen/tagma/segment/v1/expression_pb";
import { emptyGroup, fromExpression } from "./fromTree";
import { cardGap, isComplete } from "./gaps";
import { type FieldKind, MENUS, OPERATORS, valueType } from "./operators";
import { randomTrees } from "./randomTrees";
import { readGroup } from "./read";
import { emptyRows } from "./rows";
import { toExpression } from "./toTree";
import type { Card, Test, TimeWindow } from "./types";
import { allNodes } from "./walk";

const { ALL, AND, OR, NOTHING } = SetOperator;
const isOperator = (tree: Expression, value: SetOperator) =>
  tree.kind.case === "operator" && tree.kind.value === value;

/** The part of the server's normal form that concerns sets. Leaves must stay exactly as they are. */
function flattened(tree: Expression): Expression {
  const operands = tree.operands.map(flattened);
  const chain = [AND, OR].find((value) => isOperator(tree, value));
  if (chain === undefined) {
    const chooses = tree.kind.case === "top" || tree.kind.case === "sample";
    return { ...tree, operands: operands.filter((each) => !(chooses && isOperator(each, ALL))) };
  }
  const flat = operands.flatMap((each) => (isOperator(each, chain) ? each.operands : [each]));
  if (flat.length > 1) return { ...tree, operands: flat };
  return (
    flat[0] ??
    create(ExpressionSchema, { kind: { case: "operator", value: chain === AND ? ALL : NOTHING } })
  );
}

test("1,000 random trees keep their normal form through cards and a URL", () => {
  const seen = new Map<string, number>();
  const property = fc.property(randomTrees, (tree) => {
    const cards = readGroup(JSON.parse(JSON.stringify(fromExpression(tree))));
    if (!cards) throw new Error("the cards were rejected");
    for (const { kind } of allNodes(cards)) seen.set(kind, (seen.get(kind) ?? 0) + 1);
    expect(isComplete(cards)).toBe(true);
    expect(toJson(ExpressionSchema, flattened(toExpression(cards)))).toEqual(
      toJson(ExpressionSchema, flattened(tree)),
    );
  });
  fc.assert(property, { numRuns: 1000 });
  // Turning everything into formula cards would also be lossless.
  const kinds = [
    "event",
    "formula",
    "group",
    "growth",
    "list",
    "sample",
    "segment",
    "sequence",
    "tag",
    "top",
  ];
  expect([...seen.keys()].sort()).toEqual(kinds);
});

function expectToReopen(card: Card): void {
  const withoutIds = (value: unknown) =>
    JSON.parse(JSON.stringify(value, (key, each) => (key === "id" ? undefined : each)));
  expect(cardGap(card)).toBeUndefined();
  const [found] = fromExpression(toExpression(emptyGroup("and", [card]))).items;
  expect(withoutIds(found)).toEqual(withoutIds(card));
}

const offered = Object.entries(MENUS).flatMap(([kind, menu]) =>
  Object.values(menu)
    .flat()
    .map((op) => [kind as FieldKind, op] as const),
);

test.each(offered)("a %s tag with %s reopens with the same operator and values", (kind, op) => {
  const type = valueType(kind);
  const { input, limits } = OPERATORS[op];
  const samples =
    limits || input === "duration" || type === "number"
      ? ["2", "3"]
      : type === "text"
        ? ["a", "b"]
        : ["2024-02-29", "2024-03-01"];
  const values = samples.slice(
    0,
    input === "none" ? 0 : ["choices", "parts", "range", "partRange"].includes(input) ? 2 : 1,
  );
  const unit = input === "duration" ? "month" : undefined;
  const [found] = fromExpression(
    toExpression(
      emptyGroup("and", [{ id: "a", kind: "tag", tag: "x", test: { op, type, values, unit } }]),
    ),
  ).items;
  expect(found).toMatchObject({
    kind: "tag",
    tag: "x",
    test: { op, values, ...(unit && { unit }) },
  });
});

const atLeast: Test = { op: "ge", type: "number", values: ["100"] };
const paid = {
  ...emptyRows("visits", "pay"),
  filters: [{ id: "f", column: "amount", test: atLeast }],
};

test.each<TimeWindow>([
  { kind: "all" },
  { kind: "last", amount: "2", unit: "year" },
  { kind: "ago", from: "60", to: "30", unit: "day" },
  { kind: "this", unit: "week" },
  { kind: "previous", unit: "quarter" },
  { kind: "dates", from: "2024-02-01", to: "2024-02-29" },
])("events in the window %j reopen unchanged", (window) => {
  expectToReopen({ id: "a", kind: "event", did: false, rows: paid, window });
  expectToReopen({
    id: "a",
    kind: "event",
    did: true,
    rows: paid,
    window,
    having: { aggregate: "sum", column: "amount", test: atLeast },
  });
});

test("sequences, growth and rankings reopen unchanged", () => {
  const steps = [emptyRows("visits"), paid].map((rows, index) => ({ id: `s${index}`, rows }));
  const sequence = {
    id: "a",
    kind: "sequence" as const,
    steps,
    window: { kind: "all" as const },
    modes: [],
  };
  expectToReopen(sequence);
  expectToReopen({
    ...sequence,
    modes: [4],
    within: { amount: "7", unit: "day" },
    gap: { amount: "90", unit: "minute" },
    without: emptyRows("visits", "refund"),
    reached: { step: 1, exactly: true },
  });
  for (const against of ["previous", "lastYear"] as const) {
    expectToReopen({
      id: "a",
      kind: "growth",
      rows: paid,
      measure: { aggregate: "count", column: "" },
      period: { amount: "3", unit: "month" },
      against,
      change: "downMoreThan",
      percent: "12.5",
      fromZero: false,
    });
  }
  const within = emptyGroup("and", [{ id: "b", kind: "list", name: "staff", excluded: true }]);
  expectToReopen({
    id: "a",
    kind: "top",
    tag: "ltv",
    portion: { amount: "0.5", unit: "percent" },
    within,
  });
});

test.each(["1", "2", "90"])("a metric over %s calendar days reopens as its card", (amount) => {
  const rows = emptyRows("purchase");
  const period = { amount, unit: "day", calendar: true } as const;
  const measure = { aggregate: "metric", column: "purchase.count" } as const;
  const twice: Test = { op: "ge", type: "number", values: ["2"] };
  const cards: Card[] = [
    {
      id: "a",
      kind: "event",
      did: true,
      rows,
      window: { kind: "last", ...period },
      having: { ...measure, test: twice },
    },
    {
      id: "b",
      kind: "growth",
      rows,
      measure,
      period,
      against: "lastYear",
      change: "upAtLeast",
      percent: "20",
      fromZero: false,
    },
  ];
  const reopened = readGroup(fromExpression(toExpression(emptyGroup("and", cards))));
  expect(reopened?.items).toEqual(cards.map((card) => ({ ...card, id: expect.any(String) })));
});
