// An empty server: the time zone, a template over the user's own table, a channel that the
// operator has not allowed, and a campaign that starts on entering an audience.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { paths, withFragment } from "@/app/paths";
import { useT as useEditorT } from "@/features/campaign-editor/texts";
import { useT as useChannelT } from "@/features/channels/texts";
import { useT as useDeliveryT } from "@/features/deliveries/texts";
import { useT as useWizardT } from "@/features/delivery-wizard/texts";
import { useT as useTemplateT } from "@/features/project-templates/texts";
import { useT as useZoneT } from "@/features/timezone/texts";
import { type Language, useCommon } from "@/i18n";
import { zoneLabel } from "@/ui/zoneLabel";
import { clientOf, cliOf, languages, open, type Server, startServer } from "./harness";
import { startReceiver } from "./harness/receiver";

const TABLES = `
{identifier: phone, normalize: phone, region: CN, priority: 1}
---
{table: 会员名单, kind: attributes, identifiers: {phone: 手机号},
  columns: {姓名: text, 注册门店: text, 注册日期: date, 同意营销: bool}}
---
{table: 订单明细, kind: keyed, key: [订单号], key_scope: table, time: 下单时间,
  identifiers: {phone: 手机号},
  columns: {订单号: text, 下单时间: timestamp, 门店: text, 品类: text, 原价: int, 实付金额: int,
    订单状态: text}}
`;

