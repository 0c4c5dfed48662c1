// The reference computation of a clinic's figures from its records, by the clinic's own definitions.
import { DAY_MS, type Member, type Records } from "./chainRecords";

export const LAYERS = ["新客", "高潜", "活跃", "流失预警", "沉睡"] as const;
/** The layer of all other members. It has no campaign. */
const NEVER_PAID = "未消费";

const sum = (values: number[]) => values.reduce((total, value) => total + value, 0);
const distinct = (values: string[]) => new Set(values).size;

/** Money that came in: settled, not a refund, and not paid from stored value. */
const cashOf = ({ till }: Records) =>
  till.filter(
    (line) => line.单据状态 === "已结清" && line.实收金额 > 0 && line.支付方式 !== "储值卡",
  );
const visitsOf = ({ treatments }: Records) => treatments.filter(({ 状态 }) => 状态 === "正常");

/** Today's age is 0, so "within 30 days" means an age below 30. */
const ageOf = (time: Date, today: Date) => +today / DAY_MS - Math.floor(+time / DAY_MS);

/** What a consultant sees of a member. */
function profileOf(member: Member, records: Records, today: Date) {
  const isOwn = ({ 客户编号 }: { 客户编号: string }) => 客户编号 === member.客户编号;
  const payments = cashOf(records).filter(isOwn);
  const visits = visitsOf(records).filter(isOwn);
  const cards = records.cards.filter(isOwn);
  const sinceFirstPayment = Math.max(...payments.map((line) => ageOf(line.收费时间, today)));
  const sinceLastVisit = Math.min(...visits.map((row) => ageOf(row.划扣时间, today)));
  const rules = {
    新客: payments.length > 0 && sinceFirstPayment < 30,
    高潜: member.储值余额 >= 3000,
    活跃: sinceLastVisit < 60,
    流失预警: sinceLastVisit < 120,
    沉睡: payments.length > 0,
  };
  return {
    member,
    layer: LAYERS.find((layer) => rules[layer]) ?? NEVER_PAID,
    sessions: sum(cards.map((card) => card.剩余次数)),
    /** The first day on which a card expires. */
    expiry: cards.map((card) => card.有效期至.toISOString().slice(0, 10)).sort()[0],
    isOnWecom: records.contacts.some((contact) => contact.手机 === member.手机号码),
    sinceLastVisit,
  };
}

export type Profile = ReturnType<typeof profileOf>;

export function figuresOf(records: Records, today: Date) {
  const isIn = (time: Date, from: number, to: number) =>
    ageOf(time, today) >= from && ageOf(time, today) < to;
  const profiles = records.members.map((member) => profileOf(member, records, today));
  const count = (test: (profile: Profile) => boolean) => profiles.filter(test).length;
  const salesOf = (lines: Records["till"]) => sum(lines.map((line) => line.实收金额));
  const cash = cashOf(records);
  const end = Math.max(...cash.map((line) => +line.收费时间));
  const recent = cash.filter((line) => isIn(line.收费时间, 0, 30));
  const buyers = [...new Set(recent.map((line) => line.客户编号))];
  const ordersOf = (buyer: string) =>
    distinct(recent.filter((line) => line.客户编号 === buyer).map((line) => line.收费单号));
  const isNew = (buyer: string) =>
    cash.every((line) => line.客户编号 !== buyer || isIn(line.收费时间, 0, 30));
  const visits = visitsOf(records).filter((row) => isIn(row.划扣时间, 0, 30));
  const bookings = (status: string) =>
    records.bookings.filter((row) => row.预约状态 === status && isIn(row.预约时间, 0, 30)).length;
  const isBirthdayMonth = (born: Date | string) =>
    born instanceof Date && born.getUTCMonth() === today.getUTCMonth();
  return {
    profiles,
    layers: LAYERS.map((name) => count(({ layer }) => layer === name)),
    neverPaid: count(({ layer }) => layer === NEVER_PAID),
    allSales: salesOf(cash),
    allConsumed: sum(visitsOf(records).map((row) => row.划扣金额)),
    balances: sum(records.members.map((member) => member.储值余额)),
    sessions: sum(records.cards.map((card) => card.剩余次数)),
    /** Of the last 30 days. */
    recent: {
      sales: salesOf(recent),
      salesToNew: salesOf(recent.filter((line) => isNew(line.客户编号))),
      salesToReturning: salesOf(recent.filter((line) => !isNew(line.客户编号))),
      averageOrder: salesOf(recent) / sum(buyers.map(ordersOf)),
      repeatRate: buyers.filter((buyer) => ordersOf(buyer) > 1).length / buyers.length,
      consumed: sum(visits.map((row) => row.划扣金额)),
      visits: visits.length,
      noShows: bookings("爽约"),
      noShowRate: bookings("爽约") / (bookings("爽约") + bookings("已到店")),
    },
    /** Of the 30 days before, as far as the records cover the last 30. */
    previousSales: salesOf(
      cash.filter((line) => isIn(line.收费时间, 30, 60) && +line.收费时间 <= end - 30 * DAY_MS),
    ),
    people: {
      members: profiles.length,
      withSessions: count(({ sessions }) => sessions > 0),
      absentWithSessions: count(
        ({ sessions, sinceLastVisit }) => sessions > 0 && sinceLastVisit >= 60,
      ),
      lowBalance: count(({ member }) => member.储值余额 >= 1 && member.储值余额 <= 499),
      birthdays: count(({ member }) => isBirthdayMonth(member.出生日期)),
    },
  };
}

export type Figures = ReturnType<typeof figuresOf>;
