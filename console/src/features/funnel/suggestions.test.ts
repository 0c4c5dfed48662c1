// Which funnels are worth counting as suggestions.
import { expect, test } from "vitest";
import { emptyRows } from "@/conditions/model/rows";
import { candidates, permutations } from "./suggestions";

test("funnels lead to a purchase, skip refunds, and never repeat a plain table", () => {
  const table = (name: string, ...events: string[]) => ({
    events: events.map((event) => emptyRows(name, event)),
  });
  const found = candidates([
    { kind: "purchase", events: [emptyRows("purchase")] },
    { kind: "other", events: [emptyRows("visit")] },
    table("web", "view", "退款", "cart", "pay", "share"),
    table("refunds", "full", "part"),
    { events: [emptyRows("order_lines")] },
  ]);
  expect(found.map(({ orders }) => orders[0]?.map((rows) => rows.events[0] ?? rows.table))).toEqual(
    [
      ["view", "cart", "pay"],
      ["visit", "purchase"],
      ["purchase", "purchase"],
    ],
  );
});

test("every order occurs once", () => {
  const orders = permutations(["a", "b", "c"]).map((order) => order.join(""));
  expect(orders).toEqual(["abc", "acb", "bac", "bca", "cab", "cba"]);
});
