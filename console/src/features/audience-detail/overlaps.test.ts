// Pairs and combinations from both forms of a `Compare` response.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { CompareResponseSchema } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { combinations, inBoth } from "./overlaps";

function response(exactly: boolean, ...cells: [number[], bigint][]) {
  const overlaps = cells.map(([audiences, count]) => ({ audiences, exactly, count }));
  return create(CompareResponseSchema, { counts: [111n, 110n, 100n], overlaps });
}

test("a pair adds up every combination that contains it", () => {
  const combined = response(
    true,
    [[], 9000n],
    [[0], 1n],
    [[1], 0n],
    [[0, 1], 10n],
    [[0, 1, 2], 100n],
  );
  expect([inBoth(combined, 0, 0), inBoth(combined, 1, 0), inBoth(combined, 0, 2)]).toEqual([
    111n,
    110n,
    100n,
  ]);
  expect(combinations(combined).map(({ audiences }) => audiences)).toEqual([
    [0, 1, 2],
    [0, 1],
    [0],
  ]);
});

test("pairs are not combinations", () => {
  const pairs = response(false, [[0, 1], 7n], [[0, 2], 3n]);
  expect(inBoth(pairs, 2, 0)).toBe(3n);
  expect(combinations(pairs)).toEqual([]);
});
