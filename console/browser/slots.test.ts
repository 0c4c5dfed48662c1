// A marketer builds a slot, orders its offers, checks it for one person, and reads its report.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Locator } from "playwright-core";
import { beforeAll, expect, test } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { SlotService } from "@/api/gen/tagma/slot/v1/slot_service_pb";
import { paths, withFragment } from "@/app/paths";
import { useT as useAppT } from "@/app/texts";
import { useT as useDetailT } from "@/features/audience-detail/texts";
import { useT as useDeliveriesT } from "@/features/deliveries/texts";
import { useT as useFormT } from "@/features/delivery-form/texts";
import { useT } from "@/features/slots/texts";
import { useCommon } from "@/i18n";
import { clientOf, cliOf, open, type Server, startServer, type Tab } from "./harness";
import { countsIn, expectExact } from "./harness/people";

const t = useT.in("zh");
const app = useAppT.in("zh");
const common = useCommon.in("zh");
const TITLE = useDeliveriesT.in("zh")("field.title");
const PHONE = { width: 360, height: 740 };

const SHOP = `
identifier: member
normalize: trim
---
table: members
kind: attributes
identifiers: {member: member}
columns: {level: text, city: text}
---
table: orders
kind: events
time: paid_at
identifiers: {member: member}
columns: {paid_at: timestamp, amount: 'decimal(10,2)'}
---
business_event: purchase
kind: purchase
sources: [{table: orders, amount: amount}]
---
tag: level
kind: category
source: members.level
---
tag: city
kind: category
source: members.city
`;
const AUDIENCES = `
segment: gold
display: {zh: 金卡会员}
expr: level = 'gold'
---
segment: shanghai
display: {zh: 上海客户}
expr: city = '上海'
`;

const PEOPLE = Array.from({ length: 300 }, (_, n) => ({
  member: `m${n}`,
  level: n % 5 === 0 ? "gold" : "basic",
  city: n % 3 === 0 ? "上海" : "杭州",
  spend: 50 + (n % 7) * 10,
}));

interface Offer {
  title: string;
  includes(person: (typeof PEOPLE)[number]): boolean;
}
const GIFT: Offer = { title: "金卡礼", includes: ({ level }) => level === "gold" };
const LOCAL: Offer = { title: "同城券", includes: ({ city }) => city === "上海" };
const SHIPPING: Offer = { title: "包邮", includes: () => true };

/** Who qualifies for each offer, who loses it, and who gets it if no one is held out. */
const countsOf = (order: Offer[]) =>
  order.map((offer) => {
    const eligible = PEOPLE.filter(offer.includes);
    const first = eligible.filter((one) => order.find((each) => each.includes(one)) === offer);
    return [eligible.length, eligible.length - first.length, first.length];
  });

let server: Server;

async function load(table: string, lines: string[]) {
  const directory = await mkdtemp(join(tmpdir(), "tagma-slots-"));
  try {
    const file = join(directory, `${table}.csv`);
    await writeFile(file, `${lines.join("\n")}\n`);
    await cliOf(server, "load", file, "--table", table);
  } finally {
    await rm(directory, { recursive: true });
  }
}

async function openShop() {
  const apply = (text: string) =>
    clientOf(server, CatalogService).apply({ files: [{ name: "shop.yaml", text }] });
  await apply(SHOP);
  const rows = PEOPLE.map(({ member, level, city }) => [member, level, city].join());
  await load("members", ["member,level,city", ...rows]);
  await cliOf(server, "tag", "run");
  await apply(AUDIENCES);
}

beforeAll(async () => {
  const started = await startServer({ flags: ["--shards", "2"] });
  server = started;
  await openShop().catch(async (error: unknown) => {
    await started.stop();
    throw error;
  });
  return started.stop;
});

/** What an app gets for each of `PEOPLE`. */
async function decideForAll(slot: string) {
  const client = clientOf(server, SlotService);
  const decisions = [];
  for (const { member } of PEOPLE) {
    const response = await client.decide({ person: `member:${member}`, slots: [slot] });
    decisions.push(...response.decisions);
  }
  return decisions;
}

