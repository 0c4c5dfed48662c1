// Which orders and amounts count as sales. The revenue, a goal and an RFM model agree on this.
import type { Column, Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { namesOf } from "@/features/tags/codes";

const STATUS = /状态|status/;
const VOID_STATUS = /退|取消|关闭|作废|[未待]支?付|失败|refund|return|cancel|void|unpaid|fail/i;
/** "Not refunded" and "partly refunded" are purchases. */
const KEPT_STATUS = /未退|无退|部分|partial|^(no|not)[_ ]/i;
const ORDER_TOTAL =
  /^(order|grand|invoice)[_ ]?(total|amount|value)|^total[_ ]order|^(订单|整单)(总|实付|实收|支付|金额)/;

/** Whether it is named like an order's status. */
export const isStatus = (column: Column) =>
  column.type === "text" && namesOf(column).some((name) => STATUS.test(name));

/** Whether a status or an event says that an order brought no money. */
export const isVoid = (value: string) => VOID_STATUS.test(value) && !KEPT_STATUS.test(value);

/** Whether each line of an order repeats the column, so that its sum counts the order again. */
export const repeatsOnLines = ({ key }: Table, column: Column) =>
  key.length > 1 && namesOf(column).some((name) => ORDER_TOTAL.test(name));
