// What the form sends, and which drafts it accepts.
import { expect, test } from "vitest";
import { isPolicy, readPolicy, writePolicy } from "./document";

test("empty fields are omitted, but an empty may_read still forbids every level", () => {
  const rules = [{ name: "a", pattern: "", may_read: [] }];
  expect(readPolicy(writePolicy({ policy: "p", categories: [" a/b ", ""], rules }))).toEqual({
    policy: "p",
    categories: ["a/b"],
    rules: [{ name: "a", may_read: [] }],
  });
});

test("a damaged draft is ignored", () => {
  const drafts = [[{ name: "a" }], [null], [{ levels: "base" }], 1].map((rules) => ({
    ...readPolicy(),
    rules,
  }));
  expect([...drafts, null].map(isPolicy)).toEqual([true, false, false, false, false]);
});
