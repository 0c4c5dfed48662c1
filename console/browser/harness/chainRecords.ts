// Fourteen months of a fictional chain of clinics, as its systems record them.
import { crc32 } from "node:zlib";
import { randomNumbers } from "./shopFiles";

export const DAY_MS = 86_400_000;
const MINUTE_MS = 60_000;
const HISTORY_DAYS = 420;
const MEMBERS = 500;

// The keys are the columns of the exports, in their order. A `Date` is a local time, held as UTC.
export type Member = ReturnType<typeof memberOf>;
export type TillLine = ReturnType<typeof tillLineOf>;
export type Treatment = ReturnType<typeof treatmentOf>;
export type Card = ReturnType<typeof cardOf>;
export type Booking = ReturnType<typeof bookingOf>;
export type Contact = ReturnType<typeof contactOf>;

export interface Records {
  members: Member[];
  till: TillLine[];
  treatments: Treatment[];
  cards: Card[];
  bookings: Booking[];
  contacts: Contact[];
}

const STORES = ["上海静安店", "上海徐汇店", "杭州西湖店", "南京新街口店", "苏州园区店"];
const CONSULTANTS = ["赵静", "李倩晴", "高萱妍", "刘颖洁", "罗薇敏", "韩慧", "吴怡倩", "陈倩"];
const TOP_UP = { type: "储值充值", name: "储值卡充值", category: "储值", price: 0, sessions: 1 };
const MASK = { type: "产品", name: "医用修复面膜", category: "产品", price: 168, sessions: 1 };
const SERVICES = [
  { type: "项目", name: "小气泡清洁", category: "皮肤管理", price: 199, sessions: 1 },
  { type: "项目", name: "果酸焕肤", category: "皮肤管理", price: 580, sessions: 1 },
  { type: "项目", name: "光子嫩肤", category: "光电", price: 980, sessions: 1 },
  { type: "项目", name: "水光针", category: "注射", price: 1280, sessions: 1 },
  { type: "项目", name: "玻尿酸填充", category: "注射", price: 4800, sessions: 1 },
  { type: "疗程卡", name: "光子嫩肤5次卡", category: "光电", price: 3980, sessions: 5 },
  { type: "疗程卡", name: "水光针3次卡", category: "注射", price: 2970, sessions: 3 },
  { type: "疗程卡", name: "舒敏修复10次卡", category: "皮肤管理", price: 2980, sessions: 10 },
];
type Item = typeof TOP_UP;

/** The choices about one person. They do not depend on when the records are exported. */
function chanceOf(seed: number) {
  // Neighbouring seeds would give similar numbers.
  const random = randomNumbers(crc32(`person ${seed}`));
  const below = (limit: number) => Math.floor(random() * limit);
  let serial = 0;
  return {
    below,
    happens: (share: number) => random() < share,
    pick: <T>(items: ArrayLike<T>) => items[below(items.length)] as T,
    /** A number that no other document has. */
    number(prefix: string, time: Date) {
      serial += 1;
      const day = time.toISOString().slice(2, 10).replaceAll("-", "");
      return `${prefix}${day}${String(seed * 100 + serial).padStart(5, "0")}`;
    },
  };
}
type Chance = ReturnType<typeof chanceOf>;

const after = (time: Date, ms: number) => new Date(+time + ms);
const dayOf = (time: Date) => new Date(+time - (+time % DAY_MS));

