// A fictional pet-supplies chain: exports of order lines with changing statuses and refunds, and
// the figures that they imply, computed without Tagma. Times are wall-clock milliseconds.
import { gb18030, randomNumbers, type ShopFile, workbook } from "./shopFiles";

export const DAY = 86_400_000;
export const CATEGORIES = ["猫粮", "狗粮", "猫砂", "零食", "玩具", "驱虫保健", "洗护美容"];
export const UNPAID = ["已退款", "已关闭", "待付款", "已取消"];
const STORES = ["杭州西湖店", "南京河西店", "上海徐汇店"];
const MEMBERS = 400;
/** The last product is missing from the catalogue. */
const PRODUCTS = 43;
const HEADER =
  "订单号,订单状态,下单时间,会员卡号,买家手机号,销售门店,商品编码,商品名称,商品原价,数量,商品金额,实付金额,退款金额";

export interface Order {
  number: string;
  member: number;
  time: number;
  status: string;
  /** An unpaid line has the amount that is due. */
  lines: { product: number; quantity: number; cents: number }[];
}

export const card = (member: number) => `P${80_000 + member}`;
export const categoryOf = (product: number) => CATEGORIES[Math.floor(product / 6)];
export const sum = (values: number[]) => values.reduce((all, one) => all + one, 0);
const phone = (member: number) => String(19_900_000_000 + member);
const code = (product: number) => `SKU${1001 + product}`;
const title = (product: number) => `${categoryOf(product) ?? "赠品"}${product % 6}号`;
const price = (product: number) => 2_990 + ((product * 37) % 31) * 1_000;
const yuan = (cents: number) => (cents / 100).toFixed(2);
const clock = (time: number) => new Date(time).toISOString().slice(0, 19).replace("T", " ");
/** A partial refund returns the first line. */
const refunds = ({ status, lines }: Order) =>
  lines.map(({ cents }, place) =>
    status === "已退款" || (status === "部分退款" && place === 0) ? cents : 0,
  );

export function exported(suffix: string, orders: Order[]): ShopFile {
  const rows = orders.flatMap((order) =>
    order.lines.map(({ product, quantity, cents }, place) => {
      const { number, status, time, member } = order;
      const buyer = [card(member), phone(member), STORES[member % STORES.length]];
      const item = [code(product), title(product), yuan(price(product)), quantity];
      const amounts = [price(product) * quantity, cents, refunds(order)[place] ?? 0].map(yuan);
      return [number, status, clock(time), ...buyer, ...item, ...amounts].join();
    }),
  );
  return {
    name: `订单商品明细_${suffix}.csv`,
    buffer: gb18030([HEADER, ...rows, ""].join("\r\n")),
  };
}

/** `today` is the start of the day. The newest orders are from the day before. */
export function petShop(today: number) {
  const random = randomNumbers();
  const below = (limit: number) => Math.floor(random() * limit);
  const orders = Array.from({ length: 1_500 }, (_, index): Order => {
    const status = ["已退款", "已关闭", "待付款", "部分退款", "已发货"][below(16)] ?? "已完成";
    const first = below(PRODUCTS);
    const lines = Array.from({ length: status === "部分退款" ? 2 : 1 + below(3) }, (_, place) => {
      const product = (first + 2 * place) % PRODUCTS;
      const quantity = 1 + below(2);
      return { product, quantity, cents: (price(product) * quantity * (8 + below(3))) / 10 };
    });
    // Some orders are in the first second of "30 days", and some in the last second before it.
    const edge = [today - 29 * DAY, today - 29 * DAY - 1_000][index % 150];
    const time =
      edge ?? today - (1 + below(1 + below(450))) * DAY + (32_400 + below(43_200)) * 1_000;
    return {
      number: `E${1_000_000 + index}`,
      member: below(1 + below(MEMBERS)),
      time,
      status,
      lines,
    };
  });
  // Last week's export has earlier statuses for its newest orders.
  const earlier: Record<string, string> = { 已完成: "已发货", 已退款: "已完成", 已关闭: "待付款" };
  const isRecent = ({ time }: Order) => time >= today - 21 * DAY;
  const lastWeek = orders
    .filter(({ time }) => time < today - 6 * DAY)
    .map((order) =>
      isRecent(order) ? { ...order, status: earlier[order.status] ?? order.status } : order,
    );
  const sheet = (
    name: string,
    header: string,
    count: number,
    row: (index: number) => (string | number)[],
  ): ShopFile => ({
    name: `${name}.xlsx`,
    buffer: workbook(name, [
      header.split(","),
      ...Array.from({ length: count }, (_, index) => row(index)),
    ]),
  });
  const stamp = (time: number) => clock(time).slice(0, 10).replaceAll("-", "");
  return {
    orders,
    lastWeek,
    members: sheet("会员资料", "会员卡号,手机号,性别,会员等级", MEMBERS, (one) => [
      card(one),
      phone(one),
      one % 3 ? "女" : "男",
      one < 40 ? "黑卡" : "普通",
    ]),
    catalogue: sheet("商品目录", "商品编码,商品名称,品类,品牌,零售价", PRODUCTS - 1, (one) => [
      code(one),
      title(one),
      categoryOf(one) ?? "",
      one % 2 ? "毛球" : "爪爪",
      price(one) / 100,
    ]),
    firstExport: exported(stamp(today - 7 * DAY), lastWeek),
    nextExport: exported(stamp(today), orders.filter(isRecent)),
  };
}

