// Ribbons fill their nodes exactly, and small nodes leave room for a label.
import { expect, test } from "vitest";
import { layOut } from "./sankeyLayout";

test("ribbons are stacked at both ends", () => {
  const { ribbons, height } = layOut(
    [
      { id: "a", column: 0, count: 278n },
      { id: "b", column: 0, count: 2n },
      { id: "c", column: 1, count: 200n },
      { id: "d", column: 1, count: 80n },
    ],
    [
      { from: "a", to: "c", count: 200n },
      { from: "a", to: "d", count: 78n },
      { from: "b", to: "d", count: 2n },
    ],
  );
  expect(ribbons.map((each) => [each.left, each.right, each.height])).toEqual([
    [0, 0, 200],
    [200, 210, 78],
    [301, 288, 2],
  ]);
  expect(height).toBe(316);
});
