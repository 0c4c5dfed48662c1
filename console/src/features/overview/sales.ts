// Finds the table of sales, and which of its rows are revenue.
import { call } from "@/api";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import type { At } from "@/api/readPoint";
import { amountOf, type EventKeys, eventTables } from "@/features/event-chart/query";
import { isVoid } from "./orders";

const STATUSES_MAX = 200;
const MONEY = /paid|amount|revenue|sales|total|gmv|price|value|实付|实收|成交|金额|销售额|消费|价/i;
const STATUS = /status|状态/i;
const PURCHASE = /^(pay|paid|payment|order|purchase|buy|sale|下单|支付|购买|成交|消费)$/i;

type Column = Table["columns"][number];

const wordsOf = ({ name, displayName, display }: Column) =>
  [name, displayName, ...Object.values(display)].join(" ");

export interface Sales {
  table: Table;
  amount: Column;
  /** The column that may mark refunds and cancellations. */
  status?: Column;
}

export function findSales(tables: readonly Table[]): Sales | undefined {
  for (const table of eventTables(tables)) {
    const amount = table.columns.find(({ name }) => name === amountOf(table));
    // Any decimal column may be an amount, but a blood sugar level is no revenue.
    if (!amount || !MONEY.test(wordsOf(amount))) continue;
    const texts = table.columns.filter(({ type }) => type === "text");
    const status =
      texts.find(({ name }) => name === table.event) ??
      texts.find((column) => STATUS.test(wordsOf(column)));
    return { table, amount, status };
  }
  return undefined;
}

/** The rows that are revenue, given the values of `status`: only purchases, or all but refunds. */
export function revenueRows({ table, status }: Sales, found: string[]) {
  const isEvent = status?.name === table.event;
  const purchases = isEvent ? found.filter((value) => PURCHASE.test(value)) : [];
  const rule = purchases.length > 0 ? ("only" as const) : ("except" as const);
  const values = rule === "only" ? purchases : found.filter(isVoid);
  const list = values.map((value) => `'${value.replaceAll("'", "''")}'`).join(", ");
  const column = `"${status?.name}"`;
  const condition =
    rule === "only" ? `${column} IN (${list})` : `${column} IS NULL OR ${column} NOT IN (${list})`;
  const where = values.length > 0 ? condition : undefined;
  const rows = `EXISTS (SELECT 1 FROM "${table.name}"${where ? ` WHERE ${where}` : ""})`;
  return { rows, where, rule, values };
}

/** The daily revenue of the last 30 days. The event analysis page opens on it too. */
export async function loadRevenue(sales: Sales, options: { at: At; signal: AbortSignal }) {
  const { table, amount, status } = sales;
  const source = { case: "column", value: { table: table.name, name: status?.name } } as const;
  const request = { source, limit: STATUSES_MAX, at: options.at };
  const found = status && (await call(InsightService.method.suggestValues, request, options));
  const statuses = found?.values.map((one) => one.value) ?? [];
  const { rows, ...filter } = revenueRows(sales, statuses);
  const events: EventKeys = {
    rows,
    measure: "sum",
    column: amount.name,
    period: "day",
    periods: 30,
    compare: true,
  };
  return { events, statuses: found?.hasMore ? undefined : statuses, ...filter };
}
