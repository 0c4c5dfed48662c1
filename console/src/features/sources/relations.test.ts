// Uploads of order lines, and of orders without a customer.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TableParentSchema, TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { UploadTargetSchema } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import type { FileColumn } from "./defaults";
import { type Catalog, type Choices, isLoadable, mappingOf, missing, targetOf } from "./mapping";

function column(name: string, type: string, isKey = false): FileColumn {
  const identifier = name === "customer_id" ? "customer" : undefined;
  const parentKeys = name === "order_id" ? { orders: "id" } : undefined;
  return { name, header: name, type, samples: [], isKey, identifier, parentKeys };
}

const orders = create(TableSchema, {
  name: "orders",
  kind: "keyed",
  keyScope: "table",
  key: ["id"],
  identifiers: [{ type: "customer", column: "customer_id" }],
  columns: [{ name: "id", type: "text" }],
});
const shop: Catalog = { tables: [orders], types: [], mayCreate: true };
const lines = [column("id", "int", true), column("order_id", "int"), column("price", "int")];
const unproposed = { target: create(UploadTargetSchema), supportsNextFile: false };
const mapped = (columns: FileColumn[], choices: Choices = {}, catalog = shop) =>
  mappingOf("items.csv", { ...unproposed, columns }, { table: "", ...choices }, catalog);

test("a file with order numbers and no customer becomes a child, linked with the key's type", () => {
  expect(missing(mapped(lines))).toBeUndefined();
  expect(targetOf(mapped(lines), shop)).toMatchObject({
    kind: "keyed",
    identifiers: [],
    key: ["id"],
    parent: "orders",
    parentColumns: ["order_id=id"],
    types: { order_id: "text" },
  });
  expect(mapped(lines, { kind: "reference", parent: "" }).parent).toBeUndefined();
  expect(mapped([...lines, column("customer_id", "int")]).parent).toBeUndefined();
});

test("a child needs its link, and a key that is more than the link", () => {
  const file = [column("no", "int", true), column("price", "int")];
  expect(missing(mapped(file, { parent: "orders" }))).toBe("link");
  expect(missing(mapped(file, { parent: "orders", on: { id: "no" } }))).toBe("key");
  expect(missing(mapped(lines, { uses: { order_id: "skip" } }))).toBe("link");
});

test("an order and a product are not proposed as the key of a child", () => {
  const columns = [column("order_id", "int", true), column("sku", "text", true)];
  const file = { ...unproposed, columns, supportsNextFile: true };
  const mapping = mappingOf("items.csv", file, { table: "" }, shop);
  expect(missing(mapping)).toBeUndefined();
  expect(targetOf(mapping, shop)).toMatchObject({ parent: "orders", key: [], nextFile: "changes" });
});

test("an existing child is loaded without identifiers, and an array table is not loaded", () => {
  const items = create(TableSchema, {
    name: "items",
    kind: "keyed",
    key: ["id"],
    parent: { table: "orders", columns: ["order_id"] },
    columns: lines.map(({ name, type }) => ({ name, type })),
  });
  const into = (columns: FileColumn[]) =>
    missing(mapped(columns, { table: "items" }, { ...shop, tables: [orders, items] }));
  expect([into(lines), into(lines.slice(0, 1))]).toEqual([undefined, "link"]);
  const ofArray = {
    ...items,
    parent: create(TableParentSchema, { table: "orders", array: "products" }),
  };
  expect([items, ofArray].map(isLoadable)).toEqual([true, false]);
});

test("only a table of orders keeps guests, and its key is then unique in the table", () => {
  const file = [column("no", "text"), column("customer_id", "int")];
  const choices: Choices = { kind: "events", uses: { no: "key" }, guestsBy: "no" };
  expect(targetOf(mapped(file, choices), shop)).toMatchObject({
    guestsBy: ["no"],
    keyScope: "table",
  });
  expect(targetOf(mapped(file, { ...choices, kind: "attributes" }), shop).guestsBy).toBeUndefined();
});