function memberOf(index: number, joined: Date, { pick, below, happens }: Chance) {
  // Every hundredth member has the phone of a relative.
  const phoneOwner = index % 100 === 99 ? index - 57 : index;
  return {
    客户编号: `KH${100_001 + index}`,
    客户姓名: pick("刘胡赵冯邓曹马郑林唐") + pick("璐蕾雅欣怡慧晴萱") + pick("怡颖妍婷雪梦薇洁"),
    手机号码: String(19_900_000_000 + phoneOwner * 7919),
    性别: happens(0.9) ? "女" : "男",
    出生日期: happens(0.9) ? new Date(Date.UTC(1972 + below(32), below(12), 1 + below(28))) : "",
    会员等级: pick(["普通会员", "普通会员", "普通会员", "银卡", "银卡", "金卡"]),
    所属门店: pick(STORES),
    归属咨询师: pick(CONSULTANTS),
    渠道来源: pick(["美团点评", "小红书", "老带新", "抖音", "新氧", "自然到店"]),
    推荐人手机: happens(0.18) ? String(19_900_000_000 + below(index) * 7919) : "",
    肤质: pick(["混合性", "敏感性", "油性", "干性", ""]),
    建档日期: joined,
    储值余额: 0,
    接收营销短信: happens(0.8) ? "是" : pick(["否", "否", ""]),
  };
}

interface Receipt {
  number: string;
  time: Date;
  status: string;
}

function tillLineOf(member: Member, receipt: Receipt, item: Item, payment: string) {
  return {
    收费单号: receipt.number,
    收费时间: receipt.time,
    门店: member.所属门店,
    客户编号: member.客户编号,
    客户姓名: member.客户姓名,
    业务类型: item.type,
    项目名称: item.name,
    项目分类: item.category,
    数量: item.sessions,
    实收金额: item.price,
    支付方式: payment,
    咨询师: member.归属咨询师,
    单据状态: receipt.status,
  };
}

function treatmentOf(member: Member, time: Date, { item, receipt }: Bought, chance: Chance) {
  return {
    划扣单号: chance.number("HK", time),
    划扣时间: time,
    门店: member.所属门店,
    客户编号: member.客户编号,
    项目名称: item.name,
    项目分类: item.category,
    划扣次数: 1,
    划扣金额: item.price / item.sessions,
    执行医生: chance.pick(["马医生", "吴医生", "唐医生", "高医生"]),
    收费单号: receipt.number,
    状态: chance.happens(0.04) ? "已撤销" : "正常",
  };
}

interface Bought {
  item: Item;
  receipt: Receipt;
  left: number;
}

function cardOf(member: Member, { item, receipt, left }: Bought) {
  return {
    疗程卡号: receipt.number.replace("SF", "LC"),
    客户编号: member.客户编号,
    客户姓名: member.客户姓名,
    疗程名称: item.name,
    购买日期: dayOf(receipt.time),
    总次数: item.sessions,
    已用次数: item.sessions - left,
    剩余次数: left,
    剩余金额: (left * item.price) / item.sessions,
    有效期至: after(dayOf(receipt.time), 540 * DAY_MS),
  };
}

function bookingOf(member: Member, time: Date, status: string, chance: Chance) {
  const submitted = after(time, -(1440 + chance.below(12_000)) * MINUTE_MS);
  return {
    预约编号: chance.number("YY", submitted),
    提交时间: submitted,
    预约时间: time,
    手机号: member.手机号码,
    预约门店: member.所属门店,
    预约项目: +dayOf(time) === +member.建档日期 ? "面诊咨询" : "复诊",
    预约状态: status,
  };
}

function contactOf(member: Member, { pick, happens }: Chance) {
  const letters = Array.from({ length: 14 }, () => pick("ABCDEFGHJKabcdefghjk0123456789"));
  return {
    客户名称: pick(["阿", "Miss", "小"]) + member.客户姓名.slice(2),
    external_userid: `wmQx${letters.join("")}`,
    添加人: member.归属咨询师,
    添加时间: after(member.建档日期, 21 * 60 * MINUTE_MS),
    手机: happens(0.85) ? member.手机号码 : "",
    企业标签: pick(["抗衰，祛斑", "脱毛", "脱毛，补水，价格敏感", "祛斑"]),
  };
}

