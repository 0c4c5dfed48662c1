// Guessing a table for a file, and the request that the user's corrections make.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { IdentifierTypeSchema, TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import {
  type Catalog,
  type FileColumn,
  guessIdentifier,
  mappingOf,
  missing,
  nameFor,
  targetOf,
  withKey,
  withUse,
} from "./mapping";

function column(name: string, type: string, ...samples: string[]): FileColumn {
  return { name, header: name, type, samples, values: samples.length, distinct: samples.length };
}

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
const file = [
  column("手机号", "int", "13700000001", "13700000002"),
  column("生日", "date", "1990-01-01"),
  column("下单时间", "timestamp", "2026-03-01 10:00:00"),
  column("手机型号", "text", "X1"),
  column("会员号", "text", "A7"),
  column("金额", "text", "10", "a lot"),
];

test("a new table gets identifiers by strength, a time and the chosen types", () => {
  const choices = { types: { 金额: "int", 手机号: "int" }, uses: { 手机型号: "skip" as const } };
  expect(targetOf(mappingOf("3月 订单.xlsx", file, choices, empty), empty)).toEqual({
    table: "_3月_订单",
    create: true,
    kind: "events",
    identifiers: [
      { type: "会员号", column: "会员号", normalize: "" },
      { type: "phone", column: "手机号", normalize: "phone:CN" },
    ],
    time: "下单时间",
    key: [],
    types: { 金额: "int" },
    sensitivity: {},
    exclude: ["手机型号"],
    rename: {},
  });
});

test("an existing table is matched by display names and identifier types", () => {
  expect(targetOf(mappingOf("a.csv", file, { table: "orders" }, shop), shop)).toEqual({
    table: "orders",
    exclude: ["生日", "手机型号", "会员号"],
    rename: { 手机号: "tel", 下单时间: "paid_at", 金额: "amount" },
  });
  expect(mappingOf("a.csv", file, {}, shop).existing).toBeUndefined();
  const same = [column("tel", "int"), column("paid_at", "date"), column("amount", "int")];
  expect(mappingOf("a.csv", same, {}, shop).existing).toBe(orders);
});

test("a use that only one column can have moves, and what is missing is named", () => {
  const guessed = mappingOf("a.csv", file, { table: "orders" }, shop);
  expect(withUse(guessed, "生日", "to:paid_at")).toMatchObject({
    生日: "to:paid_at",
    下单时间: "skip",
  });
  const without = (name: string) => {
    const uses = withUse(guessed, name, "skip");
    return missing(mappingOf("a.csv", file, { table: "orders", uses }, shop));
  };
  expect(["手机号", "下单时间", "金额"].map(without)).toEqual(["identifier", "time", undefined]);
  const reference = mappingOf("a.csv", file, { kind: "reference" }, empty);
  expect(missing(reference)).toBe("key");
  expect(targetOf(reference, empty).identifiers).toEqual([]);
});

/** A file of 100 rows from `name:type:distinct values`. A `*` marks the key that the server finds. */
function sheet(...specs: string[]): FileColumn[] {
  return specs.map((spec) => {
    const [name = "", type = "text", distinct = "5"] = spec.replace("*", "").split(":");
    const sample = { 手机号: "13700000001", phone: "(415) 555-0100", email: "a@example.com" }[name];
    const isKey = spec.includes("*");
    return { ...column(name, type, sample ?? "7"), values: 100, distinct: Number(distinct), isKey };
  });
}

const members = sheet("会员卡号:text:100", "姓名", "手机号:text:97", "生日:date", "注册日期:date");
const sales = sheet("订单号*:int:100", "下单时间:timestamp", "手机号:int:30", "金额:int", "地址");

test.each([
  ["members with a registration date", members, "attributes", undefined, []],
  ["orders", sales, "keyed", "下单时间", ["订单号"]],
  [
    "one order of each customer",
    sheet("order_id*", "email:text:100", "name", "shipped_at:timestamp", "order_date:date"),
    "keyed",
    "order_date",
    ["order_id"],
  ],
  [
    "order lines",
    sheet("order_no*:text:40", "sku*", "customer_id:text:30", "signup_date:date", "day:date"),
    "keyed",
    "day",
    ["order_no", "sku"],
  ],
  ["visits", sheet("手机号:int:30", "日期:date", "门店"), "events", "日期", []],
  [
    "one visit of each customer",
    sheet("手机号:int:100", "姓名", "性别", "会员等级", "到店时间:timestamp"),
    "events",
    "到店时间",
    [],
  ],
  [
    "customers with a creation time and a row ID",
    sheet("id*:int:100", "email:text:100", "first_name", "created_at:timestamp", "last_order:date"),
    "attributes",
    undefined,
    [],
  ],
  ["members with many duplicates", sheet("手机号:int:70", "姓名"), "attributes", undefined, []],
])("the table for %s", (_, columns, kind, time, key) => {
  const mapping = mappingOf("a.csv", columns, {}, empty);
  expect(targetOf(mapping, empty)).toMatchObject({ kind, time, key });
  expect(missing(mapping)).toBeUndefined();
});

test("an order number is text, an address is sensitive, and a phone gets the user's country", () => {
  const proposed = sales.map((one) => ({ ...one, looksSensitive: one.name === "地址" }));
  const opened = mappingOf("a.csv", proposed, { sensitive: { 地址: false } }, empty);
  expect(targetOf(opened, empty).sensitivity).toEqual({ 地址: "internal" });
  const target = targetOf(mappingOf("a.csv", proposed, {}, empty), empty);
  expect([target.types, target.sensitivity]).toEqual([{ 订单号: "text" }, { 地址: "sensitive" }]);
  const american = { ...empty, region: "US" };
  const normalize = (columns: FileColumn[]) =>
    targetOf(mappingOf("a.csv", columns, {}, american), american).identifiers?.[0]?.normalize;
  expect([normalize(sheet("phone")), normalize(sales)]).toEqual(["phone:US", "phone:CN"]);
});

