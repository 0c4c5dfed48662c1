// The canvas: journeys are drawn, tested, started, edited while they run, and counted.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { CouponService } from "@/api/gen/tagma/delivery/v1/coupon_service_pb";
import { LinkService } from "@/api/gen/tagma/delivery/v1/link_service_pb";
import { TaskService } from "@/api/gen/tagma/delivery/v1/task_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { paths, withFragment } from "@/app/paths";
import { useT as useConditionsT } from "@/conditions/texts";
import { useT as useDeliveryT } from "@/features/deliveries/texts";
import { useT as useFormT } from "@/features/delivery-form/texts";
import { useCommon } from "@/i18n";
import {
  api,
  cli,
  clientOf,
  count,
  HOSTILE,
  languages,
  open,
  startServer,
  unique,
} from "./harness";
import { canvasOf } from "./harness/journey";
import { countsIn, expectExact } from "./harness/people";

const AUDIENCE = "city IN ('上海', '杭州') AND lifecycle = '沉睡'";
const campaigns = api(CampaignService);

const savedSteps = async (name: string) =>
  JSON.parse((await campaigns.getCampaign({ name })).campaign?.json ?? "").steps;

function deleteAfterwards(name: string) {
  onTestFinished(async () => {
    const found = (await campaigns.listCampaigns({})).campaigns.find((one) => one.name === name);
    if (found?.state === "running") await campaigns.controlCampaign({ name, action: "end" });
    if (found) await api(DocumentService).deleteDocument({ kind: "campaign", name });
  });
}

const draftAt = (campaign: string, steps: object[]) =>
  withFragment(paths.campaignEditor(), {
    draft: JSON.stringify({ campaign, audience: AUDIENCE, start: { once: true }, steps }),
  });

/** A table of bookings, an SMS channel and an empty coupon pool, which are all called `name`. */
async function prepareShop(name: string) {
  const table = {
    table: name,
    kind: "events",
    time: "happened_at",
    event: "status",
    identifiers: { crm_id: "crm_id" },
    columns: { booking: "text", status: "text", store: "text", happened_at: "timestamp" },
    display: { zh: "到店预约", en: "Bookings" },
    column_display: {
      booking: { zh: "预约号", en: "Booking" },
      store: { zh: "门店", en: "Store" },
    },
    event_display: {
      booked: { zh: "提交预约", en: "Made a booking" },
      came: { zh: "如约到店", en: "Came to the store" },
    },
  };
  const settings = { sms: "mainland", real_coupons: true };
  const channel = { channel: name, kind: "sandbox", settings };
  const files = [table, { ...channel, title: "短信 SMS" }].map((each, index) => ({
    name: `${index}.yaml`,
    text: JSON.stringify(each),
  }));
  const directory = await mkdtemp(join(tmpdir(), "tagma-journey-"));
  await api(CatalogService).apply({ files: files.slice(0, 1) });
  await api(ChannelService).saveChannel({ json: files[1]?.text });
  await api(CouponService).createCouponPool({ name, title: name });
  onTestFinished(async () => {
    // The sends of an ended campaign end in the background.
    await vi.waitFor(() => api(CouponService).deleteCouponPool({ pool: name }), 15_000);
    await api(DocumentService).deleteDocument({ kind: "channel", name });
    await cli("table", "delete", name, "--purge");
    await rm(directory, { recursive: true });
  });
  const customers: string[] = [];
  const members = api(SegmentService).members({
    expression: { case: "expr", value: "member_level IS NOT NULL AND consultant IS NOT NULL" },
    identifiers: ["crm_id"],
    asText: true,
    limit: 4n,
  });
  for await (const { rows } of members)
    customers.push(...rows.map(({ cells }) => /\w+/.exec(cells[1]?.text ?? "")?.[0] ?? ""));
  return {
    customers,
    /** Adds one row for each event, about the one booking of the customer with that number. */
    async record(...events: [number, string][]) {
      const now = new Date().toISOString();
      const rows = events.map(([n, status]) => `${customers[n]},B${n},${status},Store ${n},${now}`);
      const file = join(directory, `${unique("rows")}.csv`);
      await writeFile(file, ["crm_id,booking,status,store,happened_at", ...rows].join("\n"));
      await cli("load", file, "--table", name);
    },
    inbox: async () => (await api(ChannelService).listInbox({ channel: name })).messages,
  };
}

