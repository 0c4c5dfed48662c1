// Days begin at midnight of the cluster's zone.
import { expect, test } from "vitest";
import { startOfDay } from "./period";

const micros = (instant: string) => BigInt(Date.parse(instant)) * 1000n;

test("a day begins at local midnight, also around a change of the clocks", () => {
  expect(startOfDay("2026-07-01", "Asia/Shanghai")).toBe(micros("2026-06-30T16:00Z"));
  expect(startOfDay("2026-03-08", "America/New_York")).toBe(micros("2026-03-08T05:00Z"));
  expect(startOfDay("2026-03-08", "America/New_York", 1)).toBe(micros("2026-03-09T04:00Z"));
  expect(startOfDay("2026-10-04", "Australia/Sydney")).toBe(micros("2026-10-03T14:00Z"));
});

test("text that is no date sets no limit", () => {
  for (const text of ["", "all", "0020-01-01", "2026-13-01"]) {
    expect(startOfDay(text, "UTC")).toBeUndefined();
  }
});
