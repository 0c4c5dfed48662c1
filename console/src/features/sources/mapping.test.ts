// From the server's proposal and the user's corrections to the request for a file.
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import {
  IdentifierTypeSchema,
  TableParentSchema,
  TableSchema,
} from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import {
  PreviewUploadResponseSchema,
  ProposeImportResponseSchema,
  type UploadTargetSchema,
} from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { proposedFile } from "./defaults";
import {
  type Catalog,
  type Choices,
  mappingOf,
  missing,
  nameFor,
  targetOf,
  withKey,
  withUse,
} from "./mapping";

interface File {
  /** Each as `name:type:value`. */
  columns: string[];
  target?: MessageInitShape<typeof UploadTargetSchema>;
  matchingTables?: string[];
  catalogueKey?: string;
}

function proposed({ columns: specs, target, ...rest }: File, catalog: Catalog) {
  const parts = specs.map((spec) => spec.split(":"));
  const columns = parts.map(([header = "", type = "text"]) => {
    return { name: header === "oneid" ? "one_id" : header, header, type };
  });
  const rows = [{ values: parts.map(([, , value = "7"]) => value) }];
  const preview = create(PreviewUploadResponseSchema, { ...rest, columns, rows });
  const phoneType = catalog.types[0]?.name ?? "phone";
  const identifiers: Record<string, string> = {
    手机号: phoneType,
    tel: phoneType,
    会员号: "member",
  };
  const proposal = create(ProposeImportResponseSchema, {
    tables: target && [{ target }],
    columns: columns.map(({ name }) => ({
      name,
      identifierType: Object.hasOwn(identifiers, name) ? identifiers[name] : "",
      phoneRegion: "CN",
    })),
  });
  return proposedFile(preview, proposal, catalog.tables);
}

const mapped = (file: File, choices: Choices = {}, catalog = empty) =>
  mappingOf("a.csv", proposed(file, catalog), choices, catalog);
const requested = (file: File, choices: Choices = {}, catalog = empty) =>
  targetOf(mapped(file, choices, catalog), catalog);

const empty: Catalog = { tables: [], types: [], mayCreate: true };
const orders = create(TableSchema, {
  name: "orders",
  kind: "events",
  time: "paid_at",
  identifiers: [{ type: "mobile", column: "tel" }],
  columns: [
    { name: "paid_at", type: "timestamp", display: { zh: "下单时间" } },
    { name: "amount", type: "int", displayName: "金额" },
  ],
});
const types = [create(IdentifierTypeSchema, { name: "mobile", normalize: "phone", priority: 1 })];
const shop: Catalog = { tables: [orders], types, mayCreate: true };
const phone = { type: "phone", column: "手机号" };
const file: File = {
  columns: ["手机号:int:13700000001", "生日:date", "下单时间:timestamp", "密码", "会员号", "金额"],
  target: {
    table: "订单",
    create: true,
    kind: "events",
    time: "下单时间",
    identifiers: [{ type: "member", column: "会员号" }, phone],
    exclude: ["密码"],
    sensitivity: { 生日: "sensitive" },
  },
};
const till: File = {
  columns: ["单号:int", "时间:timestamp", "手机号:int:13700000001", "门店", "金额:int"],
  target: {
    table: "收银",
    create: true,
    kind: "keyed",
    time: "时间",
    identifiers: [phone],
    guestsBy: ["单号"],
    nextFile: "range",
    rangeScope: ["门店"],
  },
};

test("a new table gets the proposed settings and the chosen types", () => {
  expect(requested(file, { types: { 金额: "int", 手机号: "int" } })).toEqual({
    table: "订单",
    create: true,
    kind: "events",
    identifiers: [
      { type: "member", column: "会员号", normalize: "" },
      { type: "phone", column: "手机号", normalize: "phone:CN" },
    ],
    time: "下单时间",
    key: [],
    rangeScope: [],
    types: { 金额: "int" },
    sensitivity: { 生日: "sensitive" },
    exclude: ["密码"],
    rename: {},
  });
  expect(requested(file, { sensitive: { 生日: false } }).sensitivity).toEqual({ 生日: "internal" });
});

test("an existing table is filled by display names and identifier types", () => {
  expect(requested(file, { table: "orders" }, shop)).toEqual({
    table: "orders",
    exclude: ["生日", "密码", "会员号"],
    rename: { 手机号: "tel", 下单时间: "paid_at", 金额: "amount" },
  });
});

test("the matching table is preselected, and a new table is declared like it", () => {
  expect(mapped(file, {}, shop).existing).toBeUndefined();
  expect(mapped({ ...file, matchingTables: ["hidden", "orders"] }, {}, shop).existing).toBe(orders);
  const next = { columns: ["tel:int", "paid_at:date", "amount:int"], target: { table: "orders" } };
  expect(mapped(next, {}, shop).existing).toBe(orders);
  expect(requested(next, { table: "" }, shop)).toMatchObject({
    table: "orders_2",
    time: "paid_at",
    identifiers: [{ type: "mobile", column: "tel" }],
  });
});

