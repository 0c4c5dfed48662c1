// Codes are found in the files that shops and spreadsheets export.
import { expect, test } from "vitest";
import { decode, guessLayout, readRows, toCsv } from "./codes";

test("lines, cells and quotes", () => {
  expect(readRows(" A1 \r\n\r\nB2\n")).toEqual([["A1"], ["B2"]]);
  expect(readRows('"a, ""b""\nc",X1\n,\nd\tY2')).toEqual([
    ['a, "b"\nc', "X1"],
    ["d", "Y2"],
  ]);
  expect(readRows("")).toEqual([]);
});

test.each([
  ["COUPON1\nCOUPON2", 0, false],
  ["Code\nA1", 0, true],
  ["面额,券码\n10,A1", 1, true],
  ["serial,amount\nA1,10", 0, true],
  ["A1,10\nA2,10", 0, false],
])("the layout of %j", (text, column, hasHeading) => {
  expect(guessLayout(readRows(text))).toEqual({ column, hasHeading });
});

test("encodings", () => {
  const bytes = (...values: number[]) => Uint8Array.from(values).buffer;
  expect(decode(bytes(0xef, 0xbb, 0xbf, 0x41))).toBe("A");
  expect(decode(bytes(0xc8, 0xaf, 0xc2, 0xeb))).toBe("券码");
  expect(decode(bytes(0x50, 0x4b, 3, 4, 0))).toBeUndefined();
});

test("an exported code is never a formula", () => {
  expect(toCsv([["=1+1", "7"]])).toBe("\ufeff'=1+1,7\n");
});