/** Each filled field is an action too. */
function userOf(tab: Tab) {
  const { page } = tab;
  const offers = page.getByRole("list", { name: t("offers") }).getByRole("listitem");
  let fills = 0;
  return {
    offers,
    click: (name: string) => page.getByRole("button", { name, exact: true }).click(),
    handle: ({ title }: Offer) => page.getByRole("button", { name: t("move", { name: title }) }),
    actions: async () => fills + (await tab.clicks()),
    counts: async () => await Promise.all((await offers.all()).map(countsIn)),
    async fill(within: Locator, name: string, text: string) {
      fills += 1;
      await within.getByRole("textbox", { name, exact: true }).fill(text);
    },
  };
}

async function buildSlot(tab: Tab, { offers, click, fill }: ReturnType<typeof userOf>) {
  const { page } = tab;
  await click(app("engagement"));
  await page.getByRole("link", { name: app("slots") }).click();
  await page.getByRole("link", { name: t("new") }).click();
  await fill(page.getByRole("main"), t("slot.title"), "Home banner");
  const forms = [
    { offer: GIFT, audience: "金卡会员", text: "{{ city }}金卡专享" },
    { offer: LOCAL, audience: "上海客户", text: "到店立减" },
    { offer: SHIPPING, audience: undefined, text: "全场包邮" },
  ];
  for (const [index, { offer, audience, text }] of forms.entries()) {
    if (index > 0) await click(t("offer.add"));
    const form = offers.nth(index);
    await fill(form, t("offer.title"), offer.title);
    if (audience) {
      await form.getByPlaceholder(common("everybody")).click();
      await page.getByRole("option", { name: audience }).click();
    }
    await fill(form, TITLE, text);
  }
  await fill(page.getByTestId("default"), TITLE, "新品上市");
  expect(await tab.axe()).toEqual([]);
  await click(common("save"));
  await page.waitForURL(paths.slot("home_banner"));
}

async function drag({ page, settled }: Tab, handle: Locator, onto: Locator) {
  await settled();
  await handle.hover();
  const box = (await onto.boundingBox()) ?? expect.unreachable();
  await page.mouse.down();
  await page.mouse.move(box.x + box.width / 2, box.y + box.height / 2, { steps: 8 });
  await settled();
  await page.mouse.up();
}

