// Combining concurrent edits, and reading the period of a link.
import { expect, test } from "vitest";
import { cohortsIn, readPeriod, trendDays } from "./period";
import { areTiles, merged, type Tile } from "./tiles";

/** `a b4` is two views, of which `b` is 4 columns wide. */
const tiles = (text: string): Tile[] =>
  text
    .split(" ")
    .filter(Boolean)
    .map((word) => ({ view: word[0], width: Number(word.slice(1) || 6), height: 2 }));

test.each([
  ["nobody else edits", "a b", "b4 c a", "a b", "b4 c a"],
  ["both add", "a", "a b", "a c", "a b c"],
  ["both add the same", "a", "a b4", "a b", "a b4"],
  ["both remove", "a b c", "b c", "a b", "b"],
  ["the other user removes what I resize", "a b", "a4 b", "b", "b"],
  ["I reorder, the other user resizes and adds", "a b", "b a", "a4 b c", "b a4 c"],
  ["the other user reorders, I resize and add", "a b", "c a4 b", "b a", "c b a4"],
  ["both resize one tile", "a", "a4", "a8", "a4"],
  ["I change nothing", "a b", "a b", "c b", "c b"],
])("%s", (_, base, mine, stored, expected) => {
  expect(merged(tiles(base), tiles(mine), tiles(stored))).toEqual(tiles(expected));
});

test("a damaged URL has no tiles", () => {
  expect(areTiles(tiles("a b12"))).toBe(true);
  for (const value of [tiles("a13"), [null], [{ view: 1, width: 6, height: 2 }], [{}], "a"])
    expect(areTiles(value)).toBe(false);
});

test.each([
  ["7", { from: "2024-02-24", to: "2024-03-01" }],
  ["this_month", { from: "2024-03-01", to: "2024-03-01" }],
  ["last_month", { from: "2024-02-01", to: "2024-02-29" }],
  ["2024-01-05..2024-01-05", { from: "2024-01-05", to: "2024-01-05" }],
  ["2024-01-06..2024-01-05", undefined],
  ["2024-01-05..", undefined],
  ["0", undefined],
])("the period %s", (text, expected) => {
  expect(readPeriod(text, "2024-03-01")).toEqual(expected);
});

test("a tile follows only the periods that it can show", () => {
  // A Monday.
  const today = "2024-03-04";
  const since = (from: string) => ({ from, to: today });
  expect(cohortsIn(since("2024-03-03"), today, "week")).toBe(2);
  expect(cohortsIn(since("2024-03-02"), "2024-03-03", "week", "sunday")).toBe(2);
  expect(cohortsIn({ from: "2024-03-02", to: "2024-03-03" }, "2024-03-03", "week")).toBeUndefined();
  expect(cohortsIn(since("2023-12-31"), today, "month")).toBe(4);
  expect(cohortsIn(since("2024-03-01"), today, "month")).toBeUndefined();
  expect(cohortsIn(since("2024-01-01"), today, "day")).toBeUndefined();
  expect(cohortsIn({ from: "2024-01-01", to: "2024-02-29" }, today, "week")).toBeUndefined();
  expect(trendDays(since("2024-02-28"), today)).toBe(6);
  expect(trendDays(since("2022-01-01"), today)).toBeUndefined();
});
