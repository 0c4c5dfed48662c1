// The display names of the columns that every business event has, and of cash sales.
type Names = Record<string, { en: string; zh: string }>;

const OF_ANY: Names = {
  ts: { en: "Time", zh: "时间" },
  source: { en: "Source", zh: "来源" },
  occurrence: { en: "Number", zh: "编号" },
  status: { en: "Status", zh: "状态" },
  is_refund: { en: "Is a refund", zh: "是否退款行" },
  is_adjustment: { en: "Is shipping or an adjustment", zh: "是否运费及调整" },
  order_amount: { en: "Amount of all lines", zh: "整单金额" },
  amount: { en: "Amount", zh: "金额" },
  refund: { en: "Refund", zh: "退款金额" },
  net_amount: { en: "Net amount", zh: "净额（扣除退款）" },
};

const OF_PURCHASE: Names = {
  ...OF_ANY,
  occurrence: { en: "Order number", zh: "订单号" },
  order_amount: { en: "Order amount", zh: "订单金额（整单）" },
  amount: { en: "Amount paid", zh: "实付金额" },
};

/** Where a source has `lines`, an amount must not be mistaken for the order's. */
const OF_LINES: Names = {
  amount: { en: "Line amount", zh: "单行明细金额" },
};

export const CASH_METRIC_NAMES: Names = {
  sales: { en: "Cash sales", zh: "现金业绩" },
  net_sales: { en: "Net cash sales", zh: "净现金业绩" },
  new_buyer_sales: { en: "From new buyers", zh: "新客业绩" },
  returning_buyer_sales: { en: "From returning buyers", zh: "老客业绩" },
};

export function eventColumnNames(
  kind: string,
  column: string,
  hasLines: boolean,
): Record<string, string> {
  const names = { ...(kind === "purchase" ? OF_PURCHASE : OF_ANY), ...(hasLines && OF_LINES) };
  return names[column] ?? {};
}
