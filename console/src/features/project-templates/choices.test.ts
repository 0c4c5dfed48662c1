// Corrections of a mapping never contradict each other.
import { expect, test } from "vitest";
import { withChoice } from "./choices";

test("a new table drops its columns' choices, and an event moves to its new owner", () => {
  const choices = { a: "t", "a.x": "c", "a:view": "*", "ab.x": "c" };
  expect(withChoice(choices, "a", "u")).toEqual({ a: "u", "ab.x": "c" });
  expect(withChoice(choices, "a:order", "*")).toEqual({
    a: "t",
    "a.x": "c",
    "a:order": "*",
    "ab.x": "c",
  });
  expect(withChoice(choices, "a.y", "c")).toEqual({ ...choices, "a.y": "c" });
});