test.each(languages)(
  "a marketer draws a no-show journey, starts it, edits it and reads its report (%s)",
  async (language) => {
    const [form, words, common] = [
      useFormT.in(language),
      useDeliveryT.in(language),
      useCommon.in(language),
    ];
    const zh = language === "zh";
    const name = unique("no_show");
    const shop = await prepareShop(name);
    deleteAfterwards(name);
    const tab = await open({ language, user: "marketer", path: paths.campaignEditor() });
    const { page } = tab;
    const canvas = canvasOf(page, language);
    const { t, editor, panel, dialog, button, card } = canvas;
    async function check(screen: string) {
      expect(await tab.axe(), screen).toEqual([]);
      await canvas.screenshot(`journey-${screen}`);
    }
    async function chooseEvent(event: string) {
      await button(editor("event.choose")).click();
      await dialog.getByText(useConditionsT.in(language)("choose.event")).click();
      await page.keyboard.insertText(event);
      await page.getByRole("option", { name: event }).click();
      await button(common("apply")).click();
      await dialog.waitFor({ state: "detached" });
    }
    const text = panel.getByRole("textbox", { name: words("field.text") });
    const days = (count: number) => ({ span: words("span.d", { count }) });

    // Booked, but did not come within a day.
    await panel.getByLabel(common("name"), { exact: true }).fill(zh ? "爽约召回" : "No-shows");
    await panel.getByLabel(editor("id"), { exact: true }).fill(name);
    await panel.getByText(editor("start.event")).click();
    await chooseEvent(zh ? "提交预约" : "Made a booking");
    await canvas.choose(editor("start.key"), zh ? "预约号" : "Booking");
    await check("entry");
    await canvas.add("wait_for");
    await chooseEvent(zh ? "如约到店" : "Came to the store");
    await check("wait");

    // An SMS with a coupon and a link.
    await canvas.add("send", canvas.name(1, "wait_for"), t("edge.no_event", days(1)));
    await canvas.choose(editor("channel"), "短信 SMS");
    await text.fill("We missed you: ");
    await button(form("insert.coupon"), panel).first().click();
    await page.getByRole("menuitem", { name }).click();
    await text.pressSequentially(" ");
    await button(form("insert.link"), panel).first().click();
    await page.getByLabel(form("insert.address")).fill("https://shop.example.com/book");
    await page.keyboard.press("Enter");
    await expect.poll(() => text.inputValue()).toContain("link(");
    await check("message");

    // No click in two days: a task.
    await canvas.add("click", canvas.name(2, "send"));
    await canvas.add("task", canvas.name(3, "click"), t("edge.no_click", days(2)));
    await button(editor("save")).click();
    await card("task_1").getByText(editor("gap.task")).waitFor();
    await check("incomplete");
    await panel.getByRole("combobox", { name: editor("task.assignee") }).fill("consultant");
    await page.getByRole("option").first().click();
    await panel.getByRole("textbox", { name: editor("task.reason") }).fill(name);
    await button(editor("rules")).click();
    await panel.getByLabel(form("holdout")).fill("0");
    await check("rules");
    await button(editor("save")).click();
    await page.waitForURL(paths.campaign(name));
    const template = expect.stringMatching(/^We missed you: \{\{ coupon.*\}\} \{\{ link.*\}\}$/);
    const came = { table: name, where: "event = 'came'", key: "booking" };
    expect(await savedSteps(name)).toEqual([
      { id: "wait_for_1", wait_for: { ...came, timeout: "1d", then: "end" } },
      { id: "send_1", send: { channel: name, content: { text: template } } },
      { id: "click_1", wait_for: { click: "send_1", timeout: "2d", then: "end" } },
      { id: "task_1", task: { assignee: "consultant", reason: name, due: "2d" } },
    ]);

    // Two customers book, and one of them comes.
    await button(t("action.start")).click();
    await button(t("action.start"), dialog).click();
    await button(t("action.pause")).waitFor();
    const edge = (name: string) => page.locator(`[data-edge="${name}"]`);
    await shop.record([0, "booked"], [1, "booked"]);
    await expect.poll(() => countsIn(card("wait_for_1"))).toEqual([2, 2]);
    await shop.record([1, "came"]);
    await expect.poll(() => countsIn(edge("wait_for_1 then"))).toEqual([1]);
    expect(await countsIn(card("wait_for_1"))).toEqual([2, 1]);

    // A test shows a customer's path, and follows the marketer's choice.
    await button(t("trial")).click();
    await panel.getByLabel(form("preview.person")).fill(shop.customers[0] ?? "");
    await page.keyboard.press("Enter");
    const stops = page.getByTestId("trial").getByRole("listitem");
    await stops.getByText(/We missed you: SAMPLE0000 http/).waitFor();
    expect(await stops.count()).toBe(4);
    await check("trial");
    await stops.getByText(t("edge.click"), { exact: true }).click();
    await expect.poll(() => stops.count()).toBe(3);
    expect(await card("task_1").getAttribute("data-passed")).toBe("true");

    // A new text makes no version.
    async function edit(id: string, change: () => Promise<void>, question: string) {
      await canvas.select(id);
      await panel.getByRole("link", { name: common("edit") }).click();
      await change();
      await button(editor("saveChanges")).click();
      await dialog.getByText(question).waitFor();
      await check(`save-${id}`);
      await button(editor("saveChanges"), dialog).click();
      await page.waitForURL(paths.campaign(name));
    }
    async function reword() {
      await text.fill((await text.inputValue()).replace("We missed you", "Come back"));
    }
    await edit("send_1", reword, editor("edit.content"));
    await card("send_1").getByText("Come back").waitFor();
    const version = async () => (await campaigns.getCampaign({ name })).campaign?.version;
    expect(await version()).toBe(1);

    // Shorter waits make versions, in which new customers need not wait for days.
    async function shorten() {
      const label = editor("waitFor.timeout");
      await panel.getByLabel(label, { exact: true }).fill("1");
      await canvas.choose(form("unit", { label }), new RegExp(`^${form("unit.s")}$`));
    }
    await edit("wait_for_1", shorten, editor("edit.version", { version: 2 }));
    await page.getByText(t("version.finishing", { number: 1, count: 1 })).waitFor();
    await shop.record([2, "booked"]);
    await card("send_1").and(page.locator("[data-problem]")).waitFor();
    await check("empty-pool");
    expect(await shop.inbox()).toEqual([]);
    await api(CouponService).addCoupons({ pool: name, codes: [`${name}-1`, `${name}-2`] });
    await expect.poll(shop.inbox).toHaveLength(1);
    const [message] = await shop.inbox();
    expect(message?.content.text).toMatch(new RegExp(`^Come back: ${name}-\\d http`));
    await api(LinkService).recordClick({ token: message?.linkToken });
    await expect.poll(() => countsIn(edge("click_1 then"))).toEqual([1]);
    await edit("click_1", shorten, editor("edit.version", { version: 3 }));
    await expect.poll(version).toBe(3);
    await shop.record([3, "booked"]);
    await expect.poll(() => countsIn(edge("task_1 next"))).toEqual([1]);
    const { tasks } = await api(TaskService).listTasks({ limit: 1000 });
    expect(tasks.flatMap(({ campaign, reason }) => (campaign === name ? [reason] : []))).toEqual([
      name,
    ]);

    // Every number opens its people, and a version shows only its own.
    const numbers = page.locator("main button[data-count]");
    expect(await countsIn(page.getByRole("region", { name: t("journey") }))).toEqual([
      4, 4, 1, 1, 2, 2, 2, 2, 1, 1, 1, 1,
    ]);
    await canvas.select("send_1");
    await check("running");
    await expectExact(tab, ...(await numbers.all()));
    await page.getByRole("combobox", { name: t("version") }).click();
    await page.getByRole("option", { name: t("version.option", { number: 1, count: 1 }) }).click();
    await page.getByText(t("edge.no_event", days(1))).waitFor();
    expect(await countsIn(card("wait_for_1"))).toEqual([2, 1]);
    expect(await countsIn(card("send_1"))).toEqual([0]);

    await page.getByRole("tab", { name: t("report") }).click();
    const treated = page.getByRole("row").filter({ hasText: words("report.treated") });
    // People, sent, delivered, clicked and converted: the goal is a purchase by default.
    await expect.poll(() => countsIn(treated)).toEqual([4, 2, 2, 1, 0]);
    await check("report");

    // The customer in version 1 has already waited for longer than the current version does.
    await page.getByRole("tab", { name: t("journey") }).click();
    await button(t("move", { count: 1, version: 3 })).click();
    await check("move");
    await button(t("move.confirm"), dialog).click();
    const inFirst = async () =>
      (await campaigns.getCampaign({ name })).campaign?.versions[0]?.active;
    await expect.poll(inFirst).toBe(0n);
  },
);