test("a slot with three offers takes 20 actions, and its numbers follow their order", async () => {
  const tab = await open({ server, advanced: false });
  const { page } = tab;
  const user = userOf(tab);
  await buildSlot(tab, user);
  expect(await user.actions()).toBeLessThanOrEqual(20);
  const code = page.getByRole("textbox", { name: t("code"), exact: true });
  await expect.poll(() => code.inputValue()).toBe("home_banner");

  // A new slot holds out some people. The apps' decisions say who they are.
  const order = [GIFT, LOCAL, SHIPPING];
  const decisions = await decideForAll("home_banner");
  const getting = (offer: string) => decisions.filter((each) => each.offer === offer).length;
  const saved = countsOf(order).map((row, at) => row.with(2, getting(order[at]?.title ?? "")));
  await expect.poll(user.counts).toEqual(saved);
  expect(getting("")).toBeGreaterThan(0);
  expect(await countsIn(page.getByTestId("default"))).toEqual([getting(""), getting("")]);
  await expectExact(tab, ...(await user.offers.nth(1).locator("[data-count]").all()));

  await page.getByLabel(useFormT.in("zh")("holdout")).fill("0");
  await expect.poll(user.counts).toEqual(countsOf(order));
  const detail = useDetailT.in("zh");
  await page.getByLabel(detail("check.label")).fill("m0");
  await user.click(detail("check.submit"));
  const preview = page.locator("[data-offer]");
  await preview.getByText("上海金卡专享").waitFor();

  await drag(tab, user.handle(LOCAL), user.offers.first());
  await expect.poll(user.counts).toEqual(countsOf([LOCAL, GIFT, SHIPPING]));
  await preview.getByText("到店立减").waitFor();
  await user.handle(SHIPPING).press("ArrowUp");
  await page.keyboard.press("ArrowUp");
  await expect.poll(user.counts).toEqual(countsOf([SHIPPING, LOCAL, GIFT]));
  await page.keyboard.press("ArrowDown");
  await expect.poll(user.counts).toEqual(countsOf([LOCAL, SHIPPING, GIFT]));
  await expect
    .poll(() => preview.locator("dd").allInnerTexts())
    .toEqual([t("status.chosen"), t("status.outranked"), t("status.outranked")]);
  expect(await tab.axe()).toEqual([]);

  await page.reload();
  await expect.poll(user.counts).toEqual(countsOf([LOCAL, SHIPPING, GIFT]));
  await user.click(common("save"));
  await page.getByText(t("unsaved")).waitFor({ state: "detached" });

  // m5 has a gold card, and lives in Hangzhou.
  const { oneid } = await clientOf(server, SlotService).explainSlots({ person: "member:m5" });
  const phone = await open({ server, path: paths.person(oneid), viewport: PHONE, advanced: false });
  const next = phone.page.locator('[data-slot="home_banner"]');
  await next.getByText("全场包邮").waitFor();
  await next.getByText(t("why"), { exact: true }).click();
  expect(await next.locator("dd").allInnerTexts()).toEqual([
    t("status.not_in_audience"),
    t("status.chosen"),
    t("status.outranked"),
  ]);
  await next.getByRole("link").click();
  await expect.poll(userOf(phone).counts).toEqual(countsOf([LOCAL, SHIPPING, GIFT]));
  const box = await userOf(phone).offers.first().boundingBox();
  expect((box?.x ?? 0) + (box?.width ?? PHONE.width + 1)).toBeLessThanOrEqual(PHONE.width);
  expect(await phone.axe()).toEqual([]);
});

test("the report says when there is too little data, and then opens with money", async () => {
  const en = useT.in("en");
  const client = clientOf(server, SlotService);
  const offers = [{ name: "sample", content: { title: "A free sample" } }];
  const slot = { slot: "till", offers, holdout: 40, goal: { table: "purchase" } };
  await client.saveSlot({ json: JSON.stringify(slot) });
  const path = withFragment(paths.slot("till"), { tab: "report" });
  const tab = await open({ server, path, language: "en" });
  const { page } = tab;
  await page.getByText(en("report.empty")).waitFor();
  async function sentence() {
    await page.reload();
    await tab.settled();
    return await page.getByTestId("money-sentence").allInnerTexts();
  }

  const decisions = await decideForAll("till");
  await client.recordSlotEvents({
    events: decisions.map(({ token }) => ({ token, kind: "impression" })),
  });
  await expect.poll(sentence).toEqual([en("sentence.too_little_data")]);

  // Only the people who saw the offer buy, so all of their spending is added.
  const buyers = PEOPLE.filter((_, index) => decisions[index]?.offer);
  const now = new Date().toISOString();
  const orders = buyers.map(({ member, spend }) => [member, now, spend].join());
  await load("orders", ["member,paid_at,amount", ...orders]);
  const gain = buyers.reduce((sum, { spend }) => sum + spend, 0).toLocaleString("en-US");
  await expect.poll(sentence).toEqual([en("money.positive", { gain })]);
  const row = page.getByRole("row", { name: "sample" });
  expect(await countsIn(row)).toEqual([buyers.length, 0]);
  await expectExact(tab, row.locator("[data-count]").first());
  expect(await tab.axe()).toEqual([]);
});

test("a marketer with a row scope can read a slot, but not change or create one", async () => {
  const tab = await open({ user: "scoped", path: paths.slot("home_banner") });
  const { page } = tab;
  await userOf(tab).offers.first().locator("[data-count]").first().waitFor();
  for (const name of [common("save"), common("delete"), t("offer.add")])
    expect(await page.getByRole("button", { name, exact: true }).count(), name).toBe(0);
  await tab.visit(paths.newSlot());
  await page.getByText(t("readOnly.role")).waitFor();
});
