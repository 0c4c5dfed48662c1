// The profile in WeCom's chat sidebar, at phone width, through WeCom's own JS-SDK.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { AccessService } from "@/api/gen/tagma/access/v1/access_service_pb";
import { SidebarService } from "@/api/gen/tagma/access/v1/sidebar_service_pb";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { TaskService } from "@/api/gen/tagma/delivery/v1/task_service_pb";
import { SlotService } from "@/api/gen/tagma/slot/v1/slot_service_pb";
import { paths, withFragment } from "@/app/paths";
import { useT as useManualT } from "@/features/manual-tags/texts";
import { useT as useTaskT } from "@/features/tasks/texts";
import { useT } from "@/features/wecom-sidebar/texts";
import { useCommon } from "@/i18n/common";
import { clientOf, cliOf, open, PASSWORD, type Server, startServer } from "./harness";
import { APP, actAsClient, SECRET, startWecom, USER_AGENT } from "./harness/wecom";

const PHONE = { width: 360, height: 740 };
const t = useT.in("zh");

const SHOP = `
identifier: external_userid
normalize: trim
priority: 1
---
table: orders
kind: events
time: paid_at
identifiers: {external_userid: contact}
columns: {order_no: text, store: text, product: text, amount: "decimal(9,2)", paid_at: timestamp}
---
business_event: purchase
kind: purchase
sources: [{table: orders, occurrence: order_no, amount: amount, properties: {product: product}}]
---
tag: store
last: {table: orders, column: store}
---
tag: next_product
recommend: {table: orders, column: product, top: 1}
---
tag: skin
kind: category
manual: {values: [dry, oily]}
`;
const CAMPAIGN = `
campaign: follow_up
audience: "TRUE"
start: {once: true}
steps: [{task: {assignee: store, reason: 回访, text: 您好, due: 2d}}]
`;
/** Ann has bought only cream. Everyone else has bought serum with it. */
const ORDERS = [
  "wmAnn,A1,north,cream,120",
  "wmAnn,A2,north,cream,80",
  ...Array.from({ length: 30 }, (_, n) =>
    ["cream", "serum"].map((item) => `wm${n},B${n},${n % 2 ? "south" : "north"},${item},777`),
  ).flat(),
];

let server: Server;

beforeAll(async () => {
  const wecom = await startWecom();
  const started = await startServer({ auth: true, flags: ["--channel-hosts", "127.0.0.1"] });
  server = started;
  const directory = await mkdtemp(join(tmpdir(), "tagma-sidebar-"));
  async function stop() {
    wecom.stop();
    await Promise.all([started.stop(), rm(directory, { recursive: true })]);
  }
  await openShop(join(directory, "orders.csv"), wecom.endpoint).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return stop;
});

async function openShop(file: string, endpoint: string) {
  const apply = (text: string) =>
    clientOf(server, CatalogService).apply({ files: [{ name: "shop.yaml", text }] });
  const yesterday = new Date(Date.now() - 86_400_000).toISOString();
  const rows = ORDERS.map((row) => `${row},${yesterday}\n`);
  await writeFile(file, `contact,order_no,store,product,amount,paid_at\n${rows.join("")}`);
  await apply(SHOP);
  await cliOf(server, "load", file, "--table", "orders");
  await cliOf(server, "tag", "run");
  await apply(CAMPAIGN);
  await cliOf(server, "campaign", "start", "follow_up", "--yes");
  const offers = [{ name: "gift", content: { title: "A gift at {{ store }}" } }];
  await clientOf(server, SlotService).saveSlot({ json: JSON.stringify({ slot: "till", offers }) });
  const grant = { role: "staff", scope: "store = 'north'" };
  await clientOf(server, AccessService).createUser({ name: "amy", password: PASSWORD, grant });
  const channel = {
    channel: "app",
    kind: "wecom_staff",
    address: "store",
    settings: { ...APP, endpoint },
  };
  await clientOf(server, ChannelService).saveChannel({
    json: JSON.stringify(channel),
    secrets: { secret: SECRET },
  });
}

async function openPhone(employee: string) {
  const settings = { channel: "app", identifier: "external_userid" };
  await clientOf(server, SidebarService).saveSidebar({ settings });
  const tab = await open({ server, user: null, viewport: PHONE, userAgent: USER_AGENT });
  await tab.settled();
  return { ...tab, openChat: await actAsClient(tab.page, employee) };
}

test("an admin tests the app, and learns what remains to do in WeCom", async () => {
  const tab = await open({ server, path: withFragment(paths.settings(), { tab: "wecom" }) });
  const { page } = tab;
  await page.getByLabel(t("setup.verification")).fill("abc123");
  await page.getByRole("button", { name: t("setup.save") }).click();
  await page.getByText(t("setup.domain", { host: new URL(server.url).host })).waitFor();
  await page.getByText(`${server.url}/wecom`).waitFor();
  expect(await tab.axe()).toEqual([]);
  expect(await (await fetch(`${server.url}/WW_verify_abc123.txt`)).text()).toBe("abc123");
  await page.getByRole("button", { name: t("setup.off") }).click();
  await page.getByText(`${server.url}/wecom`).waitFor({ state: "detached" });
  expect((await clientOf(server, SidebarService).getSidebar({})).settings).toBeUndefined();
});

test("a consultant works with their store's customer, and sees nothing of another's", async () => {
  const tasks = clientOf(server, TaskService);
  await expect.poll(async () => (await tasks.listTasks({})).total).toBe(31n);
  const { page, axe, openChat } = await openPhone("Amy");
  const section = (title: string) => page.locator("section", { hasText: title });
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  await openChat("wmAnn");
  expect(await page.locator('[data-figure="spend"]').innerText()).toContain("200");
  await section(t("orders")).getByText("A1").waitFor();
  await section(t("orders")).getByText("A2").waitFor();
  await section(t("recommendations")).getByText("serum").waitFor();
  await page.locator('[data-slot="till"]').getByText("A gift at north").waitFor();
  expect(await axe()).toEqual([]);
  expect(await page.locator("main").evaluate((main) => main.scrollWidth)).toBeLessThanOrEqual(
    PHONE.width,
  );

  expect(await page.locator("[data-task]").count()).toBe(1);
  await press(useTaskT.in("zh")("outcome.booked"));
  await page.locator("[data-task]").waitFor({ state: "detached" });
  expect((await tasks.listTasks({ completed: true })).tasks).toMatchObject([
    { completedBy: "amy" },
  ]);

  await press(useManualT.in("zh")("set"));
  await page.getByRole("dialog").getByText("oily", { exact: true }).click();
  await press(useCommon.in("zh")("save"));
  await section("skin").getByText("amy").waitFor();
  expect(
    await cliOf(server, "contains", "skin = 'oily'", "--person", "external_userid:wmAnn"),
  ).toMatchObject({ contains: true });

  // A customer of the south store looks like one who does not exist.
  const shown = [];
  for (const customer of ["wm1", "wmNobody"]) {
    await openChat(customer);
    await page.getByText(t("unknown")).waitFor();
    shown.push(await page.locator("main").innerText());
  }
  expect(shown[0]).toBe(shown[1]);
  await openChat();
  await page.getByText(t("noChat")).waitFor();
});

test("an unknown employee gets nothing", async () => {
  const { page, axe, openChat } = await openPhone("stranger");
  await openChat("wmAnn");
  await page.getByText(t("outcome.no_user")).waitFor();
  expect(await axe()).toEqual([]);
  expect(await page.context().cookies()).toEqual([]);
});
