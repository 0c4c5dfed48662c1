// Rearranging cards, and what incomplete input does to the expression.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { allOf, inList, not, tagIs } from "@/api/people";
import { absorbPreceding, append, duplicate, move, replace, stepTarget } from "./edit";
import { emptyGroup, fromExpression } from "./fromTree";
import { incompleteIds } from "./gaps";
import { histogramEdges } from "./histogram";
import { randomTrees } from "./randomTrees";
import { readGroup } from "./read";
import { toExpression } from "./toTree";
import type { ConditionNode, Group, TagCard, Test } from "./types";
import { readDate, readNumber } from "./values";
import { testGap } from "./valueTest";
import { allNodes, childGroup } from "./walk";

const list = (id: string): ConditionNode => ({ id, kind: "list", name: id });
const group = (id: string, op: Group["op"], ...items: ConditionNode[]): Group => ({
  id,
  kind: "group",
  op,
  items,
});
const city = (id: string, ...values: string[]): TagCard => ({
  id,
  kind: "tag",
  tag: "city",
  test: { op: "in", type: "text", values },
});
function outline(node: ConditionNode): string {
  const inner = childGroup(node);
  return inner
    ? `${node.kind === "group" ? node.op : node.kind}(${inner.items.map(outline).join(" ")})`
    : node.id;
}

const root = group("root", "and", list("a"), list("b"), group("g", "or", list("c")));

test("a card moves to a slot, into a group, or beside another card", () => {
  expect(outline(move(root, "a", { group: "root", index: 2 }))).toBe("and(b a or(c))");
  expect(outline(move(root, "a", { group: "g", index: 1 }))).toBe("and(b or(c a))");
  expect(outline(move(root, "a", { beside: "b" }))).toBe("and(or(b a) or(c))");
  expect(outline(move(root, "c", { group: "root", index: 0 }))).toBe("and(c a b)");
});

test("a group that a move leaves with one card is dissolved, unless it excludes that card", () => {
  const pair = group("g", "or", list("a"), list("b"));
  const out = (inner: Group) =>
    outline(move(group("root", "and", inner), "a", { group: "root", index: 0 }));
  expect([out(pair), out({ ...pair, excluded: true })]).toEqual(["and(a b)", "and(a or(b))"]);
});

test("a move to the same place, into itself or to nowhere changes nothing", () => {
  expect(move(root, "a", { group: "root", index: 1 })).toBe(root);
  expect(move(root, "g", { beside: "c" })).toBe(root);
  expect(move(root, "a", { group: "gone", index: 0 })).toBe(root);
});

test("menu commands reach the targets of a drag", () => {
  expect(stepTarget(root, "a", "up")).toBeUndefined();
  expect(stepTarget(root, "a", "down")).toEqual({ group: "root", index: 2 });
  expect(stepTarget(root, "b", "join")).toEqual({ beside: "a" });
  expect(stepTarget(root, "c", "out")).toEqual({ group: "root", index: 3 });
  expect(stepTarget(root, "a", "out")).toBeUndefined();
});

test("no move loses or repeats a card, and a copy shares no id", () => {
  const cardIds = (of: Group) =>
    allNodes(of)
      .flatMap((node) => (node.kind === "group" ? [] : [node.id]))
      .sort();
  const property = fc.property(randomTrees, fc.nat(), fc.nat(), (tree, from, to) => {
    const cards = fromExpression(tree);
    const nodes = allNodes(cards);
    const [node, other] = [nodes[from % nodes.length], nodes[to % nodes.length]];
    fc.pre(!!node && !!other);
    const inner = childGroup(other);
    expect(
      cardIds(move(cards, node.id, inner ? { group: inner.id, index: 0 } : { beside: other.id })),
    ).toEqual(cardIds(cards));
    expect(readGroup(duplicate(cards, node.id))).toBeDefined();
  });
  fc.assert(property, { numRuns: 200 });
});

test("changing a copy leaves the original and all other cards untouched", () => {
  const copied = duplicate(group("root", "and", city("a", "上海"), list("b")), "a");
  const changed = replace(copied, copied.items[1]?.id ?? "", (copy) => [city(copy.id, "杭州")]);
  expect(changed.items[0]).toBe(copied.items[0]);
  expect(changed.items[2]).toBe(copied.items[2]);
  expect(changed.items.slice(0, 2)).toMatchObject([
    { test: { values: ["上海"] } },
    { test: { values: ["杭州"] } },
  ]);
});

test("a second value of a tag joins its card, unless that card is excluded", () => {
  const joined = append(group("root", "and", city("a", "上海")), "root", city("b", "杭州"));
  expect(joined).toMatchObject({
    id: "a",
    root: { items: [{ test: { values: ["上海", "杭州"] } }] },
  });
  const excluded = group("root", "and", { ...city("a", "上海"), excluded: true });
  expect(outline(append(excluded, "root", city("b", "杭州")).root)).toBe("and(a b)");
});

test("a sample can take the conditions above it as its candidates", () => {
  const sample: ConditionNode = {
    id: "s",
    kind: "sample",
    seed: "1",
    portion: { amount: "5", unit: "people" },
    within: emptyGroup(),
  };
  expect(outline(absorbPreceding(group("root", "and", list("a"), sample, list("b")), "s"))).toBe(
    "and(sample(a) b)",
  );
});

test("incomplete and disabled cards are left out, even if excluded", () => {
  const cards = group(
    "root",
    "and",
    list("a"),
    { ...city("b"), excluded: true },
    { ...city("c"), disabled: true },
    group("g", "or"),
    { ...list("d"), excluded: true },
  );
  expect(toExpression(cards)).toEqual(allOf(inList("a"), not(inList("d"))));
  expect(incompleteIds(cards)).toEqual(["b", "g"]);
});

test("“is not” with missing values is the complement of “is”", () => {
  const card: TagCard = {
    ...city("a"),
    test: { op: "notIn", type: "text", values: ["上海"] },
    includeMissing: true,
  };
  expect(toExpression(group("root", "and", card))).toEqual(
    not(tagIs({ name: "city", kind: "category" }, "上海")),
  );
});

test("typed values are read exactly, or named as the gap", () => {
  expect(
    ["１２．５", "1,000", ".5", "-.5", " +7 ", "1,5", "1e3", "9".repeat(39)].map(readNumber),
  ).toEqual(["12.5", "1000", "0.5", "-0.5", "7", undefined, undefined, undefined]);
  expect(["1970-01-02", "2023-02-29", "0000-01-01"].map(readDate)).toEqual([
    1,
    undefined,
    undefined,
  ]);
  const gap = (op: Test["op"], ...values: string[]) => testGap({ op, type: "number", values });
  expect([
    gap("ge"),
    gap("ge", "abc"),
    gap("between", "10", "9"),
    gap("between", "9", "10"),
    gap("anniversaryWithin", "366"),
  ]).toEqual(["value", "number", "range", undefined, "wholeNumber"]);
});

test("damaged JSON and repeated ids are rejected", () => {
  for (const value of [
    null,
    {},
    group("root", "and", list("a"), list("a")),
    { ...root, items: [{ id: "a", kind: "tag", tag: "x" }] },
  ]) {
    expect(readGroup(value)).toBeUndefined();
  }
});

test("histogram bins are round, and the last one takes the outliers", () => {
  expect(histogramEdges("3", "70", "9000", true)).toEqual([
    ...Array.from({ length: 16 }, (_, index) => String(index * 5)),
    "9000",
  ]);
  expect(histogramEdges("5", "5", "9", true)).toBeUndefined();
});
