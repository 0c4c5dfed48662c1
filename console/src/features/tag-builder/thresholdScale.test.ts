import { expect, test } from "vitest";
import { scaleOf } from "./thresholdScale";

const bins = (low: number, width: number, count: number) =>
  Array.from({ length: count }, (_, index) => ({
    low: low + index * width,
    high: low + (index + 1) * width,
    people: 1n,
  }));

test("dragging gives round values and stops at the edges", () => {
  const scale = scaleOf(bins(80, 500, 40), false);
  expect([-1, 0.25, 2].map(scale.valueAt)).toEqual(["100", "5100", "20100"]);
  expect([0, 10_080, 1e9].map(scale.positionOf)).toEqual([0, 0.5, 1]);
});

test("days and counts are whole, and small amounts have decimals", () => {
  expect(scaleOf(bins(1, 1, 6), true).valueAt(0.4)).toBe("3");
  expect(scaleOf(bins(0, 0.05, 40), false).valueAt(0.35)).toBe("0.70");
});

test("a histogram of one value still has a scale", () => {
  expect(scaleOf(bins(5, 0, 1), true).positionOf(5)).toBe(0);
});
