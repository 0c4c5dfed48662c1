// An upload with rows of an erased person: the report and the list of loads count them.
import { expect, onTestFinished, test } from "vitest";
import { paths } from "@/app/paths";
import { useT } from "@/features/sources/texts";
import { cliOf, open, startServer } from "./harness";
import { chooseFile, fact } from "./harness/uploads";

const t = useT.in("zh");

const members = (level: string) =>
  Buffer.from(`姓名,手机号,会员等级\n王芳,19900000001,${level}\n李娜,19900000002,${level}\n`);

test("the next dump is loaded without an erased member", async () => {
  const { stop, ...server } = await startServer();
  onTestFinished(stop);
  const tab = await open({ server, path: paths.upload() });
  const { page } = tab;
  const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
  await chooseFile(tab, t("drop.choose"), "会员.csv", members("金卡"));
  await click(t("load.start"));
  expect(await fact(tab, t("rowsWritten"))).toBe("2");
  expect(await page.getByText(t("suppressed")).count()).toBe(0);

  await cliOf(server, "privacy", "erase", "phone:19900000001", "--yes");
  await click(t("report.another"));
  await chooseFile(tab, t("drop.choose"), "会员.csv", members("银卡"));
  await click(t("load.start"));
  const facts = ["suppressed", "rowsWritten", "rejected"] as const;
  expect(await Promise.all(facts.map((key) => fact(tab, t(key))))).toEqual(["1", "1", "0"]);
  expect(await tab.axe()).toEqual([]);

  await tab.visit("/sources#tab=loads");
  await page.getByRole("columnheader", { name: t("suppressed") }).waitFor();
  expect(await tab.axe()).toEqual([]);
});
