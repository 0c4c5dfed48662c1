// Grouping the loader's sentences.
import { expect, test } from "vitest";
import { countReasons, fieldsOf } from "./reasons";

const VALUE = "column `n`: `$1 %2` is not a 64-bit integer";
const EMPTY = "no identifier: every identifier column is empty";

test("each sentence counts for one reason", () => {
  const reasons = [VALUE, EMPTY, EMPTY, "key column `order_id` is empty", "something new"];
  expect(countReasons(reasons)).toEqual([
    ["no_identifier", 2],
    ["value", 1],
    ["no_key", 1],
  ]);
});

test("the column that a reason names comes first, and a raw row has no columns", () => {
  const original = '{"a":null,"b":true,"n":"x"}';
  expect(fieldsOf({ original, reason: VALUE })).toEqual([
    ["n", "x"],
    ["a", ""],
    ["b", "true"],
  ]);
  expect(fieldsOf({ original: '{"a":', reason: VALUE })).toBeUndefined();
});