/** Sells a service, and returns it unless the receipt is void or unpaid. */
function sell(member: Member, time: Date, till: TillLine[], chance: Chance): Bought | undefined {
  const receiptAt = (at: Date, status: string) => ({
    number: chance.number("SF", at),
    time: at,
    status,
  });
  const payment = chance.pick(["微信", "微信", "支付宝", "银行卡", "现金"]);
  if (member.储值余额 === 0 && chance.happens(0.2)) {
    const topUp = { ...TOP_UP, price: chance.pick([3000, 5000, 10_000, 20_000]) };
    till.push(tillLineOf(member, receiptAt(time, "已结清"), topUp, payment));
    // A tenth is added as a gift.
    member.储值余额 += topUp.price + topUp.price / 10;
  }
  const status = chance.happens(0.95) ? "已结清" : chance.pick(["已作废", "已作废", "待收费"]);
  const receipt = receiptAt(after(time, 4 * MINUTE_MS), status);
  const service = chance.pick(SERVICES);
  for (const item of chance.happens(0.2) ? [service, MASK] : [service]) {
    // A line that the card cannot pay in full appears twice.
    const byCard = Math.min(member.储值余额, item.price);
    const rest = { ...item, price: item.price - byCard, sessions: byCard ? 0 : item.sessions };
    if (byCard) till.push(tillLineOf(member, receipt, { ...item, price: byCard }, "储值卡"));
    if (rest.price) till.push(tillLineOf(member, receipt, rest, payment));
    if (status === "已结清") member.储值余额 -= byCard;
  }
  return status === "已结清" ? { item: service, receipt, left: service.sessions } : undefined;
}

/** Uses or refunds a course, or else buys something. */
function visit(member: Member, time: Date, bought: Bought[], records: Records, chance: Chance) {
  const course = bought.find(({ left }) => left > 0);
  if (course && chance.happens(0.05)) {
    const { item, left } = course;
    const price = (-left * item.price) / item.sessions;
    const receipt = { number: chance.number("TK", time), time, status: "已结清" };
    const refund = { ...item, type: "退款", price, sessions: -left };
    records.till.push(tillLineOf(member, receipt, refund, "银行卡"));
    course.left = 0;
    return;
  }
  const used = course && chance.happens(0.6) ? course : sell(member, time, records.till, chance);
  if (!used) return;
  if (!bought.includes(used)) bought.push(used);
  const treatment = treatmentOf(member, after(time, 45 * MINUTE_MS), used, chance);
  records.treatments.push(treatment);
  if (treatment.状态 === "正常") used.left -= 1;
}

/** Everything that was recorded before `end`, a midnight in the last weeks before `today`. */
export function recordsBefore(end: Date, today: Date): Records {
  const records: Records = {
    members: [],
    till: [],
    treatments: [],
    cards: [],
    bookings: [],
    contacts: [],
  };
  for (let index = 0; index < MEMBERS; index += 1) {
    const chance = chanceOf(index + 1);
    const joined = after(today, -Math.ceil(HISTORY_DAYS * (1 - index / MEMBERS)) * DAY_MS);
    const member = memberOf(index, joined, chance);
    const contact = contactOf(member, chance);
    // Some only book online and never come. Others come for a consultation and buy nothing.
    const isLead = index % 25 === 7;
    const visits = isLead || chance.happens(0.2) ? 0 : 1 + chance.below(12);
    if (!isLead && joined < end) records.members.push(member);
    if (chance.happens(0.4) && joined < end) records.contacts.push(contact);
    const bought: Bought[] = [];
    let day = joined;
    for (let count = 0; count < Math.max(visits, 1); count += 1) {
      const time = after(day, (18 + chance.below(22)) * 30 * MINUTE_MS);
      const comes = !isLead && chance.happens(0.85);
      const outcome = comes ? "已到店" : chance.pick(["爽约", "爽约", "已取消"]);
      const booking = bookingOf(member, time, time < end ? outcome : "待到店", chance);
      if ((chance.happens(0.5) || !comes) && booking.提交时间 < end) records.bookings.push(booking);
      if (time >= end) break;
      if (comes && visits > 0) visit(member, time, bought, records, chance);
      day = after(day, (5 + chance.below(55)) * DAY_MS);
    }
    const cards = bought.filter(({ item, left }) => item.sessions > 1 && left > 0);
    records.cards.push(...cards.map((card) => cardOf(member, card)));
  }
  return records;
}