/** An order of 200.00 by each 黑卡 member: 20 completed, and 5 of each other outcome. */
export const ordersAfterCampaign = (time: number): Order[] =>
  Array.from({ length: 40 }, (_, member) => ({
    number: `E${9_000_000 + member}`,
    member,
    time,
    status: ["部分退款", "已退款", "已关闭", "待付款"][Math.floor(member / 5)] ?? "已完成",
    lines: [0, 1].map((product) => ({ product, quantity: 1, cents: 10_000 })),
  }));

export const paidSince = (orders: Order[], start = 0) =>
  orders.filter(({ status, time }) => time >= start && !UNPAID.includes(status));
export const amountOf = (orders: Order[]) =>
  sum(orders.flatMap(({ lines }) => lines.map(({ cents }) => cents))) / 100;
export const netOf = (orders: Order[]) =>
  Math.round(amountOf(orders) * 100 - sum(orders.flatMap(refunds))) / 100;
export const lineCount = (orders: Order[]) => sum(orders.map(({ lines }) => lines.length));

export const byBuyer = (orders: Order[]) =>
  [...new Set(orders.map(({ member }) => member))].map((one) =>
    orders.filter(({ member }) => member === one),
  );

/** The orders with only their lines of one category; `undefined` is what the catalogue lacks. */
export const inCategory = (orders: Order[], category: string | undefined) =>
  orders
    .map((order) => ({
      ...order,
      lines: order.lines.filter(({ product }) => categoryOf(product) === category),
    }))
    .filter(({ lines }) => lines.length > 0);

/** The purchase's metrics, rounded as screens show them. */
export function metricsOf(paid: Order[]) {
  const buyers = byBuyer(paid);
  const repeaters = buyers.filter((own) => own.length > 1).length;
  return {
    sales: amountOf(paid),
    net_sales: netOf(paid),
    orders: paid.length,
    buyers: buyers.length,
    average_order: Number((amountOf(paid) / paid.length).toFixed(2)),
    repeat_rate: Number(((100 * repeaters) / buyers.length).toFixed(1)),
  };
}

export const againWithinWeek = (paid: Order[]) =>
  byBuyer(paid).filter((own) =>
    own.some((a) => own.some((b) => a !== b && Math.abs(a.time - b.time) <= 7 * DAY)),
  ).length;

/** People by RFM class, with net amounts and means as thresholds. */
export function rfmOf(paid: Order[]): Record<string, number> {
  const buyers = byBuyer(paid);
  function isHigh(measure: (own: Order[]) => number) {
    const mean = sum(buyers.map(measure)) / buyers.length;
    return (own: Order[]) => measure(own) > mean;
  }
  const isRecent = isHigh((own) => Math.max(...own.map(({ time }) => Math.floor(time / DAY))));
  const isFrequent = isHigh((own) => own.length);
  const isBig = isHigh(netOf);
  const classes: Record<string, number> = {};
  for (const own of buyers) {
    const habit = ["挽留", "保持", "发展", "价值"][
      2 * Number(isRecent(own)) + Number(isFrequent(own))
    ];
    const name = `${isBig(own) ? "重要" : "一般"}${habit}客户`;
    classes[name] = (classes[name] ?? 0) + 1;
  }
  return classes;
}
