// Campaigns: the editor and the report, and the tasks that staff complete on a phone.
import type { Locator, Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { CampaignService } from "../src/api/gen/tagma/delivery/v1/campaign_service_pb";
import { DeliveryService } from "../src/api/gen/tagma/delivery/v1/delivery_service_pb";
import { TaskService } from "../src/api/gen/tagma/delivery/v1/task_service_pb";
import { TagService } from "../src/api/gen/tagma/tag/v1/tag_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { useT as useEditorT } from "../src/features/campaign-editor/texts";
import { useT } from "../src/features/campaigns/texts";
import { useT as useDeliveryT } from "../src/features/deliveries/texts";
import { useT as useFormT } from "../src/features/delivery-form/texts";
import { useT as useTaskT } from "../src/features/tasks/texts";
import { useCommon } from "../src/i18n";
import { api, count, HOSTILE, languages, open, unique } from "./harness";
import { canvasOf } from "./harness/journey";
import { countsIn, expectExact } from "./harness/people";

const PHONE = { width: 360, height: 740 };
const AUDIENCE = "lifecycle = '沉睡' AND city = '上海'";

const button = (within: Page | Locator, name: string) =>
  within.getByRole("button", { name, exact: true });

/** Runs a campaign that assigns tasks to the user `staff`, until the test ends. */
async function assignTasks(): Promise<string> {
  const name = unique("follow_up");
  const json = JSON.stringify({
    tag: name,
    kind: "category",
    rules: [{ when: "TRUE", value: "staff" }],
  });
  await api(CatalogService).apply({ files: [{ name: "assignee.yaml", text: json }] });
  await api(TagService).run({ names: [name] });
  const task = { assignee: name, reason: `${name}: {{ recency }}`, text: HOSTILE, due: "2d" };
  const campaigns = api(CampaignService);
  await campaigns.saveCampaign({
    json: JSON.stringify({
      campaign: name,
      audience: AUDIENCE,
      start: { once: true },
      steps: [{ task }],
    }),
  });
  await campaigns.controlCampaign({ name, action: "start" });
  onTestFinished(async () => {
    if ((await campaigns.getCampaign({ name })).campaign?.state !== "ended")
      await campaigns.controlCampaign({ name, action: "end" });
    await api(DocumentService).deleteDocument({ kind: "campaign", name });
    await api(TagService).delete({ name });
  });
  await expect.poll(async () => (await tasksOf(name, false)).length).toBe(await count(AUDIENCE));
  return name;
}

async function tasksOf(name: string, completed: boolean) {
  const { tasks } = await api(TaskService).listTasks({ assignee: "staff", completed, limit: 1000 });
  return tasks.filter(({ campaign }) => campaign === name);
}

async function expectFitsPhone(page: Page) {
  const small = await page
    .locator("main :is(a, button, textarea):visible")
    .evaluateAll((all) =>
      all.filter((each) => each.getBoundingClientRect().height < 44).map((each) => each.outerHTML),
    );
  expect(small).toEqual([]);
  const widths = await page
    .locator("main > *")
    .evaluateAll((all) => all.map((each) => each.scrollWidth));
  expect(Math.max(...widths)).toBeLessThanOrEqual(PHONE.width);
}

test.each(languages)(
  "staff read a profile and record the outcome in 3 taps (%s)",
  async (language) => {
    const [t, name] = [useTaskT.in(language), await assignTasks()];
    const tab = await open({ language, user: "staff", viewport: PHONE });
    const { page } = tab;
    const card = page.locator("[data-task]").filter({ hasText: name }).first();
    const id = await card.getAttribute("data-task");
    expect(await tab.axe()).toEqual([]);
    await expectFitsPhone(page);
    await card.click();
    await page.getByText(HOSTILE).waitFor();
    await page.locator("dl dd").first().waitFor();
    expect(await tab.axe()).toEqual([]);
    await expectFitsPhone(page);
    await page.getByLabel(t("note")).fill("周六 10:00");
    await button(page, t("outcome.booked")).click();
    await expect
      .poll(() => tasksOf(name, true))
      .toMatchObject([{ id, outcome: "booked", note: "周六 10:00", completedBy: "staff" }]);
    expect(await tab.clicks()).toBeLessThanOrEqual(3);
    await card.waitFor();
    expect(await page.locator(`[data-task="${id}"]`).count()).toBe(0);
  },
);

test("outcomes that are recorded offline are sent later, even after the page was closed", async () => {
  const [t, name] = [useTaskT.in("en"), await assignTasks()];
  const tab = await open({ language: "en", user: "staff", viewport: PHONE });
  const { page } = tab;
  const card = page.locator("[data-task]").filter({ hasText: name }).first();
  async function recordOffline() {
    await card.waitFor();
    await tab.settled();
    await page.context().setOffline(true);
    await card.click();
    await button(page, t("outcome.no_answer")).click();
    await page.getByText(t("waiting", { count: 1 })).waitFor();
  }
  await recordOffline();
  expect(await tasksOf(name, true)).toEqual([]);
  await page.context().setOffline(false);
  await page.getByText(t("waiting", { count: 1 })).waitFor({ state: "detached" });
  expect(await tasksOf(name, true)).toHaveLength(1);

  await recordOffline();
  await page.goto("about:blank");
  await page.context().setOffline(false);
  expect(await tasksOf(name, true)).toHaveLength(1);
  await page.goto(paths.tasks());
  await expect.poll(() => tasksOf(name, true)).toHaveLength(2);
  tab.errors.splice(
    0,
    Infinity,
    ...tab.errors.filter((error) => !/ERR_INTERNET_DISCONNECTED/.test(error)),
  );
});

test("a marketer builds, starts, pauses, ends and deletes a campaign", async () => {
  const [t, editor, form, common] = [
    useT.in("en"),
    useEditorT.in("en"),
    useFormT.in("en"),
    useCommon.in("en"),
  ];
  const name = unique("welcome");
  const draft = JSON.stringify({
    campaign: "",
    audience: AUDIENCE,
    start: { once: true },
    steps: [],
  });
  const tab = await open({
    language: "en",
    user: "marketer",
    path: withFragment(paths.campaignEditor(), { draft }),
  });
  const { page } = tab;
  const canvas = canvasOf(page, "en");
  const { panel, card } = canvas;
  await page.getByLabel(common("name"), { exact: true }).fill(name);
  await canvas.add("wait");
  await canvas.add("send", canvas.name(1, "wait"));
  await button(panel, editor("step.up")).click();
  await canvas.add("condition", canvas.name(2, "wait"));
  await button(page, editor("save")).click();
  await page.getByText(editor("incomplete", { missing: "1. Message, 3. Filter" })).waitFor();

  await canvas.choose(editor("channel"), /^(沙盒|Sandbox) ·/);
  await panel.getByRole("textbox", { name: useDeliveryT.in("en")("field.text") }).fill("Hello");
  await canvas.select("condition_1");
  await button(panel, form("editField", { label: editor("condition") })).click();
  await page.getByRole("dialog").getByRole("button", { name: "Add condition" }).first().click();
  await page.keyboard.insertText("杭州");
  await page
    .getByRole("option", { name: /= 杭州/ })
    .first()
    .click();
  await button(page, common("apply")).click();
  await card("condition_1").getByText(/杭州/).waitFor();
  expect(await tab.axe()).toEqual([]);
  await button(page, editor("save")).click();
  await page.waitForURL(paths.campaign(name));
  const { campaign } = await api(CampaignService).getCampaign({ name });
  expect(JSON.parse(campaign?.json ?? "").steps).toEqual([
    { id: "send_1", send: { channel: "sandbox", content: { text: "Hello" } } },
    { id: "wait_1", wait: "3d" },
    { id: "condition_1", condition: expect.stringContaining("杭州") },
  ]);

  async function confirm(action: "start" | "end" | "delete") {
    if (action !== "start") await button(page, common("more")).click();
    await page
      .getByRole(action === "start" ? "button" : "menuitem", {
        name: t(`action.${action}`),
        exact: true,
      })
      .click();
    await button(page.getByRole("dialog"), t(`action.${action}`)).click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
  }
  await confirm("start");
  await expect
    .poll(() => countsIn(card("wait_1").getByTestId("waiting")))
    .toEqual([await count(AUDIENCE)]);
  await button(page, t("action.pause")).click();
  await button(page, t("action.resume")).waitFor();
  await confirm("end");
  await page.getByText(useDeliveryT.in("en")("state.ended")).waitFor();
  await confirm("delete");
  await page.waitForURL(paths.campaigns());
});

test("a saved draft gets a start time, a goal's condition and message values", async () => {
  const [editor, form, common] = [useEditorT.in("en"), useFormT.in("en"), useCommon.in("en")];
  const [name, campaigns] = [unique("draft"), api(CampaignService)];
  const steps = [{ send: { channel: "sandbox", content: { text: "Hello" } } }];
  const goal = { table: "miniapp_events" };
  await campaigns.saveCampaign({
    json: JSON.stringify({
      campaign: name,
      audience: AUDIENCE,
      start: { once: true },
      goal,
      steps,
    }),
  });
  onTestFinished(
    async () => void (await api(DocumentService).deleteDocument({ kind: "campaign", name })),
  );
  const { page } = await open({
    language: "en",
    user: "marketer",
    path: paths.campaignEditor(name),
  });
  await page.getByText(editor("start.at")).click();
  await page
    .getByLabel(editor("start.time", { zone: "China Standard Time, UTC+8" }))
    .fill("2099-01-02T10:30");
  await button(page, editor("rules")).click();
  await button(page, form("editField", { label: form("goal.rows") })).click();
  await page
    .getByRole("dialog")
    .getByRole("button", { name: /^Event/ })
    .click();
  await page.getByRole("option").last().click();
  await button(page, common("apply")).click();
  await canvasOf(page, "en").select("1");
  await button(page, form("moreFields")).click();
  await button(page, form("pair.add")).click();
  await page.getByLabel(form("pair.key"), { exact: true }).fill("city");
  await page.getByLabel(form("pair.value"), { exact: true }).fill("{{ city }}");
  await button(page, editor("preview")).click();
  await page.getByTestId("preview").getByText("上海").waitFor();
  await page.keyboard.press("Escape");
  await button(page, editor("save")).click();
  await page.waitForURL(paths.campaign(name));
  expect(JSON.parse((await campaigns.getCampaign({ name })).campaign?.json ?? "")).toMatchObject({
    start: { at: "2099-01-02 10:30:00" },
    goal: { where: expect.stringContaining("event") },
    steps: [{ send: { content: { data: { city: "{{ city }}" } } } }],
  });
});

test("the demo's report is marked as simulated, and every number opens its people", async () => {
  const t = useDeliveryT.in("zh");
  const tab = await open({ path: withFragment(paths.campaign("wake_up"), { tab: "report" }) });
  const { total } = await api(DeliveryService).getReport({ campaign: "wake_up" });
  const points = (Math.abs(total?.uplift?.difference ?? Number.NaN) * 100).toFixed(1);
  await tab.page.getByTestId("uplift").getByText(points).first().waitFor();
  const sentence = await tab.page.getByTestId("money-sentence").innerText();
  const gain = total?.incrementalRevenue;
  const amount = gain && gain.low > 0 ? gain.value : total?.revenue;
  expect(Number(sentence.replace(/[^\d.]/g, ""))).toBe(Math.round(amount ?? Number.NaN));
  await tab.page.getByText(t("simulated.note")).waitFor();
  await tab.settled();
  await expectExact(tab, ...(await tab.page.locator("main button[data-count]").all()));
});
