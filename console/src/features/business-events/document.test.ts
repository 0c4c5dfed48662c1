// Edits of an event's source, and the way its amounts are shown.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { formats } from "@/i18n/format";
import { refundForm, withChoice, withLookups } from "./document";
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
