// Cells and averages of a retention table.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { CohortSchema } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { average, cellOf, fullHeat } from "./cohorts";

const cohorts = [[100n, 50n, 20n, 1n], [300n, 30n, 2n], [0n, 0n], [10n]].map((returned, index) =>
  create(CohortSchema, {
    count: returned[0],
    returned,
    segment: `first${index}`,
    again: `again${index}`,
  }),
);

test("a cell is its cohort's people who returned in the later period", () => {
  expect(cellOf(cohorts, 1, 1)).toEqual({
    count: 30n,
    share: 0.1,
    people: { expr: "(first1) AND (again2)" },
    unfinished: false,
  });
  expect(cellOf(cohorts, 1, 2)?.unfinished).toBe(true);
  expect(cellOf(cohorts, 1, 3)).toBeUndefined();
});

test("the average is weighted, and omits the unfinished period", () => {
  expect([1, 2, 3].map((later) => average(cohorts, later))).toEqual([
    80 / 400,
    20 / 100,
    undefined,
  ]);
});

test("the strongest tint ignores each cohort's own period", () => {
  expect(fullHeat(cohorts)).toBe(0.5);
});
