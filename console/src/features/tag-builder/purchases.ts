// Proposes the rows and columns of purchases from the names and values of the user's tables.
import { call } from "@/api";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { nodeId } from "@/conditions/model/ids";
import { emptyRows } from "@/conditions/model/rows";
import type { RowFilter, RowSelection } from "@/conditions/model/types";
import { bestAmount, isNamed, isOrderTable, isStatus, isVoid } from "../overview/orders";
import { isModelMethod } from "../predictions/keys";
import { type Method, type TagForm, withRows } from "./form";

const BUILT_IN_TABLE = /^(delivery_outcomes|manual_)/;
const ORDER_NUMBER = /订单号|订单编号|订单id|^单号|order[_ ]?(no|id|number)|invoice/;
const PURCHASE_EVENT = /购买|下单|支付|付款|消费|成交|purchase|order|pay|paid|buy/;

export interface Purchases {
  rows: RowSelection;
  amount: string;
  order?: string;
}

/** The order number, unless every row is an order. */
function orderOf({ columns, key }: Table): string | undefined {
  const named = columns.find((column) => isNamed(column, ORDER_NUMBER))?.name;
  const order = named ?? (key.length > 1 ? key[0] : undefined);
  return key.length === 1 && key[0] === order ? undefined : order;
}

/** The table named `wanted`, or else the one that looks most like orders. */
export function guessPurchases(tables: Table[], wanted?: string): Purchases | undefined {
  const timed = tables.filter(({ time, kind }) => time && ["events", "keyed"].includes(kind));
  const scored = timed
    .filter(({ name }) => !BUILT_IN_TABLE.test(name))
    .flatMap((table) => {
      const score = bestAmount(table)?.score;
      return score ? { table, score: Math.min(score, 4) + 4 * Number(isOrderTable(table)) } : [];
    })
    .sort((a, b) => b.score - a.score || Number(b.table.rows - a.table.rows));
  const table = timed.find(({ name }) => name === wanted) ?? scored[0]?.table;
  if (!table) return undefined;
  return {
    rows: emptyRows(table.name),
    amount: bestAmount(table)?.column ?? "",
    order: orderOf(table),
  };
}

async function valuesOf(table: string, name: string): Promise<string[]> {
  const source = { case: "column", value: { table, name } } as const;
  const { values } = await call(InsightService.method.suggestValues, { source, limit: 100 });
  return values.map(({ value }) => value);
}

/** Leaves out refunded and cancelled orders, but not those without a status. */
async function statusFilters(table: Table): Promise<RowFilter[]> {
  const column = table.columns.find(isStatus)?.name;
  const values = column ? (await valuesOf(table.name, column)).filter(isVoid) : [];
  if (!column || values.length === 0) return [];
  const value = `EXISTS (SELECT 1 FROM "${table.name}" WHERE "${column}" IS NULL)`;
  const { count } = await call(SegmentService.method.count, {
    expression: { case: "expr", value },
  });
  const filter = (test: RowFilter["test"]) => ({ id: nodeId(), column, test });
  const paid = filter({ op: "notIn", type: "text", values });
  return count > 0n ? [paid, filter({ op: "isNotSet", type: "text", values: [] })] : [paid];
}

/** Also reads which events and statuses are purchases. Without that, all rows are proposed. */
export async function proposePurchases(tables: Table[], wanted?: string) {
  const guess = guessPurchases(tables, wanted);
  const table = tables.find(({ name }) => name === guess?.rows.table);
  if (!guess || !table) return undefined;
  const [events, filters] = await Promise.all([
    table.event ? valuesOf(table.name, "event").catch(() => []) : [],
    statusFilters(table).catch(() => []),
  ]);
  const kept = events.filter((event) => !isVoid(event));
  const named = kept.filter((event) => PURCHASE_EVENT.test(event.toLowerCase()));
  const rows: RowSelection = {
    ...guess.rows,
    // One purchase can have several events, such as an order and its payment.
    events: named.length > 0 ? named.slice(0, 1) : kept.length < events.length ? kept : [],
    match: filters.length > 1 ? "or" : "and",
    filters,
  };
  return { ...guess, rows };
}

/** The methods whose form starts with the proposed purchases. */
export const readsPurchases = (method: Method) => method === "rfm" || isModelMethod(method);

export function withPurchases(form: TagForm, { rows, amount, order }: Purchases): TagForm {
  const next = withRows(form, rows);
  return { ...next, rfm: { ...next.rfm, amount, order }, model: { ...next.model, amount } };
}
