import { expect, test } from "vitest";
import { addressesOf } from "./addressList";

test("a list has one address on each line", () => {
  const addresses = addressesOf("\uFEFFann@example.com\r\n\r\n +86 138 0000 0000\t\nM1\n");
  expect(addresses).toEqual(["ann@example.com", "+86 138 0000 0000", "M1"]);
});
