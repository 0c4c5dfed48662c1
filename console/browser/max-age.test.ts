// Limiting how long rows and anonymous visitors are kept.
import { expect, onTestFinished, test } from "vitest";
import { paths, withFragment } from "@/app/paths";
import { useT } from "@/features/max-age/texts";
import { useT as useSources } from "@/features/sources/texts";
import { useCommon } from "@/i18n";
import { cliOf, open, startServer } from "./harness";
import { chooseFile, fact } from "./harness/uploads";

const [t, sources, common] = [useT.in("zh"), useSources.in("zh"), useCommon.in("zh")];

const daysAgo = (days: number) =>
  new Date(Date.now() - days * 86_400_000).toISOString().slice(0, 10);

const ORDERS = `订单号,下单时间,手机号,金额
1001,${daysAgo(400)} 10:00,19900000001,100
1002,${daysAgo(200)} 10:00,19900000002,200
1003,${daysAgo(5)} 10:00,19900000002,400
`;

test("a table gets a limit after a preview, and the other limits are saved", async () => {
  const { stop, ...server } = await startServer();
  onTestFinished(stop);
  const count = async (expr: string) =>
    (await cliOf<{ count: number }>(server, "count", expr)).count;
  const tab = await open({ server, path: paths.upload() });
  const { page } = tab;
  const dialog = page.getByRole("dialog");
  const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
  await chooseFile(tab, sources("drop.choose"), "订单.csv", Buffer.from(ORDERS));
  await click(sources("load.start"));
  expect(await fact(tab, sources("report.total"))).toBe("3");
  await cliOf(server, "segment", "save", "buyers", "EXISTS (SELECT 1 FROM 订单)");

  await tab.visit(paths.table("订单"));
  await click(sources("table.actions"));
  await page.getByRole("menuitem", { name: sources("maxAge") }).click();
  await dialog.getByLabel(t("maxAge")).fill("90");
  await dialog.getByText(/的 3 行中，将按“下单时间”永久删除 2 行/).waitFor();
  await dialog.getByText(/以下人群可能用到更早的数据.*buyers/).waitFor();
  expect(await tab.axe()).toEqual([]);
  await click(t("table.delete"));
  await expect.poll(() => fact(tab, sources("maxAge"))).toBe(t("days", { count: 90 }));
  expect([await count("segment('buyers')"), await count("TRUE")]).toEqual([1, 2]);

  await tab.visit(withFragment(paths.privacy(), { tab: "retention" }));
  await page.getByRole("cell", { name: t("days", { count: 90 }) }).waitFor();
  await page.getByLabel(t("tasks"), { exact: true }).fill("180");
  await page.getByLabel(t("anonymous"), { exact: true }).fill("30");
  await page.getByText(t("types.required")).waitFor();
  await page.getByRole("combobox", { name: t("types") }).press("ArrowDown");
  await page.getByRole("option", { name: "phone" }).click();
  await page.keyboard.press("Tab");
  expect(await tab.axe()).toEqual([]);
  await click(common("save"));
  await dialog.getByText(t("confirm.people", { count: 0 })).waitFor();
  await click(common("confirm"));
  await expect
    .poll(() => cliOf(server, "max-age", "show"))
    .toMatchObject({ anonymous: "30d", anonymous_types: ["phone"], tasks: "180d" });
});
