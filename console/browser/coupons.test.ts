// A marketer fills a coupon pool and finds who has a code, and an admin sets the sending rules.
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { paths } from "@/app/paths";
import { useT as useChannels } from "@/features/channels/texts";
import { useT } from "@/features/coupons/texts";
import { useCommon } from "@/i18n";
import { cli, cliOf, languages, open, startServer, type Tab, unique } from "./harness";
import { fact } from "./harness/uploads";

async function check(tab: Tab, name: string) {
  expect(await tab.axe(), name).toEqual([]);
  const directory = process.env.TAGMA_SCREENSHOTS;
  if (directory) await tab.page.screenshot({ path: join(directory, `${name}.png`) });
}

test.each(languages)("a pool is created, filled, used and deleted: %s", async (language) => {
  const [t, common, pool] = [useT.in(language), useCommon.in(language), unique("gifts")];
  const tab = await open({ language, user: "marketer", path: paths.coupons() });
  const { page } = tab;
  const dialog = page.getByRole("dialog");
  const click = (name: string) => page.getByRole("button", { name, exact: true }).last().click();
  await click(t("new"));
  await dialog.getByLabel(common("name"), { exact: true }).fill(pool);
  await click(common("create"));
  await page.getByText(`{{ coupon('${pool}') }}`).waitFor();

  await click(t("add"));
  await dialog.getByLabel(t("add.paste")).fill(`${pool}A\nnot a code`);
  await click(t("add.submit"));
  const error = dialog.getByText(language === "zh" ? /第 2 行不是/ : /line 2 is not one code/i);
  await error.waitFor();
  const csv = `面额,券码\n10,${pool}A\n10,${pool}B\n10,${pool}A\n`;
  await dialog
    .locator("input[type=file]")
    .setInputFiles({ name: "券.csv", mimeType: "text/csv", buffer: Buffer.from(csv) });
  await dialog.getByLabel(t("lastDay")).fill("2999-01-31");
  await dialog.getByRole("status").getByText(`${pool}B`).waitFor();
  expect(await error.count()).toBe(0);
  await check(tab, `coupons-add-${language}`);
  await click(t("add.submit"));
  await page.getByText(t("add.duplicates", { count: 1 })).waitFor();
  await expect.poll(() => fact(tab, t("available"))).toBe("2");

  const content = `text={{ coupon('${pool}') }}`;
  const send = ["deliver", "recency > 0", "--channel=simulated_sms", "--content", content];
  const { id } = await cli<{ id: string }>(...send);
  await expect.poll(() => cli("coupon", "show", pool)).toMatchObject({ issued: 2 });
  await tab.visit(paths.delivery(id));
  await page.getByText(t("coupons_empty", { title: pool }), { exact: true }).waitFor();
  await check(tab, `coupons-paused-${language}`);
  await tab.visit(paths.couponPool(pool));
  await cli("delivery", "cancel", id);
  await expect.poll(() => cli("coupon", "holders", pool)).toHaveProperty("holders.length", 2);
  await page.reload();
  await page.getByText(t("none.note")).waitFor();
  const rows = page.getByRole("table", { name: t("holders") }).locator("tbody tr");
  await expect.poll(() => rows.count()).toBe(2);
  await check(tab, `coupons-pool-${language}`);
  await page.getByLabel(t("holders.search")).fill(`${pool}B`);
  await expect.poll(() => rows.allInnerTexts()).toEqual([expect.stringContaining(`${pool}B`)]);

  await click(common("delete"));
  await dialog.getByRole("button", { name: common("delete") }).click();
  await page.getByRole("button", { name: t("new") }).waitFor();
  await expect.poll(() => page.getByRole("link", { name: pool }).count()).toBe(0);
});

test("the caps across channels are saved", async () => {
  const { stop, ...server } = await startServer();
  onTestFinished(stop);
  const [t, common] = [useChannels.in("zh"), useCommon.in("zh")];
  const tab = await open({ server, path: paths.channels() });
  const { page } = tab;
  await page.getByRole("tab", { name: t("tab.sendingRules") }).click();
  await page.getByRole("button", { name: t("sharedCaps.add") }).click();
  await page.getByLabel(t("sharedCaps.amount")).fill("2");
  await check(tab, "sending-rules");
  await page.getByRole("button", { name: common("save") }).click();
  await page.getByText(t("policy.saved")).waitFor();
  expect(await cliOf(server, "delivery", "policy")).toMatchObject({
    caps: [{ messages: 2, per: "7d" }],
  });
});
