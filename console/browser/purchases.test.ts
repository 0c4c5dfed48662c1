// A purchase is defined once, and every screen, the CLI, SQL and MCP then show the figures that
// `petShop.ts` computes on its own. The tests of a language share a server, and run in order.
import type { Locator } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { paths, withFragment } from "@/app/paths";
import { useT } from "@/features/business-events/texts";
import { useT as useDeliveryT } from "@/features/deliveries/texts";
import { useT as useFormT } from "@/features/delivery-form/texts";
import { useT as useWizardT } from "@/features/delivery-wizard/texts";
import { useT as useTemplatesT } from "@/features/project-templates/texts";
import { useT as useSourcesT } from "@/features/sources/texts";
import { useT as useTagT } from "@/features/tag-builder/texts";
import { useCommon } from "@/i18n";
import { clientOf, cliOf, languages, open, startServer, type Tab } from "./harness";
import { builderOf } from "./harness/builder";
import { mcpOf } from "./harness/clients";
import { countsIn, digits } from "./harness/people";
import * as pets from "./harness/petShop";
import type { ShopFile } from "./harness/shopFiles";
import { chooseFile, fact } from "./harness/uploads";

const { DAY, amountOf, byBuyer, inCategory, lineCount, metricsOf, netOf, paidSince } = pets;
const HOUR = 3_600_000;
const TABLE = "订单商品明细";
const AUDIENCE = "会员等级 = '黑卡'";

const nowIn = (timeZone: string) =>
  Date.parse(`${new Date().toLocaleString("sv-SE", { timeZone })}Z`);
/** The day must not end during the test. Neither zone has daylight saving time. */
const ZONE = nowIn("Asia/Shanghai") % DAY < 23 * HOUR ? "Asia/Shanghai" : "America/Lima";
const TODAY = Math.floor(nowIn(ZONE) / DAY) * DAY;
const shop = pets.petShop(TODAY);

const numbersIn = async (elements: Locator) =>
  ((await elements.allInnerTexts()).join(" ").match(/\d[\d,]*(\.\d+)?/g) ?? []).map((text) =>
    Number(text.replaceAll(",", "")),
  );
const expectNumbers = (elements: Locator, expected: number[]) =>
  expect.poll(() => numbersIn(elements)).toEqual(expected);
const press = ({ page }: Tab, name: string) =>
  page.getByRole("button", { name, exact: true }).last().click();

async function expectMetrics({ page }: Tab, expected: Record<string, number>) {
  for (const [name, value] of Object.entries(expected)) {
    const shown = async () =>
      (await numbersIn(page.locator(`[data-metric="purchase.${name}"]`)))[0];
    await expect.poll(shown, { message: name }).toBe(value);
  }
}

async function choose({ page }: Tab, label: string, option: string | RegExp) {
  await page.getByRole("combobox", { name: label, exact: true }).click();
  await page.getByRole("option", { name: option, exact: true }).click();
}

