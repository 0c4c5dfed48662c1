import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { isVoid } from "../overview/orders";
import { guessPurchases } from "./purchases";

function table(name: string, key: string[], columns: Record<string, string>, kind = "keyed") {
  const all = Object.entries(columns).map(([column, type]) => ({ name: column, type }));
  return create(TableSchema, { name, kind, key, time: "at", columns: all });
}
const MONEY = "decimal(18,2)";
const orders = table("订单明细", ["订单号"], {
  订单号: "int",
  数量: "int",
  优惠金额: MONEY,
  单价: MONEY,
  实付金额_元: MONEY,
});
const lines = table("lines", ["store", "order_no"], { order_no: "text", qty: "int", total: "int" });
const others = [
  table("members", [], { 累计金额: MONEY }, "attributes"),
  table("visits", [], { minutes: "int" }, "events"),
  table("manual_credit", [], { value: MONEY }, "events"),
];
const guess = (...given: Parameters<typeof guessPurchases>) => {
  const found = guessPurchases(...given);
  return found && [found.rows.table, found.amount, found.order];
};

test("the orders, their paid amount and the number of order lines are proposed", () => {
  expect(guess([...others, lines, orders])).toEqual(["订单明细", "实付金额_元", undefined]);
  expect(guess([orders, lines], "lines")).toEqual(["lines", "total", "order_no"]);
  expect(guess(others)).toBeUndefined();
  expect(guess(others, "visits")).toEqual(["visits", "", undefined]);
});

test("refunded and cancelled orders are not purchases", () => {
  const voided = ["已退款", "交易关闭", "待付款", "Cancelled"];
  const kept = ["已完成", "未退款", "部分退款", "paid", "partially_refunded"];
  expect([...voided, ...kept].filter(isVoid)).toEqual(voided);
});
