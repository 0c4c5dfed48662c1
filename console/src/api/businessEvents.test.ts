// The amounts of an order and of its lines, as pickers offer them.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { asTable, hasSeveralLines, isOrderAmount } from "./businessEvents";
import { BusinessEventSchema } from "./gen/tagma/catalog/v1/business_event_service_pb";
import { TableSchema } from "./gen/tagma/catalog/v1/catalog_service_pb";

const purchase = (source: object, properties: string[] = []) =>
  create(BusinessEventSchema, {
    kind: "purchase",
    properties,
    columns: ["ts", "amount", "order_amount"].map((name) => ({ name })),
    sources: [{ table: "orders", occurrence: ["no"], ...source }],
  });

test("the order's amount precedes a line's, and a property of its name is an ordinary column", () => {
  const table = asTable(purchase({ hasLines: true }));
  expect(table.columns.map(({ display }) => display.en)).toEqual([
    "Time",
    "Order amount",
    "Line amount",
  ]);
  expect(isOrderAmount(table, "order_amount")).toBe(true);
  expect(isOrderAmount(asTable(purchase({}, ["order_amount"])), "order_amount")).toBe(false);
});

test("an order has several lines unless its number is the table's key or it has only a total", () => {
  const several = (source: object, ...key: string[]) =>
    hasSeveralLines(purchase(source), new Map([["orders", create(TableSchema, { key })]]));
  expect([several({}), several({}, "no", "sku"), several({ hasLines: true }, "no")]).toEqual([
    true,
    true,
    true,
  ]);
  expect([several({}, "no"), several({ total: "paid" })]).toEqual([false, false]);
});