test.each(languages)(
  "branches split, join, and are deleted and restored (%s)",
  async (language) => {
    const [form, common] = [useFormT.in(language), useCommon.in(language)];
    const [name, tag] = [unique("paths"), unique("called")];
    // The journey reads the restricted birthday, so the tag that it sets must be restricted too.
    const text = JSON.stringify({ tag, kind: "bool", manual: true, sensitivity: "restricted" });
    await api(CatalogService).apply({ files: [{ name: "called.yaml", text }] });
    onTestFinished(async () => {
      await cli("tag", "delete", tag);
      await cli("table", "delete", `manual_${tag}`, "--purge");
    });
    deleteAfterwards(name);
    const path = draftAt(name, [{ id: "rest", title: HOSTILE, wait: "3d" }]);
    const tab = await open({ language, theme: language === "zh" ? "dark" : "light", path });
    const { page } = tab;
    const canvas = canvasOf(page, language);
    const { t, editor, panel, dialog, button, card } = canvas;
    await card("rest").getByText(HOSTILE).waitFor();

    await canvas.add("branch", t("start"));
    await panel.getByLabel(editor("path.name")).fill("杭州");
    await button(form("editField", { label: editor("branch.if") })).click();
    await dialog.getByText(useConditionsT.in(language)("addCondition")).first().click();
    await page.keyboard.insertText("杭州");
    await page
      .getByRole("option", { name: /= 杭州/ })
      .first()
      .click();
    await button(common("apply")).click();
    await card("branch_1").getByText(/杭州/).waitFor();
    expect(await tab.axe()).toEqual([]);
    await canvas.screenshot("journey-branch");
    const branch = canvas.name(1, "branch");
    await canvas.add("set_tag", branch, "杭州");
    await canvas.choose(editor("setTag.tag"), tag);
    await panel.getByText(common("yes"), { exact: true }).click();
    await canvas.add("split", branch, t("edge.otherwise"));
    await panel.getByLabel(editor("split.weight")).first().fill("150");
    await canvas.add("wait_until", canvas.name(3, "split"), "B · 25.0%");
    await panel.getByText(editor("until.date")).click();
    await panel.getByRole("combobox", { name: editor("until.tag") }).click();
    await page.getByRole("option").first().click();
    await canvas.choose(editor("until.side"), editor("until.before"));
    await panel.getByLabel(editor("until.yearly")).check();

    // People without a date join the others, and do not end.
    await canvas.plus(canvas.name(4, "wait_until"), t("edge.missing")).click();
    await page.getByRole("menuitem", { name: editor("step.join") }).hover();
    await page.getByRole("menuitem", { name: HOSTILE }).waitFor();
    await canvas.screenshot("journey-menu");
    expect(await page.getByRole("menuitem", { name: branch }).count()).toBe(0);
    await page.getByRole("menuitem", { name: HOSTILE }).click();
    await button(t("fit")).click();
    expect(await tab.axe()).toEqual([]);
    await canvas.screenshot("journey-joined");

    // The keyboard moves between steps and deletes them. Undo and a reload lose nothing.
    const all = ["branch_1", "set_tag_1", "split_1", "wait_until_1", "rest"];
    expect(await canvas.ids()).toEqual(all);
    await card("").getByRole("button").focus();
    for (const key of ["ArrowDown", "Delete"]) await page.keyboard.press(key);
    await dialog.getByText(canvas.name(2, "set_tag")).waitFor();
    await button(common("delete"), dialog).click();
    await expect.poll(canvas.ids).toEqual(all.slice(2));
    await page.keyboard.press("Control+z");
    await expect.poll(canvas.ids).toEqual(all);
    await page.waitForURL(/set_tag_1/);
    await page.reload();
    await card("").getByRole("button").focus();
    for (const key of ["ArrowDown", "ArrowDown", "ArrowRight", "Enter"])
      await page.keyboard.press(key);
    await panel.locator("h2:focus").getByText(canvas.name(3, "split")).waitFor();

    await button(editor("save")).click();
    await page.waitForURL(paths.campaign(name));
    const date = { tag: expect.any(String), before: "3d", yearly: true, time: "10:00" };
    expect(await savedSteps(name)).toEqual([
      {
        id: "branch_1",
        branch: [{ name: "杭州", if: "city = '杭州'", then: "set_tag_1" }],
        next: "split_1",
      },
      { id: "set_tag_1", set_tag: { tag, value: true }, next: "rest" },
      {
        id: "split_1",
        split: [
          { name: "A", weight: 150, then: "rest" },
          { name: "B", weight: 50, then: "wait_until_1" },
        ],
      },
      { id: "wait_until_1", wait_until: { ...date, missing: "rest" } },
      { id: "rest", title: HOSTILE, wait: "3d" },
    ]);
    await campaigns.controlCampaign({ name, action: "start" });
    await page.reload();
    const matching = await count(`${AUDIENCE} AND city = '杭州'`);
    await expect
      .poll(() => countsIn(page.locator('[data-edge="set_tag_1 next"]')))
      .toEqual([matching]);
    expect(await count(`${tag} = TRUE`)).toBe(matching);
    await canvas.select("split_1");
    expect(await tab.axe()).toEqual([]);
    await canvas.screenshot("journey-counts");
  },
);

