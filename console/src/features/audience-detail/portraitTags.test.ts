// The choice of the profile's charts, and their bins.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TgiResponseSchema } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { traitsOf } from "@/features/people-panel/traits";
import { portraitTags, roundEdges } from "./portraitTags";

test("each topic gets its best tag, and other categories fill the rest", () => {
  const tags = [
    ["average_order", "decimal(12,2)", "客单价"],
    ["city_tier", "category", "城市等级"],
    ["c1", "category", "会员等级"],
    ["c2", "category", "性别"],
    ["home_city", "category", "常住城市"],
    ["ltv", "decimal(12,2)", "累计消费"],
    ["age", "int", "年龄"],
  ].map(([name, kind, zh = ""]) => ({ name, kind, display: { zh } }));
  // Nobody in the audience has an age.
  const values = tags.map(({ name }) => ({ tag: name, target: name === "age" ? 0n : 1n }));
  const response = create(TgiResponseSchema, { tags, values });
  const chosen = portraitTags(response.tags, traitsOf(response)).map(({ name }) => name);
  expect(chosen).toEqual(["c2", "home_city", "c1", "ltv", "city_tier"]);
});

test("bins have round edges that cover every value", () => {
  function edgesOf(name: string, deciles: number[]) {
    const values = deciles.slice(1).map((high, index) => ({
      tag: name,
      group: {
        values: { case: "bin", value: { low: `${deciles[index]}`, high: `${high}` } },
      } as const,
    }));
    const response = create(TgiResponseSchema, { tags: [{ name, kind: "int" }], values });
    return response.tags.flatMap((tag) => roundEdges(tag, traitsOf(response)) ?? []).map(Number);
  }
  const spend = [12.5, 80, 190, 260, 480, 700, 1234, 1900, 3400, 6100, 91_234];
  expect(edgesOf("ltv", spend)).toEqual([0, 200, 500, 1000, 3000, 100_000]);
  expect(edgesOf("balance", [-340, -12, 0.34])).toEqual([-400, -10, 0.4]);
  expect(edgesOf("age", [21, 30, 52])).toEqual([21, 25, 30, 35, 40, 50, 52]);
  expect(edgesOf("age", [])).toEqual([]);
});

test("ages are in bands even if the server counted each value", () => {
  function edgesOf(name: string, numbers: number[]) {
    const values = numbers.map((value) => ({
      tag: name,
      group: { values: { case: "value", value: `${value}` } } as const,
    }));
    const response = create(TgiResponseSchema, { tags: [{ name, kind: "int" }], values });
    return response.tags.flatMap((tag) => roundEdges(tag, traitsOf(response)) ?? []).map(Number);
  }
  expect(edgesOf("年龄", [48, 22, 26, 34])).toEqual([22, 25, 30, 35, 40, 48]);
  expect(edgesOf("level", [1, 2, 3])).toEqual([]);
});