async function loadShop(server: Server) {
  const files = [{ name: "tables.yaml", text: TABLES }];
  await clientOf(server, CatalogService).apply({ files });
  const directory = await mkdtemp(join(tmpdir(), "tagma-setup-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const time = new Date(Date.now() - 86_400_000).toISOString();
  const tables = {
    会员名单: "手机号,姓名,注册门店,注册日期,同意营销\n13800000001,王芳,徐汇店,2025-01-01,true\n",
    订单明细: `订单号,下单时间,手机号,门店,品类,原价,实付金额,订单状态
1,${time},13800000001,徐汇店,护肤,3000,2600,已完成
2,${time},13800000002,徐汇店,彩妆,2800,900,已退款
`,
  };
  for (const [table, text] of Object.entries(tables)) {
    await writeFile(join(directory, `${table}.csv`), text);
    await cliOf(server, "load", join(directory, `${table}.csv`), "--table", table);
  }
}

async function start(language: Language, path: string, flags: string[] = []) {
  const { stop, ...server } = await startServer({ flags: ["--shards", "1", ...flags] });
  onTestFinished(stop);
  const tab = await open({ language, server, path, timezoneId: "Asia/Shanghai" });
  const button = (name: string) => tab.page.getByRole("button", { name, exact: true });
  async function choose(name: string, option: string) {
    await tab.page.getByRole("combobox", { name, exact: true }).click();
    await tab.page.getByRole("option", { name: option, exact: true }).click();
  }
  async function check(name: string) {
    expect(await tab.axe()).toEqual([]);
    const directory = process.env.TAGMA_SCREENSHOTS;
    if (directory) await tab.page.screenshot({ path: `${directory}/${name}-${language}.png` });
  }
  return { server, tab, page: tab.page, button, choose, check };
}

test.each(languages)("the zone, a template and a trigger (%s)", async (language) => {
  const { server, page, button, choose, check } = await start(language, "/");
  const [zone, t, editor] = [
    useZoneT.in(language),
    useTemplateT.in(language),
    useEditorT.in(language),
  ];
  const shanghai = zoneLabel(language, "Asia/Shanghai");
  await button(zone("use", { zone: shanghai })).waitFor();
  await check("zone-proposed");
  await button(zone("use", { zone: shanghai })).click();
  await page.getByText(zone("current", { zone: shanghai })).waitFor();
  await page.getByRole("button", { name: /\d UTC\+8/ }).waitFor();
  expect(await cliOf(server, "cluster", "timezone")).toMatchObject({ timezone: "Asia/Shanghai" });
  await button(zone("change")).click();
  await check("zone-picker");

  await loadShop(server);
  await page.goto(withFragment(paths.templates(), { template: "retail" }));
  await page.getByText(t("events.note")).waitFor();
  await page.getByText("已完成").first().waitFor();
  await page.getByText(t("waiting.note")).waitFor();
  await check("template-proposed");
  await button(t("install")).click();
  await page.getByText(t("done")).waitFor();
  await check("template-installed");
  // The amount paid counts, and the refunded order does not.
  expect(await cliOf(server, "count", "total_spend = 2600")).toMatchObject({ count: 1 });
  expect(await cliOf(server, "count", "segment('layer_new')")).toMatchObject({ count: 1 });

  expect(await cliOf(server, "campaign", "show", "welcome_new")).toMatchObject({ state: "draft" });

  const files = [{ name: "s.yaml", text: "{segment: from_file, expr: total_spend > 0}" }];
  await clientOf(server, CatalogService).apply({ files });
  const json = JSON.stringify({ channel: "sandbox", kind: "sandbox", address: "会员名单.姓名" });
  await clientOf(server, ChannelService).saveChannel({ json });
  const audiences = [
    ["greet", language === "zh" ? "新客" : "New customers", "layer_new"],
    ["from_file", "from_file", "from_file_trigger"],
  ] as const;
  for (const [campaign, title, standing] of audiences) {
    const steps = [{ send: { channel: "sandbox", content: { text: "Hi" } } }];
    const draft = JSON.stringify({ campaign, start: { once: true }, steps });
    await page.goto(withFragment(paths.campaignEditor(), { draft }));
    await page.getByText(editor("start.enters")).click();
    await choose(editor("start.segment"), title);
    await check("campaign-trigger");
    await button(editor("save")).click();
    await page.waitForURL((url) => url.pathname === paths.campaign(campaign));
    const { segments } = await clientOf(server, CatalogService).listSegments({});
    expect(segments.find(({ name }) => name === standing)?.standing).toBe(true);
    await cliOf(server, "campaign", "start", campaign);
  }
});

test.each(languages)("a channel says what to ask the operator for (%s)", async (language) => {
  const receiver = await startReceiver();
  const allowed = `--channel-hosts=${new URL(receiver.settings.url).host}`;
  const { server, page, button, check } = await start(language, "/", [allowed]);
  const [t, wizard, fields, common] = [
    useChannelT.in(language),
    useWizardT.in(language),
    useDeliveryT.in(language),
    useCommon.in(language),
  ];
  await loadShop(server);
  await page.goto(paths.deliver({ expr: "TRUE" }));
  await button(wizard("channel.connect")).waitFor();
  await check("wizard-empty");
  await button(wizard("channel.connect")).click();
  // A second receiver of this test, whose port the operator has not allowed.
  const other = await startReceiver();
  const url = page.getByRole("textbox", { name: fields("field.url") });
  await url.fill(other.settings.url);
  await page.locator("input[type=password]").fill("my-test-value-123");
  await button(t("saveAndTest")).click();
  await page.getByText(t("webhook.secret")).waitFor();
  await button(t("webhook.generate")).click();
  await check("channel-form");
  await button(t("saveAndTest")).click();
  const request = page.getByText(`--channel-hosts=${new URL(other.settings.url).host}`);
  await request.waitFor();
  await check("channel-not-allowed");
  await button(common("close")).last().click();

  await page.reload();
  await page.getByRole("button", { name: wizard("channel.failed") }).click();
  await request.waitFor();
  await check("wizard-failed-test");

  await page.goto(paths.channels());
  await request.waitFor();
  await check("channels");
  await button(t("actions", { title: "Webhook" })).click();
  await page.getByRole("menuitem", { name: common("edit") }).click();
  await url.fill(receiver.settings.url);
  await button(t("webhook.generate")).click();
  await button(t("saveAndTest")).click();
  await page.getByText(t("test.passed")).waitFor();
  const [channel] = (await clientOf(server, ChannelService).listChannels({})).channels;
  expect(channel?.failedTest).toBeUndefined();
  expect(JSON.parse(channel?.json ?? "{}")).toMatchObject({
    address: "会员名单.手机号",
    settings: { secret: "stored" },
  });
});
