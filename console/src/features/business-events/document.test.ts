// Edits of an event's source, and the way its amounts are shown.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { formats } from "@/i18n/format";
import {
  isSourceComplete,
  layoutOf,
  refundForm,
  type SourceKeys,
  withChoice,
  withKnownYields,
  withLayout,
  withLookups,
  withNoShow,
  withProperties,
} from "./document";
import { money } from "./metrics";

const table = (name: string, ...columns: string[]) =>
  create(TableSchema, {
    name,
    key: ["sku"],
    columns: columns.map((one) => ({ name: one, type: "text" })),
  });

test("a linked table brings its columns under free names, and takes them away again", () => {
  const lines = table("lines", "sku", "title");
  const source = { table: "lines", properties: { item: "lower(title)" } };
  const linked = withLookups(source, lines, [table("products", "sku", "title", "brand", "status")]);
  expect(linked).toEqual({
    table: "lines",
    lookups: [{ table: "products", on: { sku: "sku" } }],
    properties: {
      item: "lower(title)",
      brand: '"products"."brand"',
      products_status: '"products"."status"',
    },
  });
  expect(withLookups(linked, lines, [])).toEqual(source);
});

const items = table("items", "sku");
const products = table("products", "sku", "category_id");
const categories = create(TableSchema, {
  ...table("categories", "category_id", "name"),
  key: ["category_id"],
});

test("a lookup goes through an earlier one, stays after it, and is removed with it", () => {
  const linked = withLookups({ table: "items" } as SourceKeys, items, [products]);
  const chained = withLookups(linked, items, [categories, products]);
  expect(chained.lookups).toEqual([
    { table: "products", on: { sku: "sku" } },
    { table: "categories", on: { "products.category_id": "category_id" } },
  ]);
  expect(chained.properties?.name).toBe('"categories"."name"');
  expect(withLookups(chained, items, [categories, products])).toEqual(chained);
  expect(withLookups(chained, items, [categories])).toEqual({ table: "items" });
});

test("edits of an order's properties keep its total, its lines and the source that counts", () => {
  const orders = table("orders", "sku", "name");
  const source: SourceKeys = {
    table: "orders",
    total: "paid",
    yields_to: "web",
    lines: { table: "items", amount: "price", where: "price > 0", properties: { name: "sku" } },
  };
  expect(withLookups(withLookups(source, orders, [products]), orders, [])).toEqual(source);
  expect(withLayout(source, layoutOf(source), orders)).toEqual(source);
  expect(withProperties(source, orders, ["name"], source.lines)).toEqual({
    ...source,
    properties: { orders_name: '"name"' },
  });
  expect(withKnownYields([source, { name: "web", table: "log" }])[0]).toEqual(source);
  expect(withKnownYields([source])).toEqual([{ ...source, yields_to: undefined }]);
});

test("amounts and properties move with the meaning of a row", () => {
  const orders = table("orders");
  const ofLine = { amount: "price", properties: { item: "title" } };
  const base = { table: "orders", occurrence: "no" };
  const plain = { ...base, ...ofLine, refunds: { column: "back" } };
  const flat = withLayout(plain, "flat", orders);
  expect(flat).toEqual({ ...base, lines: { ...ofLine, refund: "back" } });
  expect(withLayout({ ...flat, total: "paid" }, "plain", orders)).toEqual(plain);
  expect(isSourceComplete(withLayout(flat, "order", orders))).toBe(false);

  const related = withLayout({ ...base, amount: "paid" }, "child:items", orders);
  expect(related).toEqual({ table: "orders", total: "paid", lines: { table: "items" } });
  expect(withLayout(related, "order", orders)).toEqual({
    table: "orders",
    occurrence: orders.key,
    total: "paid",
  });
});

test("a filtered table of refunds is not mistaken for refund rows", () => {
  expect(refundForm({ table: "a", refunds: { table: "b", where: "done" } })).toBe("table");
});

test("an empty status and a missing one are classified separately", () => {
  const missing = { source: "a", statusClass: "counted" } as const;
  const empty = { ...missing, value: "" };
  const changed = { ...missing, statusClass: "pending" } as const;
  expect(withChoice([missing, empty], changed)).toEqual([empty, changed]);
});

test("money has two decimals, and large amounts stay exact", () => {
  const shown = ["5000", "-0.5", "291.477557", "90071992547409931.1000", ""].map((value) =>
    money(formats("en", "UTC"), value),
  );
  expect(shown).toEqual(["5,000.00", "-0.50", "291.48", "90,071,992,547,409,931.10", "—"]);
});

test("marking no-shows keeps the other properties", () => {
  const source = { table: "bookings", properties: { store: "shop" } };
  const marked = withNoShow(source, "state = '爽约'");
  expect(marked.properties).toEqual({ store: "shop", no_show: "state = '爽约'" });
  expect(withNoShow(marked, undefined)).toEqual(source);
});
