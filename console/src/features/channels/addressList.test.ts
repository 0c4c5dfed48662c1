import { expect, test } from "vitest";
import { addressesOf, firstTableRow } from "./addressList";

test("a list has one address on each line", () => {
  const addresses = addressesOf("\uFEFFann@example.com\r\n\r\n +86 138 0000 0000\t\nM1\n");
  expect(addresses).toEqual(["ann@example.com", "+86 138 0000 0000", "M1"]);
  expect(firstTableRow(addresses)).toBeUndefined();
});

test.each(["M1,yes", "M1;yes", "M1\tyes", "M1，是", '"M1"'])("%s is no address", (row) => {
  expect(firstTableRow(addressesOf(`M0\n${row}\nM2`))).toBe(row);
});
