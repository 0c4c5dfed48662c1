import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { SegmentSchema, TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { GroupSchema } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { TagSchema } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { allOf, hasValue, inSegment, not } from "@/api/people";
import type { Language } from "@/i18n";
import { formats } from "@/i18n/format";
import { isCodeColumn } from "./codes";
import { tagsIn } from "./staleness";
import { labeledValues, tagValues } from "./values";

const tags = [
  create(TagSchema, {
    name: "stage",
    kind: "category",
    display: { zh: "阶段" },
    values: [
      { value: "new", display: { zh: "新客" } },
      { value: "沉睡", display: { en: "Dormant" } },
    ],
  }),
  create(TagSchema, { name: "card", kind: "int", text: "code" }),
  create(TagSchema, { name: "birth_year", kind: "int" }),
  create(TagSchema, { name: "orders_per_year", kind: "int" }),
];
const values = (language: Language) =>
  tagValues(formats(language, "UTC"), language, (name) => tags.find((tag) => tag.name === name));

test("a value has the label of the user's language, or none", () => {
  const shown = (language: Language) =>
    ["new", "沉睡", "other"].map((value) => values(language).text("stage", value));
  expect(shown("zh")).toEqual(["新客", "沉睡", "other"]);
  expect(shown("en")).toEqual(["new", "Dormant", "other"]);
  expect(labeledValues(tags, "dorm")).toEqual([{ tag: "stage", value: "沉睡" }]);
});

test("listed values come first, and the others keep their order", () => {
  const sorted = values("zh").sorted("stage", ["z", "沉睡", undefined, "a", "new"], (v) => v);
  expect(sorted.filter(Boolean)).toEqual(["new", "沉睡", "z", "a"]);
});

test("codes and years have no thousands separators", () => {
  const { text, group } = values("zh");
  expect(text("card", "880012")).toBe("880012");
  expect(text("orders_per_year", "1990")).toBe("1,990");
  const bin = create(GroupSchema, {
    values: { case: "bin", value: { low: "1990", high: "1995" } },
  });
  expect(group("birth_year", bin)).toBe("1990 – 1994");

  const codes = ["serial", "订单号", "会员id", "store_no", "年份", "year"];
  const amounts = ["数量", "年龄", "paid", "number_of_items", "近一年"];
  const columns = [...codes, ...amounts].map((name) => ({ name, type: "int" }));
  const table = create(TableSchema, { key: ["serial"], columns });
  expect([...codes, ...amounts].filter((name) => isCodeColumn(table, name))).toEqual(codes);
});

test("the tags of an audience include those of nested audiences and display names", () => {
  const tree = allOf(hasValue("阶段"), inSegment("inner"));
  const segments = [
    create(SegmentSchema, { name: "inner", tree: not(hasValue("card")) }),
    create(SegmentSchema, { name: "unused", tree: hasValue("birth_year") }),
  ];
  expect(tagsIn(tree, tags, segments)).toEqual(["card", "stage"]);
});
