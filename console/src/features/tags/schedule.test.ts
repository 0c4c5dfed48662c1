import { expect, test } from "vitest";
import { cronOf, DAILY, readSchedule } from "./schedule";

test.each([
  ["", "manual"],
  ["0 * * * *", "hourly"],
  ["0 3 * * *", "daily"],
  ["30 23 * * 0", "weekly"],
  ["5 0 28 * *", "monthly"],
  ["0 3 31 * *", "cron"],
  ["0 3 1 * 1", "cron"],
  ["0 24 * * *", "cron"],
  ["*/15 * * * *", "cron"],
  ["0 0 3 * * *", "cron"],
  ["@daily", "cron"],
])("`%s` is %s and is written back unchanged", (cron, repeat) => {
  expect(readSchedule(cron).repeat).toBe(repeat);
  expect(cronOf(readSchedule(cron))).toBe(cron);
});

test("an incomplete schedule is not mistaken for no schedule", () => {
  expect(cronOf({ ...DAILY, time: "" })).toBeUndefined();
  expect(cronOf({ ...DAILY, repeat: "cron", cron: " " })).toBeUndefined();
});
