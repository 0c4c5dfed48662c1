// From an audience to a report: the wizard, progress and its controls, channels and consent.
import type { Locator, Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { ChannelService } from "../src/api/gen/tagma/delivery/v1/channel_service_pb";
import { DeliveryService } from "../src/api/gen/tagma/delivery/v1/delivery_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { useT as useAppT } from "../src/app/texts";
import { useT as useChannelT } from "../src/features/channels/texts";
import { peopleWith } from "../src/features/deliveries/status";
import { useT } from "../src/features/deliveries/texts";
import { useT as useFormT } from "../src/features/delivery-form/texts";
import { useT as useWizardT } from "../src/features/delivery-wizard/texts";
import { useCommon } from "../src/i18n";
import { api, count, HOSTILE, languages, oneidIn, open, unique } from "./harness";
import { countsIn, digits, expectExact } from "./harness/people";
import { startReceiver } from "./harness/receiver";

const [t, form, wizard, channels, common] = [
  useT.in("en"),
  useFormT.in("en"),
  useWizardT.in("en"),
  useChannelT.in("en"),
  useCommon.in("en"),
];
const AUDIENCE = "lifecycle = '沉睡'";

const button = (within: Page | Locator, name: string) =>
  within.getByRole("button", { name, exact: true });

async function choose(page: Page, label: string, option: string, within: Page | Locator = page) {
  await within.getByRole("combobox", { name: label }).click();
  await page.getByRole("option", { name: option, exact: true }).click();
}

async function saveChannel(keys: object): Promise<string> {
  const channel = unique("channel");
  await api(ChannelService).saveChannel({ json: JSON.stringify({ channel, ...keys }) });
  return channel;
}

/** The delivery that the page shows, once its outcomes can be queried. */
async function finished(page: Page) {
  await page.waitForURL(/\/deliveries\/./);
  const id = decodeURIComponent(new URL(page.url()).pathname.split("/")[2] ?? "");
  const get = async () => (await api(DeliveryService).getDelivery({ id })).delivery;
  await expect.poll(async () => (await get())?.state).toBe("completed");
  const delivery = (await get()) ?? expect.unreachable();
  for (const { expr, people } of delivery.outcomes)
    await expect.poll(() => count(expr)).toBe(Number(people));
  return delivery;
}

test.each(languages)(
  "an audience is read and sent with a hold-out in 6 clicks (%s)",
  async (language) => {
    const [t, wizard] = [useT.in(language), useWizardT.in(language)];
    const tab = await open({ language, user: "marketer" });
    const { page } = tab;
    await page.locator(`main a[href="${paths.audience("reachable")}"]`).click();
    await page.getByText("TGI").first().waitFor();
    await page
      .getByRole("main")
      .getByRole("link", { name: useAppT.in(language)("deliver") })
      .click();
    await page.getByRole("button", { name: /^(沙盒|Sandbox)/ }).click();
    await page.getByRole("textbox", { name: t("field.text") }).waitFor();
    await page.keyboard.insertText(HOSTILE);
    await page.getByTestId("preview").getByText(HOSTILE).waitFor();
    expect(await tab.axe()).toEqual([]);
    await button(page, wizard("skip")).click();
    const recipients = digits(await page.getByTestId("recipients").textContent());
    expect(await tab.axe()).toEqual([]);
    await button(page, wizard("start.about", { count: recipients })).click();
    await page.getByRole("dialog").getByTestId("recipients").waitFor();
    expect(await tab.axe()).toEqual([]);
    await button(page, wizard("confirm.now")).click();
    const { outcomes, audience } = await finished(page);
    await page.getByText(t("state.completed"), { exact: true }).waitFor();
    await page.getByRole("table", { name: t("column.group") }).waitFor();
    expect(await tab.clicks()).toBeLessThanOrEqual(6);

    expect(Number(audience)).toBe(await count("segment('reachable')"));
    const heldOut = Number(peopleWith(outcomes, "held_out")) / Number(audience);
    expect(heldOut).toBeGreaterThan(0.05);
    expect(heldOut).toBeLessThan(0.15);
    await page.getByText(t("simulated.note")).waitFor();
    expect(await tab.axe()).toEqual([]);
    await expectExact(tab, ...(await page.locator("main button[data-count]").all()));
    await button(page, t("inbox")).click();
    await page.getByRole("dialog").getByText(HOSTILE).first().waitFor();
  },
);

test("variants, a tag and a goal survive a reload, and reach the webhook and the report", async () => {
  const receiver = await startReceiver();
  const channel = await saveChannel({ kind: "webhook", settings: receiver.settings });
  const tab = await open({
    language: "en",
    user: "marketer",
    path: paths.deliver({ expr: "lifecycle IN ('沉睡', '活跃')" }),
  });
  const { page } = tab;
  await page.getByRole("button", { name: channel }).click();
  await button(page, common("next")).click();
  await page.getByText(form("required")).waitFor();
  const text = (within: Page | Locator) => within.getByRole("textbox", { name: t("field.text") });
  await text(page).fill("Hello ");
  await button(page, form("insert")).last().click();
  await page.getByRole("combobox", { name: form("insert.tag"), exact: true }).fill("lifecycle");
  await page.getByRole("option").first().click();
  await page.getByLabel(form("insert.fallback")).press("Enter");
  await page
    .getByTestId("preview")
    .getByText(/^Hello (Dormant|Active)$/)
    .waitFor();

  await page.getByLabel(form("test.address")).fill("tester");
  await button(page, form("test")).click();
  await page.getByText(form("test.result", { result: t("outcome.accepted") })).waitFor();
  expect(receiver.accepted.splice(0)).toMatchObject([{ address: "tester" }]);

  await page.getByRole("combobox", { name: form("layer") }).fill("lifecycle");
  await page.getByRole("option").first().click();
  await button(page, form("variant.add")).click();
  const second = page.getByRole("group", { name: form("variant", { name: "B" }) });
  await choose(page, form("variant.layer"), "Dormant", second);
  await text(second).fill("Come back");
  expect(await tab.axe()).toEqual([]);
  await button(page, common("next")).click();
  await choose(page, form("goal"), "Simulated responses");
  await expect.poll(() => page.url()).toContain("simulated_responses");
  expect(await tab.axe()).toEqual([]);
  await page.reload();
  await button(page, common("next")).click();
  await page.getByRole("button", { name: /^Send to/ }).click();
  await button(page, wizard("confirm.now")).click();

  const { outcomes } = await finished(page);
  expect(receiver.accepted.length).toBe(Number(peopleWith(outcomes, "accepted")));
  expect(new Set(receiver.accepted.map(({ content }) => content.text))).toEqual(
    new Set(["Hello Active", "Come back"]),
  );
  await page
    .getByTestId("uplift")
    .getByText(/95% confidence interval/)
    .waitFor();
  expect(await page.getByText(t("simulated"), { exact: true }).count()).toBe(0);
  const groups = ["column.layer", "column.variant"] as const;
  for (const name of groups) {
    await expectExact(
      tab,
      ...(await page
        .getByRole("table", { name: t(name) })
        .locator("button[data-count]")
        .all()),
    );
  }
});

test("a partial failure is shown, and only its failed messages are sent again", async () => {
  const receiver = await startReceiver();
  receiver.rejections = 3;
  const channel = await saveChannel({ kind: "webhook", settings: receiver.settings });
  const json = JSON.stringify({ audience: AUDIENCE, channel, content: { text: "Hi" } });
  const { delivery } = await api(DeliveryService).createDelivery({ json });
  const { page } = await open({ language: "en", path: paths.delivery(delivery?.id ?? "") });
  await page.getByText(t("state.partly_failed")).waitFor();
  expect(await countsIn(page.getByRole("row").filter({ hasText: t("reason.rejected") }))).toEqual([
    3,
  ]);
  await button(page, t("action.retry_failed")).click();
  await button(page.getByRole("dialog"), t("action.retry_failed")).click();
  await page.getByText(t("state.completed"), { exact: true }).waitFor();
  const addresses = receiver.accepted.map(({ address }) => address);
  expect([addresses.length, new Set(addresses).size]).toEqual(Array(2).fill(await count(AUDIENCE)));
});

test("a slow delivery is paused, resumed and cancelled", async () => {
  const channel = await saveChannel({ kind: "sandbox", rate: [{ people: 5, per: "1h" }] });
  const json = JSON.stringify({ audience: AUDIENCE, channel, content: { text: "Hi" } });
  const { delivery } = await api(DeliveryService).createDelivery({ json });
  const { page } = await open({ language: "en", path: paths.delivery(delivery?.id ?? "") });
  const size = await count(AUDIENCE);
  await page.getByText(t("progress", { done: 5, count: size })).waitFor();
  await button(page, t("action.pause")).click();
  await page.getByText(t("state.paused"), { exact: true }).waitFor();
  await button(page, t("action.resume")).click();
  await page.getByText(t("state.running"), { exact: true }).waitFor();
  await button(page, t("action.cancel")).click();
  await button(page.getByRole("dialog"), t("action.cancel")).click();
  const cancelled = page.getByRole("row").filter({ hasText: t("reason.cancelled") });
  await expect.poll(() => countsIn(cancelled)).toEqual([size - 5]);
});

test("an admin writes a request template, and the wizard previews it with a tag", async () => {
  const receiver = await startReceiver();
  const name = unique("gateway");
  const tab = await open({ language: "en", path: paths.channels() });
  const { page } = tab;
  await button(page, channels("new")).click();
  await choose(page, channels("kind"), t("kind.http_sync"));
  await page.getByLabel(common("name"), { exact: true }).fill(name);
  for (const key of ["field.url", "field.remove_url"] as const)
    await page.getByRole("textbox", { name: t(key) }).fill(`${receiver.settings.url}?to={{oneid}}`);
  await page.getByRole("textbox", { name: t("field.body") }).fill('{"fields": {{ tags }}}');
  expect(await tab.axe()).toEqual([]);
  await button(page, channels("saveAndTest")).click();
  await page
    .getByRole("row")
    .filter({ hasText: name })
    .getByText(channels("test.passed"))
    .waitFor();

  await tab.visit(paths.deliver({ expr: AUDIENCE }, "dormant"));
  await page.getByRole("button", { name }).click();
  await page.getByText(wizard("set.tags"), { exact: true }).click();
  await page.getByRole("option").first().click();
  await page.getByText(form("preview.request"), { exact: true }).click();
  await page.getByText(/\{"fields": \{"[^"]+":/).waitFor();
});

test("an admin connects a sync channel, and a typed secret is stored", async () => {
  const [receiver, name] = [await startReceiver(), unique("crm")];
  const tab = await open({ language: "en", path: paths.channels() });
  const { page } = tab;
  await button(page, channels("new")).click();
  await choose(page, channels("kind"), t("kind.webhook_sync"));
  await page.getByLabel(common("name"), { exact: true }).fill(name);
  await page.getByRole("textbox", { name: t("field.url") }).fill(receiver.settings.url);
  const secret = `whsec_${btoa("a secret of at least 24 bytes")}`;
  await page.locator("input[type=password]").fill(secret);
  await page.getByText(form("secret")).waitFor();
  await page.getByRole("checkbox", { name: channels("thirdParty") }).check();
  expect(await tab.axe()).toEqual([]);
  await button(page, channels("saveAndTest")).click();
  await page
    .getByRole("row")
    .filter({ hasText: name })
    .getByText(channels("test.passed"))
    .waitFor();
  const saved = (await api(ChannelService).listChannels({})).channels;
  const json = saved.find((channel) => channel.title === name)?.json ?? "{}";
  expect(JSON.parse(json).settings).toEqual({ url: receiver.settings.url, secret: "stored" });
  expect(JSON.parse(json).third_party).toBe(true);
  await page.getByRole("row").filter({ hasText: name }).getByText(channels("thirdParty")).waitFor();

  await tab.visit(paths.deliver({ expr: AUDIENCE }, "dormant"));
  await page.getByRole("button", { name }).click();
  await choose(page, form("purpose"), form("purpose.operations"));
  await page.getByText(form("purpose.note.list")).waitFor();
  await button(page, common("next")).click();
  await button(page, wizard("start.sync")).click();
  const members = page.getByText(t("sync.members")).locator("+ dd");
  await expect.poll(async () => digits(await members.textContent())).toBe(await count(AUDIENCE));
  const { deliveries } = await api(DeliveryService).listDeliveries({});
  expect(deliveries.find((one) => one.mode === "sync")?.json).toContain('"purpose":"operations"');
});

test("an opt-out on a person's page and one by address are removed in the dry run", async () => {
  const channel = await saveChannel({ kind: "sandbox" });
  const [first, second] = [await oneidIn(AUDIENCE), await oneidIn("lifecycle = '活跃'")];
  // A refusal follows its person to the channels of other tests.
  onTestFinished(async () => {
    const oneids = [first, second].map(BigInt);
    await api(ChannelService).setConsent({
      channel,
      oneids,
      status: "lift_refusal",
      reason: "Test",
    });
  });
  const tab = await open({
    language: "en",
    user: "marketer",
    path: withFragment(paths.person(first), { tab: "consent" }),
  });
  const { page } = tab;
  const row = page.getByRole("row").filter({ hasText: channel });
  await button(row, channels("record.opted_out")).click();
  await button(page, common("confirm")).click();
  await row.getByText(channels("consent.opted_out")).waitFor();

  await tab.visit(withFragment(paths.channels(), { consent: channel }));
  await page.getByLabel(channels("consent.addresses")).fill(`${second}\n`);
  await button(page, channels("record.opted_out")).click();
  await button(page, common("confirm")).click();
  await page.getByText(channels("consent.recorded", { count: 1 })).waitFor();

  const draft = JSON.stringify({ audience: "TRUE", channel, content: { text: "Hi" } });
  await tab.visit(withFragment(paths.deliver(), { draft, step: "review" }));
  const all = await count("TRUE");
  await expect
    .poll(() => countsIn(page.getByRole("row").filter({ hasText: t("reason.opted_out") })))
    .toEqual([2, all - 2]);

  // A link to another draft replaces the one that is open.
  const other = draft.replace("Hi", "Another draft");
  await tab.visit(withFragment(paths.deliver(), { draft: other, step: "review" }));
  await page.getByText("Another draft").first().waitFor();
});