test("a use that only one column can have moves, and what is missing is named", () => {
  const existing = mapped(file, { table: "orders" }, shop);
  expect(withUse(existing, "生日", "to:paid_at")).toMatchObject({
    生日: "to:paid_at",
    下单时间: "skip",
  });
  const without = (name: string) =>
    missing(mapped(file, { table: "orders", uses: withUse(existing, name, "skip") }, shop));
  expect(["手机号", "下单时间", "金额"].map(without)).toEqual(["identifier", "time", undefined]);
  const reference = mapped(file, { kind: "reference" });
  expect(missing(reference)).toBe("key");
  expect(targetOf(reference, empty).identifiers).toEqual([]);
});

test("a range of dates needs no key, and its scope and guests can be removed", () => {
  expect(missing(mapped(till))).toBeUndefined();
  expect(requested(till)).toMatchObject({
    kind: "keyed",
    key: [],
    nextFile: "range",
    rangeScope: ["门店"],
    guestsBy: ["单号"],
  });
  const plain = requested(till, { rangeScope: [], guestsBy: "" });
  expect([plain.rangeScope, plain.guestsBy]).toEqual([[], undefined]);
});

test("a till without order numbers keeps its guests by their time", () => {
  const target = { ...till.target, guestsBy: ["时间"] } as File["target"];
  expect(requested({ ...till, target }).guestsBy).toEqual(["时间"]);
});

test("a table that no longer fits its proposal never deletes rows by default", () => {
  const adding = { nextFile: "changes", rangeScope: [] };
  expect(requested(till, { uses: { 时间: "data" } })).toMatchObject({ ...adding, kind: "events" });
  expect(requested(till, { kind: "attributes" })).toMatchObject(adding);
});

test("the key decides the kind, and an order number is text", () => {
  const uses = withKey(mapped(till), ["单号"]);
  expect(requested(till, { nextFile: "changes" }).kind).toBe("events");
  expect(requested(till, { nextFile: "changes", uses })).toMatchObject({
    kind: "keyed",
    types: { 单号: "text" },
  });
});

test("a file needs no computed key, and can be added to a table whose files replace rows", () => {
  const table = create(TableSchema, {
    ...orders,
    kind: "keyed",
    key: ["_row_key"],
    nextFile: "range",
  });
  const mapping = mapped(file, { table: "orders", append: true }, { ...shop, tables: [table] });
  expect(missing(mapping)).toBeUndefined();
  expect(targetOf(mapping, shop).append).toBe(true);
  expect(requested(file, { table: "orders", append: true }, shop).append).toBe(true);
  const tables = [create(TableSchema, { ...table, nextFile: "" })];
  expect(mapped(file, { table: "orders", append: true }, { ...shop, tables }).append).toBe(false);
  const parent = create(TableParentSchema, { table: "sales" });
  const lines = create(TableSchema, { ...table, nextFile: "changes", parent });
  const added = mapped(file, { table: "orders", append: true }, { ...shop, tables: [lines] });
  expect(added.append).toBe(true);
});

test("deletions reach a table with a key, which alone can be replaced", () => {
  const keyed = create(TableSchema, { ...orders, kind: "keyed", key: ["amount"] });
  const deletions = { columns: ["amount:int", "_deleted:bool"] };
  const choices = { table: "orders", replace: true };
  const mapping = mapped(deletions, choices, { ...shop, tables: [keyed] });
  expect(missing(mapping)).toBeUndefined();
  expect(targetOf(mapping, empty)).toEqual({
    table: "orders",
    exclude: [],
    rename: {},
    replace: true,
  });
  expect(requested(file, choices, shop).replace).toBeUndefined();
});

test("a reserved header is renamed, and names are valid and free", () => {
  const target = requested({ columns: ["oneid:int", "constructor"] }, { uses: {}, types: {} });
  expect([target.rename, target.types]).toEqual([{ oneid: "one_id" }, {}]);
  expect(nameFor("Orders (1).csv.gz", ["orders_1", "orders_1_2"])).toBe("orders_1_3");
  expect(nameFor(`${"客".repeat(60)}.csv`, [])).toBe("客".repeat(41));
  expect(nameFor("--.csv", [])).toBe("upload");
});

test("a product catalogue becomes a reference table, unless the user disagrees", () => {
  const products = { columns: ["商品编码", "商品名称"], catalogueKey: "商品编码" };
  expect(requested(products)).toMatchObject({ kind: "reference", key: ["商品编码"] });
  expect(mapped(products, { kind: "attributes" }).kind).toBe("attributes");
});

test.each(["text", "int"])("a catalogue's numeric code is %s if that of the orders is", (type) => {
  const columns = [{ name: "商品编码", type }];
  const catalog = {
    ...empty,
    tables: [create(TableSchema, { name: "orders", kind: "keyed", columns })],
  };
  const products = { columns: ["商品编码:int", "品类", "品牌"], catalogueKey: "商品编码" };
  expect(requested(products, {}, catalog).types?.商品编码 ?? "int").toBe(type);
});