test("the server's objection is shown on its step", async () => {
  const send = (text: string) => ({ send: { channel: "sandbox", content: { text } } });
  const path = draftAt(unique("broken"), [send("Hello"), send("{{ name")]);
  const { page } = await open({ language: "zh", user: "marketer", path });
  const canvas = canvasOf(page, "zh");
  const { editor, panel, button, card } = canvas;
  await button(editor("save")).click();
  await page.getByRole("alert").getByText(canvas.name(2, "send")).waitFor();
  await panel.getByRole("heading", { name: canvas.name(2, "send") }).waitFor();
  expect(await card("1").getAttribute("data-problem")).toBeNull();
  expect(await card("2").innerText()).toContain("“正文”第 1 行有语法错误");
  await panel.getByRole("textbox", { name: useDeliveryT.in("zh")("field.text") }).fill("Bye");
  await page.getByRole("alert").waitFor({ state: "detached" });
  expect(await card("2").getAttribute("data-problem")).toBeNull();
});

test("a new message has the only channel", async () => {
  const server = await startServer({ flags: ["--shards", "1"] });
  onTestFinished(server.stop);
  const json = JSON.stringify({ channel: "only", kind: "sandbox" });
  await clientOf(server, ChannelService).saveChannel({ json });
  const tab = await open({ server, language: "en", path: paths.campaignEditor() });
  const { add, panel, editor } = canvasOf(tab.page, "en");
  await tab.settled();
  await add("send");
  const channel = panel.getByRole("combobox", { name: editor("channel") });
  expect(await channel.inputValue()).toBe("only · Sandbox");
  await panel.getByRole("textbox", { name: useDeliveryT.in("en")("field.text") }).fill("Hello");
});
