// The defaults, ranges and displayed values of an event analysis.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { BusinessMetricSchema } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { EventPointSchema } from "@/api/gen/tagma/insight/v1/event_analysis_service_pb";
import { eventAnalysis, gapOf, onTable, selectionOf } from "./form";
import { analyzedOf, isAdditive, requestOf, withRange } from "./query";
import { changeOf, guestShare, shortened } from "./values";

const table = (name: string, rows: bigint, columns: Record<string, string>, more = {}) =>
  create(TableSchema, {
    name,
    rows,
    kind: "events",
    time: "at",
    identifiers: [{ type: "phone", column: "phone" }],
    columns: Object.entries(columns).map(([name, type]) => ({ name, type })),
    ...more,
  });

const MONEY = "decimal(12,2)";
const orders = table("订单明细", 10n, { 实付金额: MONEY });
const purchase = table("purchase", 0n, {}, { kind: "business_event", identifiers: [] });
const metrics = ["count", "orders", "sales"].map((name) =>
  create(BusinessMetricSchema, { name: `purchase.${name}`, events: ["purchase"] }),
);
const clicks = table("clicks", 900n, { amount: MONEY });
const outcomes = table("delivery_outcomes", 9000n, { amount: "float" }, { identifiers: [] });
const members = table("members", 5n, { joined: "date" }, { kind: "attributes", time: "" });

test("the page opens on the metrics of the purchase, and guesses no amount without one", () => {
  const { initial } = eventAnalysis([purchase, clicks, orders], metrics);
  expect(initial.settings.metrics).toEqual(["purchase.sales", "purchase.orders"]);
  expect(selectionOf(initial)).toBeUndefined();
  expect(gapOf({ ...initial, settings: { metrics: [] } })).toBe("metrics");
  const { rows, settings } = eventAnalysis([outcomes, members, orders, clicks], []).initial;
  expect([rows.table, settings.measure]).toEqual(["clicks", "count"]);
  expect(analyzedOf({ rows: 'exists (select 1 from "订单明细")' }).table).toBe("订单明细");
  expect(gapOf(eventAnalysis([outcomes, members], []).initial)).toBe("table");
});

test("another table keeps no column of the previous one", () => {
  const settings = { measure: "sum", column: "x", split_column: "y", split_tag: "city" } as const;
  expect(onTable(settings, members, [])).toEqual({
    measure: "count",
    time: "joined",
    split_tag: "city",
  });
});

test("a form in a URL is checked", () => {
  const { initial, isForm } = eventAnalysis([purchase], metrics);
  const sent = (settings: object) => JSON.parse(JSON.stringify({ ...initial, settings }));
  expect(isForm(sent(initial.settings))).toBe(true);
  for (const wrong of [
    { periods: -1 },
    { periods: "3" },
    { measure: "max" },
    { other: 1 },
    { week_start: "friday" },
    { metrics: [1] },
  ]) {
    expect(isForm(sent(wrong))).toBe(false);
  }
});

test("a saved view keeps the week's start and the split into new and returning buyers", () => {
  const saved = { metrics: ["purchase.sales"], week_start: "sunday" as const, split_buyers: true };
  const { initial, isForm } = eventAnalysis([purchase], metrics);
  expect(isForm(JSON.parse(JSON.stringify({ ...initial, settings: saved })))).toBe(true);
  const { query } = requestOf(analyzedOf(withRange(saved, { days: 90 })));
  expect(query).toMatchObject({ weekStart: "sunday", splitBuyers: true });
  expect(onTable(saved, orders, metrics)).toEqual({ measure: "count", week_start: "sunday" });
});

test("guests have a share only of a count or a sum", () => {
  const share = (guests: string, all: string) =>
    guestShare(
      create(EventPointSchema, { value: guests }),
      create(EventPointSchema, { value: all }),
    );
  expect([share("25.00", "100.00"), share("-5", "100"), share("5", "0")]).toEqual([
    0.25,
    undefined,
    undefined,
  ]);
  const names = ["purchase.sales", "purchase.orders", "purchase.average_order"];
  expect(names.map((name) => isAdditive({}, { name }))).toEqual([true, true, false]);
  expect(isAdditive({ measure: "average" })).toBe(false);
});

test("a range replaces the saved one, with a period that fits it", () => {
  const saved = { period: "month", periods: 12, to: "2026-01-31" } as const;
  expect(withRange(saved, { days: 90 })).toEqual({ period: "month", days: 90 });
  expect(withRange(saved, { days: 30 }).period).toBe("week");
  const day = { from: "2026-03-01", to: "2026-03-01" };
  expect(withRange(saved, day)).toEqual({ period: "day", ...day });
  expect(withRange({ period: "day" }, { days: 730 }).period).toBe("week");
});

test("an average is rounded, and a sum keeps every digit", () => {
  const averages = ["1.995000", "-0.000049", "12345678901234567.894999", "0.123450"];
  expect(averages.map((value) => shortened("average", value))).toEqual([
    "2.00",
    "0.0000",
    "12345678901234567.89",
    "0.1235",
  ]);
  const sums = ["1200", "12.50", "12.500000000", "0.000000120"];
  expect(sums.map((value) => shortened("sum", value))).toEqual([
    "1200",
    "12.50",
    "12.50",
    "0.00000012",
  ]);
});

test("a rate changes by the difference of its values, even from zero", () => {
  const rate = (value: string) => create(EventPointSchema, { value });
  expect(changeOf(rate("0.25"), rate("0.5"), "percent")).toBe(-0.25);
  expect(changeOf(rate("0.25"), rate("0"), "percent")).toBe(0.25);
});

test("a change needs an earlier value that is not zero", () => {
  const change = (now: string, before: string) =>
    changeOf(create(EventPointSchema, { value: now }), create(EventPointSchema, { value: before }));
  expect([change("150", "100"), change("-50", "-100"), change("0", "8")]).toEqual([0.5, 0.5, -1]);
  expect([change("5", "0.00"), change("5", ""), change("", "5")]).toEqual(Array(3).fill(undefined));
});
