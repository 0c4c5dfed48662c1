// A simulated shop for predicted tags: buyers who come and go, and an e-mail that moves only women.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cliOf } from "./clients";
import type { Server } from "./server";

const PEOPLE = 4000;
const HISTORY_DAYS = 400;
/** The e-mail went to every second person this many days ago. */
export const EMAIL_DAYS_AGO = 60;

/** Fixed, so that a test that runs over midnight keeps its dates. */
const NOW_MS = Date.now();

const DEFINITIONS = `
identifier: member
normalize: trim
---
table: orders
kind: events
display: {zh: 订单, en: Orders}
time: paid_at
identifiers: {member: member}
columns: {paid_at: timestamp, category: text, amount: 'decimal(10,2)'}
column_display: {category: {zh: 品类, en: Category}, amount: {zh: 金额, en: Amount}}
---
business_event: purchase
kind: purchase
display: {zh: 订单, en: Orders}
sources: [{table: orders, amount: amount, properties: {category: category}}]
---
table: members
kind: attributes
display: {zh: 会员, en: Members}
identifiers: {member: member}
columns: {gender: text, arm: text}
column_display: {gender: {zh: 性别, en: Gender}, arm: {zh: 实验分组, en: Arm}}
---
tag: arm
kind: category
display: {zh: 实验分组, en: Arm}
source: members.arm
`;

/** The date in UTC, which is the test server's time zone. */
export const daysAgo = (days: number) =>
  new Date(NOW_MS - days * 86_400_000).toISOString().slice(0, 10);

function simulate() {
  let state = 1;
  function random() {
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  }
  const [members, orders] = [["member,gender,arm"], ["member,paid_at,category,amount"]];
  for (let person = 0; person < PEOPLE; person += 1) {
    const [isWoman, isTreated] = [random() < 0.5, person % 2 === 0];
    const [gapDays, spend] = [8 + 90 * random() ** 2, 40 + 200 * random()];
    const dropout = 0.4 * random() ** 2;
    function buy(age: number) {
      const category = random() < 0.6 ? "skin care" : "make-up";
      const amount = (spend * (0.5 + random())).toFixed(2);
      orders.push(`m${person},${daysAgo(Math.ceil(age))} 12:00:00,${category},${amount}`);
    }
    members.push(`m${person},${isWoman ? "female" : "male"},${isTreated ? "email" : "none"}`);
    for (let age = HISTORY_DAYS * random(); age > 0; age -= gapDays * Math.log(1 / random())) {
      buy(age);
      if (random() < dropout) break;
    }
    if (isWoman && isTreated && random() < 0.35) buy(EMAIL_DAYS_AGO - 1 - 5 * random());
  }
  return { members, orders };
}

export async function loadShoppers(server: Server): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "tagma-shoppers-"));
  try {
    await writeFile(join(directory, "shop.yaml"), DEFINITIONS);
    await cliOf(server, "apply", "-f", join(directory, "shop.yaml"));
    for (const [table, lines] of Object.entries(simulate())) {
      const file = join(directory, `${table}.csv`);
      await writeFile(file, `${lines.join("\n")}\n`);
      await cliOf(server, "load", file, "--table", table);
    }
    await cliOf(server, "tag", "run");
  } finally {
    await rm(directory, { recursive: true });
  }
}