describe.each(languages)("%s", (language) => {
  const t = useT.in(language);
  const common = useCommon.in(language);
  const sources = useSourcesT.in(language);
  const event = language === "zh" ? "购买" : "Purchase";
  let server: Awaited<ReturnType<typeof startServer>>;
  /** The orders that have been loaded so far. */
  let orders = shop.lastWeek;
  const paidIn = (days: number) => paidSince(orders, TODAY - (days - 1) * DAY);
  beforeAll(async () => {
    server = await startServer({ flags: ["--shards", "2"] });
  });
  afterAll(() => server.stop());

  const start = (path: string) => open({ server, language, path, timezoneId: ZONE });
  const apply = (keys: object) =>
    clientOf(server, CatalogService).apply({ edits: [{ json: JSON.stringify(keys) }] });
  const count = async (expr: string) =>
    (await cliOf<{ count: number }>(server, "count", expr)).count;
  async function sql(query: string) {
    const { rows } = await cliOf<{ rows: object[] }>(server, "sql", query);
    return rows.map((row) => Object.values(row));
  }
  async function check(tab: Tab, name: string) {
    await tab.settled();
    const directory = process.env.TAGMA_SCREENSHOTS;
    if (directory)
      await tab.page.screenshot({ path: `${directory}/purchases-${name}-${language}.png` });
    expect.soft(await tab.axe(), name).toEqual([]);
  }
  async function upload(tab: Tab, { name, buffer }: ShopFile) {
    await tab.settled();
    await tab.visit(paths.upload());
    await chooseFile(tab, sources("drop.choose"), name, buffer);
    await press(tab, sources("load.start"));
    await tab.page.getByText(sources("report.done", { file: name })).waitFor();
  }

  test("the proposed purchase is labelled until it is confirmed, in at most three clicks", async () => {
    const tab = await start(paths.upload());
    await upload(tab, shop.members);
    await upload(tab, shop.firstExport);
    const clicks = await tab.clicks();
    for (const status of new Set(orders.map((order) => order.status))) {
      const row = tab.page
        .getByRole("row")
        .filter({ has: tab.page.getByRole("radiogroup", { name: status }) });
      const own = orders.filter((order) => order.status === status);
      await expectNumbers(row, [lineCount(own), amountOf(own)]);
      expect(await row.getByLabel(t("class.counted")).isChecked(), status).toBe(
        !pets.UNPAID.includes(status),
      );
    }
    await check(tab, "proposal");
    const overview = await start(paths.overview());
    const label = overview.page.getByText(t("unconfirmed"), { exact: true });
    await label.first().waitFor();
    await check(overview, "unconfirmed");

    await press(tab, t("propose.confirm"));
    await tab.page.getByText(t("propose.done", { event })).waitFor();
    expect((await tab.clicks()) - clicks).toBeLessThanOrEqual(3);
    await overview.page.reload();
    await expectMetrics(overview, metricsOf(paidIn(30)));
    expect(await label.count()).toBe(0);

    // The export is a week old, so the earlier period ends at the same hour of its last day.
    const end = (Math.floor(Math.max(...paidIn(30).map(({ time }) => time)) / HOUR) + 1) * HOUR;
    const change =
      amountOf(paidIn(30)) / amountOf(paidIn(60).filter(({ time }) => time < end - 30 * DAY)) - 1;
    expect(await overview.page.getByRole("main").innerText()).toContain(
      `+${(100 * change).toFixed(1)}%`,
    );
  });

  test("a catalogue is linked, and the next export replaces the lines that it repeats", async () => {
    const tab = await start(paths.upload());
    await upload(tab, shop.catalogue);
    await tab.page.getByText(t("propose.products")).waitFor();
    await check(tab, "catalogue");
    await press(tab, t("propose.link"));
    await tab.page.getByText(t("propose.linked", { event })).waitFor();
    await upload(tab, shop.nextExport);
    orders = shop.orders;
    await expect
      .poll(async () => digits(await fact(tab, sources("report.total"))))
      .toBe(lineCount(orders));
    await tab.visit(paths.overview());
    await expectMetrics(tab, metricsOf(paidIn(30)));
    await tab.page.getByText(lineCount(orders).toLocaleString("en")).waitFor();
    await check(tab, "overview");
  });

  test("a send and a journey report the same revenue, and a well-known status is classified", async () => {
    const wizard = useWizardT.in(language);
    const delivery = useDeliveryT.in(language);
    const files = [{ name: "channel.yaml", text: "{channel: trial, title: Trial, kind: sandbox}" }];
    await clientOf(server, CatalogService).apply({ files });
    const tab = await start(paths.deliver({ expr: AUDIENCE }));
    const { page } = tab;
    await page.getByRole("button", { name: "Trial" }).click();
    await page.getByRole("textbox", { name: delivery("field.text") }).fill("Hi");
    await press(tab, common("next"));
    await page.getByLabel(useFormT.in(language)("holdout"), { exact: true }).fill("0");
    await check(tab, "goal");
    await press(tab, common("next"));
    await press(tab, wizard("start.count", { count: 40 }));
    await press(tab, wizard("confirm.now"));
    await page.getByText(delivery("state.completed"), { exact: true }).waitFor();
    const reports = [
      new URL(page.url()).pathname,
      withFragment(paths.campaign("journey"), { tab: "report" }),
    ];

    const steps = [{ send: { channel: "trial", content: { text: "Hi" } } }];
    const journey = {
      campaign: "journey",
      audience: AUDIENCE,
      start: { once: true },
      goal: { table: "purchase" },
      steps,
    };
    await clientOf(server, CampaignService).saveCampaign({ json: JSON.stringify(journey) });
    await cliOf(server, "campaign", "start", "journey");
    const report = () => clientOf(server, DeliveryService).getReport({ campaign: "journey" });
    await expect.poll(async () => (await report()).total?.sent?.count).toBe(40n);
    // Exports have whole seconds, and the orders must follow the messages.
    const sent = nowIn(ZONE);
    await expect.poll(() => nowIn(ZONE)).toBeGreaterThan(sent);
    const bought = pets.ordersAfterCampaign(nowIn(ZONE));
    await upload(tab, pets.exported("活动后", bought));
    const cancelled = bought.filter(({ status }) => status === "待付款");
    for (const order of cancelled) order.status = "已取消";
    orders = [...orders, ...bought];
    await upload(tab, pets.exported("取消", cancelled));

    const definition = async () => JSON.stringify(await cliOf(server, "event", "show", "purchase"));
    await expect.poll(definition).toMatch(/cancelled[^\]]*已取消/);
    for (const path of reports) {
      await tab.visit(path);
      await expectNumbers(page.getByTestId("goal-revenue"), [5_000, 4_500]);
      expect((await countsIn(page.getByRole("table", { name: delivery("column.group") })))[3]).toBe(
        25,
      );
    }
    await check(tab, "report");
    await tab.visit(paths.overview());
    await expectMetrics(tab, metricsOf(paidIn(30)));
    expect(
      await page
        .getByRole("status")
        .filter({ hasText: t("classify") })
        .count(),
    ).toBe(0);
  });

  test("the audience builder and the funnel count orders, not lines", async () => {
    const tab = await start(paths.audienceBuilder());
    const builder = builderOf(tab.page, language);
    const { c, cards, total } = builder;
    const twice = (paid: pets.Order[]) => byBuyer(paid).filter((own) => own.length > 1).length;
    await builder.option(event).click();
    await expect.poll(total).toBe(byBuyer(paidIn(30)).length);
    await builder.choose(cards, c("field.measure"), c("measure.count"));
    await expect.poll(total).toBe(twice(paidIn(30)));

    await cards.getByRole("button", { name: c("remove"), exact: true }).click();
    await builder.add("猫粮", "品类 = 猫粮");
    await builder.choose(cards, c("field.measure"), c("measure.count"));
    await cards.getByLabel(c("field.amount"), { exact: true }).fill("90");
    await expect.poll(total).toBe(twice(inCategory(paidIn(90), "猫粮")));
    await cards.getByRole("button", { name: t("definition") }).click();
    await tab.page.getByRole("dialog").getByText("已完成").waitFor();
    await check(tab, "builder");

    await tab.visit(paths.funnel());
    await tab.page.getByRole("button", { name: `${event} → ${event}` }).click();
    await expect
      .poll(() => countsIn(tab.page.locator("dd:first-of-type")))
      .toEqual([byBuyer(paidIn(30)).length, pets.againWithinWeek(paidIn(30))]);
    await check(tab, "funnel");
  });

  test("event analysis, a pinned chart, the CLI, SQL and MCP agree", async () => {
    const expected = metricsOf(paidIn(30));
    const metrics = Object.keys(expected).map((name) => `purchase.${name}`);
    await apply({ view: "figures", events: { metrics, days: 30 } });
    await apply({ view: "board", tiles: [{ view: "figures" }] });
    await apply({
      view: "categories",
      events: { metrics: ["purchase.sales"], days: 30, split_column: "品类", groups: 10 },
    });
    const tab = await start(paths.events());
    await expectMetrics(tab, { sales: expected.sales });
    await check(tab, "analysis");
    for (const path of [
      paths.dashboard("board"),
      withFragment(paths.events(), { view: "figures" }),
      paths.businessEvents(),
    ]) {
      await tab.visit(path);
      await expectMetrics(tab, expected);
    }
    await check(tab, "metrics");
    await tab.visit(withFragment(paths.events(), { view: "categories" }));
    await expectMetrics(tab, { sales: expected.sales });
    for (const category of pets.CATEGORIES) {
      const [sales] = await numbersIn(tab.page.getByRole("row").filter({ hasText: category }));
      expect(sales, category).toBe(amountOf(inCategory(paidIn(30), category)));
    }
    await check(tab, "categories");

    const exact = Object.values(expected).slice(0, 4);
    const named = metrics.slice(0, 4);
    type Analysis = { metrics: { all: { current: { total: { value: string } } } }[] };
    const analysis = await cliOf<Analysis>(
      server,
      "events",
      "--days=30",
      ...named.map((name) => `--metric=${name}`),
    );
    expect(analysis.metrics.map(({ all }) => Number(all.current.total.value))).toEqual(exact);
    const [row] =
      await sql(`SELECT sum(amount) AS a, sum(net_amount) AS b, count(*) AS c, count(DISTINCT oneid) AS d
      FROM purchase_occurrences WHERE days_between(ts, now()) < 30`);
    expect(row?.map(Number)).toEqual(exact);
    for (const [place, metric] of named.entries()) {
      const { total } = await mcpOf<{ total: string }>(server, "analyze_events", {
        metric,
      });
      expect(Number(total), metric).toBe(exact[place]);
    }
  });

  test("RFM, a template and a customer's profile agree", async () => {
    const tags = useTagT.in(language);
    const templates = useTemplatesT.in(language);
    const classes = pets.rfmOf(paidIn(365));
    const tab = await start(withFragment(paths.tagBuilder(), { template: "rfm" }));
    const { page } = tab;
    await page.getByText(tags("rfm.table")).first().waitFor();
    await check(tab, "rfm");
    await press(tab, tags("publish"));
    await page.waitForURL(/\/tags\/./);
    for (const number of [1, 2, 3, 4, 5, 6, 7, 8] as const) {
      const has = page.getByRole("rowheader", { name: tags(`class.${number}`), exact: true });
      await expect
        .poll(async () => pets.sum(await countsIn(page.getByRole("row").filter({ has }))))
        .toBe(classes[useTagT.in("zh")(`class.${number}`)] ?? 0);
    }

    await tab.visit(withFragment(paths.templates(), { template: "retail" }));
    await check(tab, "template");
    await press(tab, templates("install"));
    await page.getByText(templates("done")).waitFor();
    await tab.visit(paths.dashboard("business_dashboard"));
    const sales = page.locator('[data-metric="purchase.sales"]').first();
    await expectNumbers(sales, [amountOf(paidIn(30))]);
    await check(tab, "dashboard");
    const [spend] = await sql(
      "SELECT sum(spend_365d) AS a, count(spending_class) AS b FROM people",
    );
    expect(spend?.map(Number)).toEqual([netOf(paidIn(365)), byBuyer(paidIn(365)).length]);

    const own = paidSince(orders).filter(({ member }) => member === 0);
    const [person] = await sql(
      `SELECT CAST(oneid AS VARCHAR) FROM "${TABLE}" WHERE "订单号" = '${own[0]?.number}'`,
    );
    await tab.visit(paths.person(person?.[0]));
    await expectNumbers(page.locator('[data-figure="spend"]'), [netOf(own)]);
    await expectNumbers(page.locator('[data-figure="orders"]'), [own.length]);
    await check(tab, "profile");
  });

  test("an older audience is converted, and a changed definition shows its effects", async () => {
    await apply({ segment: "buyers", expr: `EXISTS (SELECT 1 FROM "${TABLE}")` });
    const tab = await start(paths.businessEvent("purchase"));
    const dialog = tab.page.getByRole("dialog");
    const paid = paidSince(orders);
    await check(tab, "event");
    await tab.page.getByRole("link", { name: "buyers", exact: true }).waitFor();
    await tab.page.getByRole("button", { name: t("convert"), exact: true }).click();
    await press(tab, common("apply"));
    await dialog.waitFor({ state: "detached" });
    expect(await count("segment('buyers')")).toBe(byBuyer(paid).length);

    await tab.page.getByRole("link", { name: common("edit"), exact: true }).click();
    await tab.page
      .getByRole("radiogroup", { name: "已发货" })
      .getByText(t("class.pending"))
      .click();
    await check(tab, "editor");
    await press(tab, t("save"));
    const kept = paid.filter(({ status }) => status !== "已发货");
    await expect
      .poll(() => numbersIn(dialog))
      .toEqual(expect.arrayContaining([amountOf(paid), amountOf(kept), byBuyer(kept).length]));
    await check(tab, "plan");
    await press(tab, common("save"));
    await dialog.waitFor({ state: "detached" });
    expect(await count("segment('buyers')")).toBe(byBuyer(kept).length);
  });

  test("an event and a metric are defined in forms", async () => {
    const tab = await start(withFragment(paths.businessEvents(), { edit: "true" }));
    const { page } = tab;
    await page.getByLabel(common("name"), { exact: true }).fill("placed");
    await choose(tab, t("table"), TABLE);
    await choose(tab, t("occurrence"), "订单号");
    await page.keyboard.press("Escape");
    await expectNumbers(page.locator("dd"), [orders.length, byBuyer(orders).length]);
    await choose(tab, t("status"), "订单状态");
    await page.getByRole("radiogroup", { name: "已关闭" }).getByText(t("class.counted")).click();
    await press(tab, t("save"));
    await press(tab, common("save"));
    await page.waitForURL(/placed$/);

    await tab.visit(paths.businessEvents());
    await press(tab, t("metric.new"));
    await page.getByLabel(common("name"), { exact: true }).fill("closed");
    await choose(tab, t("metric.method"), t("method.occurrences"));
    await choose(tab, t("event"), "placed");
    await check(tab, "metric");
    await press(tab, t("save"));
    await press(tab, common("save"));
    const closed = orders.filter(
      ({ status, time }) => status === "已关闭" && time >= TODAY - 29 * DAY,
    );
    await expectNumbers(page.locator('[data-metric="closed"]'), [closed.length]);
  });
});
