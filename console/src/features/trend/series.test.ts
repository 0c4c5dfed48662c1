// A trend distinguishes "no people" from "not recorded".
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TrendPointSchema } from "@/api/gen/tagma/insight/v1/history_service_pb";
import { countOf, everyDay } from "./series";

test("missing days and values beyond the recorded ones are gaps", () => {
  const points = [
    create(TrendPointSchema, {
      day: "2028-02-27",
      groups: [{ group: { values: { case: "value", value: "a" } }, count: 5n }],
    }),
    create(TrendPointSchema, { day: "2028-02-28", truncated: true }),
    create(TrendPointSchema, { day: "2028-03-01" }),
  ];
  expect(everyDay(points).map(({ point }) => point && countOf(point, "a"))).toEqual([
    5,
    undefined,
    undefined,
    0,
  ]);
});
