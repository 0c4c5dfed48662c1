// Which funnels are worth counting as suggestions.
import { expect, test } from "vitest";
import { emptyRows } from "@/conditions/model/rows";
import { candidates, permutations } from "./suggestions";

test("refunds are no steps, and several tables also make one funnel", () => {
  const table = (name: string, ...events: string[]) => ({
    events: events.map((event) => emptyRows(name, event)),
  });
  const found = candidates([
    table("web", "view", "退款", "cart", "pay", "share"),
    table("refunds", "full"),
    table("visits", "arrive"),
  ]);
  expect(found.map(({ events }) => events.map((rows) => rows.events[0] ?? rows.table))).toEqual([
    ["web", "visits"],
    ["view", "cart", "pay"],
    ["arrive"],
  ]);
});

test("every order occurs once", () => {
  const orders = permutations(["a", "b", "c"]).map((order) => order.join(""));
  expect(orders).toEqual(["abc", "acb", "bac", "bca", "cab", "cba"]);
});
