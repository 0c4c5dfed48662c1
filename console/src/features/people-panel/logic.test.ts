// Ranking of TGI values, the people of a bin, member columns and explanations.
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { IdentifierTypeSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import {
  GroupSchema,
  TgiResponseSchema,
  type ValueTgiSchema,
} from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { CompareOperator } from "@/api/gen/tagma/segment/v1/expression_pb";
import { LeafTruthSchema } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { TagSchema } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { allOf, anyOf, everybody, inSegment, not } from "@/api/people";
import { compare, leaf, number, tagRef } from "@/conditions/model/tree";
import { formats } from "@/i18n/format";
import { defaultColumns, headersOf, readColumns } from "./columns";
import { groupExpression, groupLabel, groupStart } from "./groups";
import { barLength, byDifference, byIndex, type Trait, traitsOf, valuesOfTag } from "./traits";
import { verdictOf } from "./verdicts";

type Numbers = Omit<MessageInitShape<typeof ValueTgiSchema>, "$typeName" | "group">;

function traits(kind: string, values: Record<string, Numbers>): Trait[] {
  const list = Object.entries(values).map(([value, numbers]) => ({
    ...numbers,
    tag: "t",
    group: { values: { case: "value" as const, value } },
  }));
  return traitsOf(create(TgiResponseSchema, { tags: [{ name: "t", kind }], values: list }));
}

const names = (list: Trait[]) => list.map(({ value }) => groupStart(value.group));

test("a significant index comes before a greater one that can be chance", () => {
  const all = traits("category", {
    chance: { tgi: 900, q: 0.05, target: 9n },
    untested: { tgi: 800 },
    high: { tgi: 150, q: 0.01, target: 9n },
    higher: { tgi: 300, q: 0.01, target: 9n },
    onlyHere: { target: 1n },
    low: { tgi: 80, q: 0.001, target: 9n },
    absent: { tgi: 0 },
  });
  expect(names(byIndex(all, "above"))).toEqual([
    "higher",
    "high",
    "chance",
    "untested",
    "onlyHere",
  ]);
  expect(names(byIndex(all, "below"))).toEqual(["low", "absent"]);
});

test("an index that rests on a few people ranks last", () => {
  const sizes = { targetWithValue: 100n, baselineWithValue: 1000n };
  const all = traits("category", {
    one: { ...sizes, tgi: 1000, target: 1n, baseline: 1n },
    many: { ...sizes, tgi: 120, target: 24n, baseline: 200n },
    unexpected: { ...sizes, tgi: 0, target: 0n, baseline: 2n },
    expected: { ...sizes, tgi: 20, target: 1n, baseline: 50n },
  });
  expect(names(byIndex(all, "above"))).toEqual(["many", "one"]);
  expect(names(byIndex(all, "below"))).toEqual(["expected", "unexpected"]);
});

test("twice and half as common give bars of equal length", () => {
  expect(barLength(200)).toBeCloseTo(-barLength(50));
  expect([0, 100, 5000].map(barLength)).toEqual([-1, 0, 1]);
});

test("a difference between a few people ranks last", () => {
  const many = { targetWithValue: 100n, baselineWithValue: 100n };
  const all = traits("category", {
    few: { target: 2n, targetWithValue: 2n, baseline: 1n, baselineWithValue: 100n },
    small: { ...many, target: 30n, baseline: 20n },
    large: { ...many, target: 10n, baseline: 60n },
  });
  expect(names(byDifference(all))).toEqual(["large", "small", "few"]);
});

test("the values of a number tag are in numeric order", () => {
  const all = traits("decimal(5,1)", { "10.0": {}, "9.5": {}, "-3.0": {} });
  expect(names(valuesOfTag(all, "t"))).toEqual(["-3.0", "9.5", "10.0"]);
});

test.each([
  [false, CompareOperator.LT, "5 – 999"],
  [true, CompareOperator.LT_EQ, "5 – 1,000"],
])("only a closed bin includes its upper boundary (%s)", (closed, operator, label) => {
  const bin = create(GroupSchema, {
    values: { case: "bin", value: { low: "5", high: "1000", closed } },
  });
  expect(groupLabel(formats("en", "UTC"), "int", bin)).toBe(label);
  expect(groupExpression({ name: "n", kind: "int" }, bin)).toEqual(
    allOf(
      leaf(compare(CompareOperator.GT_EQ, tagRef("n"), number("5"))),
      leaf(compare(operator, tagRef("n"), number("1000"))),
    ),
  );
});

test.each([
  ["int", "0", "1", "0"],
  ["date", "2024-02-01", "2024-03-01", "2024-02-01 – 2024-02-29"],
  ["decimal(4,1)", "0.5", "2.0", "0.5 – <2.0"],
])("an open bin of kind %s is named by the values in it", (kind, low, high, label) => {
  const bin = create(GroupSchema, { values: { case: "bin", value: { low, high } } });
  expect(groupLabel(formats("en", "UTC"), kind, bin)).toBe(label);
});

test("member columns start with the audience's own tags, and drop what no longer exists", () => {
  const types = [{ name: "crm" }, { name: "mobile", normalize: "phone" }].map((type) =>
    create(IdentifierTypeSchema, type),
  );
  const tags = ["a", "b", "c"].map((name) =>
    create(TagSchema, { name, newest: name === "b" ? undefined : {} }),
  );
  expect(defaultColumns(types, tags, ["c"])).toEqual({ identifiers: ["mobile"], tags: ["c", "a"] });
  expect(readColumns({ identifiers: 7, tags: ["gone", "b", "b"] }, types, tags)).toEqual({
    identifiers: [],
    tags: ["b"],
  });
  expect(readColumns("garbage", types, tags)).toBeUndefined();
  expect(headersOf(tags, ({ name }) => (name === "a" ? "City" : "Same"))).toEqual({ a: "City" });
});

test("results go to their conditions in written order, and constants use none", () => {
  const tree = allOf(everybody, anyOf(inSegment("a"), inSegment("b")), not(inSegment("c")));
  const verdict = (...results: boolean[]) =>
    verdictOf(
      tree,
      results.map((holds) => create(LeafTruthSchema, { holds })),
    );
  expect(verdict(false, true, false).holds).toBe(true);
  expect(verdict(true, false, true)).toMatchObject({
    holds: false,
    parts: [{ holds: true }, { holds: true }, { holds: false }],
  });
});
