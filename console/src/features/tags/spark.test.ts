import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { GroupCountsSchema } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { sparkHeights } from "./spark";

const value = (count: bigint) =>
  create(GroupCountsSchema, { group: { values: { case: "value", value: "a" } }, counts: [count] });
const bin = (low: string, high: string) =>
  create(GroupCountsSchema, {
    group: { values: { case: "bin", value: { low, high } } },
    counts: [10n],
  });

test("values show their counts, and bins their density", () => {
  expect(sparkHeights([value(8n), value(2n)], "category")).toEqual([1, 0.25]);
  expect(sparkHeights([bin("0", "1"), bin("1", "5"), bin("5", "5")], "int")).toEqual([1, 0.25, 1]);
  expect(
    sparkHeights([bin("2026-01-01", "2026-01-03"), bin("2026-01-03", "2026-01-04")], "date"),
  ).toEqual([0.5, 1]);
  expect(sparkHeights([value(0n)], "bool")).toEqual([0]);
});
