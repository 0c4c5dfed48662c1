// A marketer's first hour on an empty server: two files, an RFM audience, a message, and next week.
import { createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { Locator } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { useT as useAppT } from "@/app/texts";
import { useT as useEventsT } from "@/features/business-events/texts";
import { useT as useChannelT } from "@/features/channels/texts";
import { useT as useDeliveryT } from "@/features/deliveries/texts";
import { useT as useWizardT } from "@/features/delivery-wizard/texts";
import { useT as usePanelT } from "@/features/people-panel/texts";
import { isLoadable } from "@/features/sources/mapping";
import { useT } from "@/features/sources/texts";
import { useT as useTagT } from "@/features/tag-builder/texts";
import { type Language, useCommon } from "@/i18n";
import { clientOf, cliOf, languages, open, type Server, startServer } from "./harness";
import { countsIn, digits } from "./harness/people";
import { type ShopFile, shopFiles } from "./harness/shopFiles";
import { chooseFile, fact } from "./harness/uploads";

const ACTIONS_MAX = 35;
/** The user name, the password and the button. The harness signs in for the test. */
const SIGN_IN_ACTIONS = 3;
const ZONES = { zh: "Asia/Shanghai", en: "America/New_York" };
const MESSAGE = "We miss you 好久不见";

/** A receiver that accepts only what is signed with its own secret, which the server never had. */
async function startWebhook() {
  const key = randomBytes(32);
  const messages: { address: string; content: { text: string } }[] = [];
  const server = createServer(async (request, response) => {
    const [body, { headers }] = [await text(request), request];
    const signed = `${headers["webhook-id"]}.${headers["webhook-timestamp"]}.${body}`;
    const signature = `v1,${createHmac("sha256", key).update(signed).digest("base64")}`;
    if (headers["webhook-signature"] !== signature) return void response.writeHead(401).end();
    messages.push(...(JSON.parse(body).data.messages ?? []));
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return { url, secret: `whsec_${key.toString("base64")}`, messages };
}

/** A tab that counts every click, every filled field and every chosen file. */
async function marketer(server: Server, language: Language) {
  const tab = await open({ server, language, timezoneId: ZONES[language] });
  const [{ page }, t] = [tab, useT.in(language)];
  let entries = SIGN_IN_ACTIONS;
  const button = (name: string, within: Locator = page.locator("body")) =>
    within.getByRole("button", { name, exact: true });
  return {
    ...tab,
    button,
    link: (name: string) => page.getByRole("link", { name, exact: true }).first(),
    actions: async () => entries + (await tab.clicks()),
    async enter(field: Locator, value: string) {
      entries += 1;
      await field.fill(value);
    },
    async upload(from: string, { name, buffer }: ShopFile) {
      entries += 1;
      await chooseFile(tab, from, name, buffer);
      await page.getByRole("table", { name: t("map.title") }).waitFor();
      expect(await tab.axe()).toEqual([]);
      await button(t("load.start")).click();
      await page.getByText(t("report.done", { file: name })).waitFor();
    },
  };
}

test.each(languages)(
  "from two files to a first message and the next week (%s)",
  async (language) => {
    const [t, app, tags] = [useT.in(language), useAppT.in(language), useTagT.in(language)];
    const [wizard, delivery] = [useWizardT.in(language), useDeliveryT.in(language)];
    const common = useCommon.in(language);
    const { stop, ...server } = await startServer({
      auth: true,
      flags: ["--channel-hosts", "127.0.0.1"],
    });
    onTestFinished(stop);
    const count = async (expr: string) =>
      (await cliOf<{ count: number }>(server, "count", expr)).count;
    const today = new Date().toLocaleDateString("sv-SE", { timeZone: ZONES[language] });
    const [{ members, orders, nextOrders }, webhook] = [
      shopFiles({ language, today }),
      await startWebhook(),
    ];
    const user = await marketer(server, language);
    const { page, button, link } = user;

    await link(app("upload")).click();
    await user.upload(t("drop.choose"), members);
    const [tier, gold] = language === "zh" ? ["会员等级", "金卡"] : ["tier", "Gold"];
    const golden = members.rows.filter(({ level }) => level === gold);
    expect(await count(`${tier} = '${gold}'`)).toBe(golden.length);
    expect(await user.axe()).toEqual([]);
    await user.upload(t("next.orders"), orders);
    const known = new Set(
      [...members.rows, ...orders.rows].map(({ phone }) => phone).filter(Boolean),
    );
    expect(await count("TRUE")).toBe(known.size);

    const events = useEventsT.in(language);
    await button(events("propose.confirm")).click();
    await link(events("definition.open")).waitFor();
    await link(t("next.rfm")).click();
    await page.getByText(tags("rfm.table")).first().waitFor();
    await button(tags("publish")).click();
    await page.waitForURL(/\/tags\/./);
    const lapsed = page.getByRole("rowheader", { name: tags("class.8"), exact: true });
    await page.getByRole("row").filter({ has: lapsed }).locator("[data-count]").click();
    await button(usePanelT.in(language)("save")).click();
    await button(common("save")).click();
    await page.waitForURL(/\/audiences\/./);
    const audiencePath = new URL(page.url()).pathname;
    const audience = `segment('${decodeURIComponent(audiencePath.split("/")[2] ?? "")}')`;
    const size = await count(audience);

    await page
      .getByRole("main")
      .getByRole("link", { name: app("deliver") })
      .click();
    await button(wizard("channel.connect")).click();
    const form = page.getByRole("dialog");
    await user.enter(form.getByRole("textbox", { name: delivery("field.url") }), webhook.url);
    await user.enter(form.locator('input[type="password"]'), webhook.secret);
    await button(useChannelT.in(language)("saveAndTest")).click();
    await user.enter(page.getByRole("textbox", { name: delivery("field.text") }), MESSAGE);
    await button(common("next")).click();
    await button(common("next")).click();
    const recipients = digits(await page.getByTestId("recipients").textContent());
    await button(wizard("start.about", { count: recipients })).click();
    await button(wizard("confirm.now")).click();
    await page.getByText(delivery("state.completed"), { exact: true }).waitFor();
    const report = page.getByRole("table", { name: delivery("column.group") });
    const addresses = new Set(webhook.messages.map(({ address }) => address));
    const sent = webhook.messages.length;
    // The treated people, those sent and delivered to, and the randomly drawn hold-out group.
    // The goal is an order by default, and neither group has converted.
    await expect.poll(() => countsIn(report)).toEqual([sent, sent, 0, 0, size - sent, 0]);
    expect([addresses.size, sent > size / 2]).toEqual([sent, true]);
    expect(webhook.messages.filter(({ content }) => content.text !== MESSAGE)).toEqual([]);
    expect([...addresses].filter((address) => !known.has(address))).toEqual([]);

    const earlier = new Set(orders.rows.map(({ number }) => number));
    const added = nextOrders.rows.filter(({ number }) => !earlier.has(number));
    expect(added.length).toBeLessThan(nextOrders.rows.length);
    expect(
      added.filter((one) => !one.isRefunded && addresses.has(one.phone)).length,
    ).toBeGreaterThan(0);
    await link(app("overview")).click();
    await link(app("upload")).click();
    await user.upload(t("drop.choose"), nextOrders);
    expect(await user.actions()).toBeLessThanOrEqual(ACTIONS_MAX);

    // Orders without a phone number are kept as those of guests.
    const all = [...orders.rows, ...added];
    expect(digits(await fact(user, t("report.total")))).toBe(all.length);
    const { tables } = await clientOf(server, CatalogService).listTables({});
    const table = tables.find(({ kind }) => kind === "keyed") ?? expect.unreachable();
    expect([tables.filter(isLoadable).length, table.keyScope]).toEqual([2, "table"]);
    const amount = table.columns.find(({ type }) => type.startsWith("decimal"))?.name;
    const sql = `SELECT CAST(sum("${amount}") * 100 AS BIGINT) AS cents FROM "${table.name}"`;
    const cents = all.reduce((sum, order) => sum + order.cents, 0);
    expect(await cliOf(server, "sql", sql)).toMatchObject({ rows: [{ cents }] });

    // Nobody who has just paid is still lapsed, and computing the tags by hand changes nothing.
    const paid = added.filter(({ isRefunded }) => !isRefunded).map(({ number }) => `'${number}'`);
    const justPaid = `EXISTS (SELECT 1 FROM "${table.name}" WHERE "${table.key[0]}" IN (${paid}))`;
    await expect.poll(() => count(`${audience} AND ${justPaid}`)).toBe(0);
    const current = await count(audience);
    await user.visit(audiencePath);
    const shown = async () => digits(await page.getByTestId("audience-size").textContent());
    await expect.poll(shown).toBe(current);
    await cliOf(server, "tag", "run", "--force");
    expect(await count(audience)).toBe(current);
  },
);
