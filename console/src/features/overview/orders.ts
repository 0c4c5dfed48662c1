// Which orders and amounts count as sales. Charts, goals and RFM models agree on this.
import type { Column, Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { isCodeColumn, namesOf } from "@/features/tags/codes";

const STATUS = /状态|status/;
const VOID_STATUS = /退|取消|关闭|作废|[未待]支?付|失败|refund|return|cancel|void|unpaid|fail/i;
/** "Not refunded" and "partly refunded" are purchases. */
const KEPT_STATUS = /未退|无退|部分|partial|^(no|not)[_ ]/i;
const ORDER_TOTAL =
  /^(order|grand|invoice)[_ ]?(total|amount|value)|^total[_ ]order|^(订单|整单)(总|实付|实收|支付|金额)/;
/** The most telling name comes first. */
const AMOUNTS = [
  /实付|实收|支付金额|付款金额|成交金额|paid|net/,
  /金额|销售额|消费额|总价|总额|合计|amount|total|revenue|sales|spend|gmv/,
  /价|price|dollar|value/,
];
const NOT_PAID =
  /退|优惠|折扣|运费|税|成本|原价|积分|数量|refund|coupon|discount|shipping|tax|cost|points|quantity|qty/;
const ORDER_TABLE =
  /订单|交易|消费|销售|收银|支付|到店|order|purchase|sale|transaction|payment|visit/;

export const isNamed = (named: Column | Table, pattern: RegExp) =>
  namesOf(named).some((name) => pattern.test(name));

/** Whether it is named like a table of sales. */
export const isOrderTable = (table: Table) => isNamed(table, ORDER_TABLE);

/** Whether it is named like an order's status. */
export const isStatus = (column: Column) =>
  column.type === "text" && namesOf(column).some((name) => STATUS.test(name));

/** Whether a status or an event says that an order brought no money. */
export const isVoid = (value: string) => VOID_STATUS.test(value) && !KEPT_STATUS.test(value);

/** Whether each line of an order repeats the column, so that its sum counts the order again. */
export const repeatsOnLines = ({ key }: Table, column: Column) =>
  key.length > 1 && namesOf(column).some((name) => ORDER_TOTAL.test(name));

/** The best amount column, and a score that is higher for a more telling name. */
export function bestAmount(table: Table) {
  const scored = table.columns
    .filter(({ name, type }) => /^(int|decimal|float)/.test(type) && !isCodeColumn(table, name))
    .filter((column) => !repeatsOnLines(table, column))
    .map((column) => {
      const rank = AMOUNTS.findIndex((pattern) => isNamed(column, pattern));
      const named = isNamed(column, NOT_PAID) ? -1 : rank < 0 ? 0 : AMOUNTS.length - rank;
      return { column: column.name, score: 2 * named + Number(column.type !== "int") };
    });
  // An integer column that is not named like an amount is rarely one.
  return scored.filter(({ score }) => score > 0).sort((a, b) => b.score - a.score)[0];
}
