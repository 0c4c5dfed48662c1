// Uploads that are not the ideal two files, and correcting a table afterwards.
import { expect, onTestFinished, test } from "vitest";
import { paths } from "@/app/paths";
import { useT as useTrash } from "@/features/max-age/texts";
import { useT } from "@/features/sources/texts";
import { useCommon } from "@/i18n";
import { useT as useEventsT } from "../src/features/business-events/texts";
import { cliOf, open, startServer } from "./harness";
import { builderOf } from "./harness/builder";
import { chooseFile, fact } from "./harness/uploads";

const t = useT.in("zh");
const common = useCommon.in("zh");
const trash = useTrash.in("zh");

const MEMBERS = `姓名,手机号,会员等级,家庭地址,生日,注册日期
王芳,19900000001,金卡,甲路1号,1990-01-01,2025-01-01
李娜,19900000002,金卡,乙路2号,,2025-02-01
张伟,19900000003,银卡,丙路3号,1980-05-05,
`;
const LINES = `订单号,下单时间,手机号,商品名称,金额
1001,2026-01-05 10:00,19900000001,口红,100
1001,2026-01-05 10:00,19900000001,面霜,200
1002,2026-01-06 10:00,19900000009,口红,400
`;

test("a table is proposed, tagged, renamed, converted and deleted", async () => {
  const { stop, ...server } = await startServer();
  onTestFinished(stop);
  const count = async (expr: string) =>
    (await cliOf<{ count: number }>(server, "count", expr)).count;
  const tab = await open({ server, path: paths.upload() });
  const { page } = tab;
  const dialog = page.getByRole("dialog");
  const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const kind = (name: "attributes" | "events") =>
    page.getByRole("radio", { name: t(`rowKind.${name}`) });
  async function act(table: string, item: string) {
    await tab.visit(paths.table(table));
    await click(t("table.actions"));
    await page.getByRole("menuitem", { name: item }).click();
  }

  await chooseFile(tab, t("drop.choose"), "会员.csv", Buffer.from(MEMBERS));
  expect(await kind("attributes").isChecked()).toBe(true);
  expect(await page.getByLabel(t("map.sensitiveOf", { column: "家庭地址" })).isChecked()).toBe(
    true,
  );
  await page.getByRole("checkbox", { name: "注册日期", exact: true }).uncheck();
  await click(t("load.start"));
  expect(await fact(tab, t("report.tags"))).toBe("姓名、会员等级、家庭地址、生日、年龄");
  expect(await count("年龄 >= 36")).toBe(2);

  await chooseFile(tab, t("next.orders"), "订单_20260107.csv", Buffer.from(LINES));
  const useOf = (column: string) => page.getByRole("combobox", { name: t("map.use", { column }) });
  // An order can have a product twice, so the product is not proposed as part of a key.
  expect(await useOf("商品名称").inputValue()).toBe(t("map.data"));
  await useOf("订单号").click();
  await page.getByRole("option", { name: t("map.key") }).click();
  await page.getByText(t("key.repeated", { count: 1 })).waitFor();
  await click(t("load.start"));
  expect(await fact(tab, t("report.total"))).toBe("2");
  await page.getByText(useEventsT.in("zh")("propose.title")).waitFor();
  await tab.settled();

  await act("订单", t("convert"));
  await dialog.getByRole("combobox", { name: t("key.label") }).press("ArrowDown");
  await page.getByRole("option", { name: "商品名称" }).click();
  await dialog.getByText("现有 2 行有效数据，转换后为 3 行").waitFor();
  await page.keyboard.press("Tab");
  expect(await tab.axe()).toEqual([]);
  await click(t("convert.confirm"));
  await expect.poll(() => count("(SELECT sum(金额) FROM 订单) = 300")).toBe(1);

  await act("订单", t("rename"));
  await dialog.getByRole("textbox").fill("门店订单");
  await click(common("save"));
  await page.getByRole("heading", { name: "门店订单", level: 1 }).waitFor();
  await tab.visit(paths.audienceBuilder());
  const builder = builderOf(page, "zh");
  await builder.add("会员等级", "会员等级");
  await builder.add("商品名称", "商品名称");
  await builder.card("购买").waitFor();

  await act("会员", t("tags.title"));
  expect(await dialog.getByRole("checkbox").count()).toBe(1);
  await click(t("tags.create"));
  await expect.poll(() => count("注册日期 IS NOT NULL").catch(() => 0)).toBe(2);

  await cliOf(server, "segment", "save", "gold", "会员等级 = '金卡'");
  await page.reload();
  await act("会员", t("delete"));
  await dialog.getByRole("link", { name: "gold" }).waitFor();
  expect(await dialog.getByRole("button", { name: common("delete") }).isDisabled()).toBe(true);
  await cliOf(server, "delete", "segment", "gold");
  await page.reload();
  await act("会员", t("delete"));
  await dialog.getByText(t("dependents.tags", { count: 6 })).waitFor();
  expect(await tab.axe()).toEqual([]);
  await click(common("delete"));
  await page.getByText(t("delete.trashed", { table: "会员" })).waitFor();
  await click(trash("trash.restore"));
  await click(common("confirm"));
  await expect.poll(() => cliOf(server, "trash", "list")).toEqual({ items: [] });
  await cliOf(server, "table", "delete", "会员", "--purge");
  await page.reload();
  expect(await cliOf(server, "tag", "list")).toMatchObject({ tags: [] });
  expect(await count("TRUE")).toBe(2);

  await act("订单", t("delete"));
  await dialog.getByText(t("delete.draft", { event: "购买" })).waitFor();
  await click(common("delete"));
  await page.getByText(t("delete.trashed", { table: "门店订单" })).waitFor();
});
