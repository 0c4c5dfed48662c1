// Two weekly exports of a chain of clinics: members, a till without line numbers, and course cards.

export interface ClinicFile {
  name: string;
  buffer: Buffer;
}

const STORES = ["上海静安店", "南京新街口店"];
const TREATMENTS = ["水光针", "光子嫩肤", "皮肤护理"];

const range = (length: number) => Array.from({ length }, (_, index) => index);
const sum = (values: number[]) => values.reduce((total, value) => total + value, 0);
const memberNumber = (member: number) => `KH${100_001 + member}`;
const daysAgo = (days: number) =>
  new Date(Date.now() - days * 86_400_000).toISOString().slice(0, 10);

/** Four receipts a day. Each has two identical lines and another, so no columns identify a line. */
function tillLines(first: number, last: number) {
  return range(first - last + 1).flatMap((offset) =>
    range(4).flatMap((receipt) => {
      const age = first - offset;
      const number = (100 - age) * 4 + receipt;
      return [0, 0, 1].map((line) => {
        const amount = 100 * (1 + ((number + line) % 7));
        const cells = [
          `SF${10_000 + number}`,
          `${daysAgo(age)} ${10 + receipt}:00`,
          memberNumber(number % 60),
          STORES[receipt % 2],
          TREATMENTS[(number + line) % 3],
          amount,
        ];
        return { amount, cells };
      });
    }),
  );
}

/** The export of week 0 or 1. The second repeats a week of the till, and lacks a used-up card. */
export function clinicExport(week: 0 | 1) {
  const last = 8 - 7 * week;
  function file(name: string, header: string, rows: { cells: unknown[] }[]): ClinicFile {
    const text = [header, ...rows.map(({ cells }) => cells.join(","))].join("\n");
    return { name: `${name}_${daysAgo(last).replaceAll("-", "")}.csv`, buffer: Buffer.from(text) };
  }
  const members = range(60 + 5 * week).map((member) => {
    const balance = 500 * (member % 9) + 100 * week;
    // The first two members share a phone.
    const phone = 19_900_000_000 + Math.max(member, 1);
    const cells = [memberNumber(member), `客户${member}`, phone, member % 5 ? "女" : "男", balance];
    return { balance, cells };
  });
  const cards = range(40)
    .map((card) => {
      const sessions = (card === 0 ? 1 : 2 + (card % 5)) - week;
      const bought = daysAgo(20 + card);
      const cells = [
        `LC${5_000 + card}`,
        memberNumber(card % 25),
        TREATMENTS[card % 3],
        bought,
        sessions,
      ];
      return { sessions, cells };
    })
    .filter(({ sessions }) => sessions > 0);
  return {
    files: [
      file("客户档案", "客户编号,姓名,手机号,性别,储值余额", members),
      file(
        "收银明细",
        "收费单号,收费时间,客户编号,门店,项目名称,实收金额",
        tillLines(week ? 14 : 40, last),
      ),
      file("剩余疗程", "疗程卡号,客户编号,项目名称,购买日期,剩余次数", cards),
    ],
    /** The figures once this export and the earlier one are loaded. */
    expected: {
      members: members.length,
      balances: sum(members.map(({ balance }) => balance)),
      sales: sum(tillLines(40, last).map(({ amount }) => amount)),
      sessions: sum(cards.map(({ sessions }) => sessions)),
    },
  };
}
