// Compares the console's screens with the reference figures of a clinic.
import type { Locator, Page } from "playwright-core";
import { expect } from "vitest";
import { paths } from "@/app/paths";
import { useT as usePersonT } from "@/features/person/texts";
import { useT as useTagT } from "@/features/tag-detail/texts";
import { builderOf } from "./builder";
import { type Figures, LAYERS, type Profile } from "./chainFigures";
import type { Tab } from "./tab";

/** The first number in each element. */
export const numbersIn = async (elements: Locator) =>
  (await elements.allTextContents()).map((text) =>
    Number(/[\d.]+/.exec(text.replaceAll(",", ""))?.[0]),
  );

const percent = (share: number) => Number((100 * share).toFixed(1));

async function expectOverview(page: Page, { layers, recent, previousSales }: Figures) {
  const shown = page
    .getByRole("listitem")
    .filter({ hasText: new RegExp(`^(${LAYERS.join("|")})`) });
  await expect.poll(() => numbersIn(shown.locator("[data-count]"))).toEqual(layers);
  const metrics = {
    "purchase.sales": recent.sales,
    "purchase.average_order": Number(recent.averageOrder.toFixed(2)),
    "purchase.repeat_rate": percent(recent.repeatRate),
    "purchase.new_buyer_sales": recent.salesToNew,
    "purchase.returning_buyer_sales": recent.salesToReturning,
    "consumption.consumed": recent.consumed,
    "consumption.visits": recent.visits,
    "booking.no_shows": recent.noShows,
    "booking.no_show_rate": percent(recent.noShowRate),
  };
  for (const [name, value] of Object.entries(metrics)) {
    const figure = page.locator(`[data-metric="${name}"]`);
    await expect.poll(() => numbersIn(figure), { message: name }).toEqual([value]);
  }
  const change = page.locator('[data-metric="purchase.sales"] + div');
  const sign = recent.sales < previousSales ? "−" : "+";
  expect(await change.textContent()).toBe(
    `${sign}${percent(Math.abs(recent.sales / previousSales - 1)).toFixed(1)}%`,
  );
  for (const name of ["现金业绩", "消耗业绩"]) await page.getByRole("heading", { name }).waitFor();
  expect(await page.locator("[data-warning]").allTextContents()).toEqual([]);
}

async function expectBuilder(tab: Tab, { people }: Figures) {
  const { t, c, add, cards, choose, total } = builderOf(tab.page, "zh");
  const expectTotal = (name: keyof typeof people) =>
    expect.poll(total, { message: name }).toBe(people[name]);
  const clear = () => tab.page.getByRole("button", { name: t("clear") }).click();
  const field = (card: number, label: string) =>
    cards.nth(card).getByRole("textbox", { name: label });
  await tab.visit(paths.audienceBuilder());
  await add("剩余", "有剩余次数");
  await expectTotal("withSessions");
  await add("消耗", "消耗");
  await choose(cards.nth(1), c("field.verb"), c("hadNot"));
  await field(1, c("field.amount")).fill("60");
  await expectTotal("absentWithSessions");
  await clear();

  await add("余额", "储值余额");
  await choose(cards.first(), c("field.operator"), c("op.between"));
  await field(0, c("field.from")).fill("1");
  await field(0, c("field.to")).fill("499");
  await expectTotal("lowBalance");
  await choose(cards.first(), c("field.operator"), c("op.isSet"));
  await expectTotal("members");
  await clear();

  await add("生日", c("kind.birthday"));
  await choose(cards.first(), c("field.operator"), c("op.anniversaryThisMonth"));
  await expectTotal("birthdays");
  await clear();
}

async function expectProfile(tab: Tab, profile: Profile) {
  const { member, layer, sessions, expiry, sinceLastVisit } = profile;
  const { page } = tab;
  await tab.visit(paths.people());
  await page.getByRole("main").getByLabel(usePersonT.in("zh")("list.search")).fill(member.客户编号);
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { level: 1, name: member.客户姓名 }).waitFor();
  const figure = (id: string) => page.locator(`[data-figure=${id}]`);
  const read = async () => ({
    layer: await figure("stage").textContent(),
    consultant: await figure("consultant").textContent(),
    numbers: [
      ...(await numbersIn(figure("balance"))),
      ...(await numbersIn(figure("sessions"))),
      ...(await numbersIn(figure("last"))),
    ],
  });
  await expect.poll(read, { message: member.客户编号 }).toEqual({
    layer,
    consultant: member.归属咨询师,
    numbers: [member.储值余额, sessions, sinceLastVisit],
  });
  if (expiry) expect(await page.locator("[data-note=sessions]").textContent()).toContain(expiry);
}

/** Members whose figures are easy to get wrong. */
function hardCases({ profiles }: Figures): Profile[] {
  const visited = profiles.filter(({ sinceLastVisit: days }) => days > 1 && days < Infinity);
  const sharesPhone = ({ member }: Profile) =>
    profiles.some((other) => other.member !== member && other.member.手机号码 === member.手机号码);
  const cases = [
    // Pays from stored value, so the last visit is long after the last payment.
    visited.find(({ member, sessions }) => member.储值余额 > 0 && sessions > 0),
    visited.find(sharesPhone),
    // Also has a nickname.
    visited.findLast(({ sessions, isOnWecom }) => sessions > 0 && isOnWecom),
  ];
  return cases.map((one) => one ?? expect.unreachable("the records lack a hard case"));
}

/** `overview` shows the overview, and `tab` is free to go anywhere. */
export async function expectFigures(overview: Page, tab: Tab, figures: Figures) {
  await expectOverview(overview, figures);
  await tab.page.reload();
  await expectBuilder(tab, figures);
  for (const profile of hardCases(figures)) await expectProfile(tab, profile);
  // A message's variables are these tags too.
  const totals = { 储值余额: figures.balances, 剩余次数: figures.sessions };
  for (const [tag, expected] of Object.entries(totals)) {
    await tab.visit(paths.tag(tag));
    const total = tab.page.locator("dt", { hasText: useTagT.in("zh")("histogram.sum") });
    await expect.poll(() => numbersIn(total.locator("+ dd")), { message: tag }).toEqual([expected]);
  }
}