test("the key decides the kind, and a number that each export counts from 1 is no key", () => {
  const uses = withKey(mappingOf("a.csv", sales, {}, empty), []);
  expect(mappingOf("a.csv", sales, { uses }, empty).kind).toBe("events");
  const perCustomer = mappingOf("a.csv", sales, { kind: "attributes" }, empty);
  expect(targetOf(perCustomer, empty)).toMatchObject({ key: [], time: "下单时间" });
  const counted = (...samples: string[]) => {
    const columns = [{ ...column("id", "int", ...samples), isKey: true }, ...sales.slice(1)];
    return mappingOf("a.csv", columns, {}, empty).kind;
  };
  expect([counted("1", "2", "3"), counted("801", "802")]).toEqual(["events", "keyed"]);
});

test("the next export goes to the table of the first, and similar files do not", () => {
  const names = [
    "订单明细_20261228.csv",
    "orders-2026-12-28 (1).csv",
    "订单2026年12月.xlsx",
    "2026.csv",
  ];
  const tableOf = (name: string) => mappingOf(name, sales, {}, empty).name;
  expect(names.map(tableOf)).toEqual(["订单明细", "orders", "订单", "_2026"]);
  const table = create(TableSchema, {
    name: "订单明细",
    identifiers: [{ type: "phone", column: "手机号" }],
    columns: ["订单号", "下单时间", "金额", "地址"].map((name) => ({ name })),
  });
  const existing = (name: string, columns: FileColumn[]) =>
    mappingOf(name, columns, {}, { ...empty, tables: [table] }).existing?.name;
  const other = [...sales.slice(0, 4), ...sheet("原因", "经办人")];
  expect(existing("export.csv", [...sales, ...sheet("导购")])).toBe("订单明细");
  expect(existing("订单明细_20270104.csv", other)).toBe("订单明细");
  expect(existing("退款_20270104.csv", other)).toBeUndefined();
  expect(existing("订单明细.csv", members)).toBeUndefined();
});

test("deletions reach a table with a key, which alone can be replaced", () => {
  const keyed = create(TableSchema, { ...orders, kind: "keyed", key: ["amount"] });
  const deletions = [column("amount", "int"), column("_deleted", "bool")];
  const choices = { table: "orders", replace: true };
  const mapping = mappingOf("a.csv", deletions, choices, { ...shop, tables: [keyed] });
  expect(missing(mapping)).toBeUndefined();
  expect(targetOf(mapping, empty)).toEqual({
    table: "orders",
    exclude: [],
    rename: {},
    replace: true,
  });
  expect(targetOf(mappingOf("a.csv", file, choices, shop), shop).replace).toBeUndefined();
});

test("a reserved header is renamed, and names are valid and free", () => {
  const exported = [{ ...column("one_id", "int"), header: "oneid" }, column("constructor", "text")];
  const target = targetOf(mappingOf("a.csv", exported, { uses: {}, types: {} }, empty), empty);
  expect([target.rename, target.types]).toEqual([{ oneid: "one_id" }, {}]);
  expect(nameFor("Orders (1).csv.gz", ["orders_1", "orders_1_2"])).toBe("orders_1_3");
  expect(nameFor(`${"客".repeat(60)}.csv`, [])).toBe("客".repeat(41));
  expect(nameFor("--.csv", [])).toBe("upload");
});

test("a column of digests is the hashed form of the type that its header names", () => {
  const form = { name: "mobile_md5", normalize: "md5", hashOf: "mobile" };
  const catalog = { ...shop, types: [...types, create(IdentifierTypeSchema, form)] };
  const digest = "5DEF6BD8960D1A9D65BE27780F67FC8C";
  const guess = (name: string, value: string) =>
    guessIdentifier(column(name, "text", value), catalog);
  expect([guess("手机号", digest), guess("tel", digest)]).toEqual(["mobile_md5", "mobile_md5"]);
  expect([guess("tel", "13700000001"), guess("checksum", digest)]).toEqual(["mobile", undefined]);
});

test("a product catalogue becomes a reference table, unless the user disagrees", () => {
  const code = { ...column("商品编码", "text", "S1", "S2"), isCatalogueKey: true };
  const products = [code, column("商品名称", "text", "甲", "乙")];
  expect(targetOf(mappingOf("目录.xlsx", products, {}, empty), empty)).toMatchObject({
    kind: "reference",
    key: ["商品编码"],
  });
  expect(mappingOf("目录.xlsx", products, { kind: "attributes" }, empty).kind).toBe("attributes");
});

test.each(["text", "int"])("a catalogue's numeric code is %s if that of the orders is", (type) => {
  const code = { ...column("商品编码", "int", "11", "12"), isCatalogueKey: true };
  const orders = create(TableSchema, {
    name: "orders",
    kind: "keyed",
    columns: [{ name: code.name, type }],
  });
  const catalog = { ...empty, tables: [orders] };
  const { types } = targetOf(
    mappingOf(
      "目录.xlsx",
      [code, column("品类", "text", "甲"), column("品牌", "text", "乙")],
      {},
      catalog,
    ),
    catalog,
  );
  expect(types?.[code.name] ?? "int").toBe(type);
});
