// Grouping and translating the loader's sentences.
import { expect, test } from "vitest";
import { countReasons, fieldsOf, sentenceIn } from "./reasons";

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

test("values stay as they are, nested reasons are translated, and unknown ones are kept", () => {
  expect(sentenceIn("zh", VALUE)).toBe("字段“n”的值“$1 %2”不是整数");
  const row = "`a.csv`: row 2 cannot be read: the row has 3 fields, expected 2; nothing was sent";
  expect(sentenceIn("zh", row)).toBe("第 2 行无法读取：该行有 3 个字段，应为 2 个");
  expect(sentenceIn("zh", "something new")).toBe("something new");
  expect(sentenceIn("en", "read as gb18030 (--encoding)")).toBe("read as gb18030");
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
