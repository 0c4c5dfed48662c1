// Which table and which rows the overview takes for revenue.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { guessPurchases } from "@/features/tag-builder/purchases";
import { findSales, revenueRows } from "./sales";

function table(name: string, columns: Record<string, string>, event = "") {
  return create(TableSchema, {
    ...{ name, event, kind: "events", time: "at", rows: 5n, identifiers: [{}] },
    columns: Object.entries(columns).map(([name, type]) => ({ name, type })),
  });
}

const checkups = table("checkups", { glucose: "decimal(4,1)" });

test("refunded and cancelled orders are no revenue", () => {
  const orders = table("订单", { 数量: "int", 实付金额: "decimal(12,2)", 订单状态: "text" });
  const sales = findSales([checkups, orders]);
  expect(sales?.amount.name).toBe("实付金额");
  expect(sales && revenueRows(sales, ["已完成", "已退款", "待付款"]).rows).toBe(
    `EXISTS (SELECT 1 FROM "订单" WHERE "订单状态" IS NULL OR "订单状态" NOT IN ('已退款', '待付款'))`,
  );
  expect(sales && revenueRows(sales, ["已完成"]).rows).toBe(`EXISTS (SELECT 1 FROM "订单")`);
});

test("of a table of events, only the purchases are", () => {
  const sales = findSales([table("web", { action: "text", amount: "float" }, "action")]);
  expect(sales && revenueRows(sales, ["cart", "order", "refund"]).rows).toBe(
    `EXISTS (SELECT 1 FROM "web" WHERE "action" IN ('order'))`,
  );
});

test("a partly refunded order is revenue", () => {
  const sales = findSales([table("orders", { amount: "decimal(12,2)", status: "text" })]);
  const statuses = ["Paid", "Refunded", "partially_refunded", "部分退款", "未退款"];
  expect(sales && revenueRows(sales, statuses).values).toEqual(["Refunded"]);
});

test("the total of an order is not added up over its lines, nor is it in an RFM model", () => {
  const orders = table("orders", { order_total: "decimal(12,2)", line_total: "decimal(12,2)" });
  const amounts = (...key: string[]) => [
    findSales([{ ...orders, key }])?.amount.name,
    guessPurchases([{ ...orders, key }])?.amount,
  ];
  expect(amounts("order_id", "sku")).toEqual(["line_total", "line_total"]);
  expect(amounts("order_id")).toEqual(["order_total", "order_total"]);
});

test("a table without money has no revenue", () => {
  expect(findSales([checkups])).toBeUndefined();
});
