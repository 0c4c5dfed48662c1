// Sources: an engineer loads an Excel file, reads why rows were rejected, and undoes the load.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { ExportService, FileFormat } from "@/api/gen/tagma/export/v1/export_service_pb";
import { ListService } from "@/api/gen/tagma/segment/v1/list_service_pb";
import { useT as useAppT } from "@/app/texts";
import { useT } from "@/features/sources/texts";
import { api, cli, count, HOSTILE, languages, open, unique } from "./harness";
import { chooseFile, fact } from "./harness/uploads";

/** Orders as a workbook, with an invalid phone number, a guest, and a word as an amount. */
async function workbook(note: string): Promise<Buffer> {
  const rows = [
    ["19900000001", "10", HOSTILE],
    ["19900000002", "20", note],
    ["12345", "30", HOSTILE],
    ["", "40", note],
    ["19900000003", "many", note],
    ["19900000004", "50", note],
    ["19900000005", "60", note],
  ];
  const values = rows.map((row) => `(${row.map((cell) => `'${cell.replaceAll("'", "''")}'`)})`);
  const sql = `SELECT phone AS "手机号", DATE '2026-03-01' AS "日期", amount AS "金额", note AS "备注"
    FROM (VALUES ${values}) AS t (phone, amount, note)`;
  const parts: Uint8Array[] = [];
  const file = { format: FileFormat.XLSX };
  for await (const { data } of api(ExportService).exportQuery({ query: { sql }, file })) {
    parts.push(data);
  }
  return Buffer.concat(parts);
}

function deleteTableAfterwards(name: string) {
  onTestFinished(async () => {
    const { tables } = await api(CatalogService).listTables({});
    if (tables.some((table) => table.name === name)) await cli("table", "delete", name, "--purge");
  });
}

test.each(languages)("an Excel file is loaded and explained in 6 clicks (%s)", async (language) => {
  const [t, name] = [useT.in(language), unique("orders")];
  deleteTableAfterwards(name);
  const buffer = await workbook(name);
  const tab = await open({ language, user: "engineer" });
  const { page } = tab;
  await page.getByRole("link", { name: useAppT.in(language)("upload") }).click();
  await chooseFile(tab, t("drop.choose"), `${name}.xlsx`, buffer);
  await page.getByRole("cell", { name: HOSTILE }).first().waitFor();
  expect(await tab.axe()).toEqual([]);
  await page.getByRole("button", { name: t("load.start"), exact: true }).click();

  await page.getByText(t("report.done", { file: `${name}.xlsx` })).waitFor();
  const letters = page.getByRole("table", { name: t("tab.rejected") });
  await letters.getByText(language === "zh" ? "不是有效的电话号码" : "phone number").waitFor();
  await letters.getByText("<script>alert(2)</script>").waitFor();
  await page.getByText(`${t("why.unusable_identifier")} 1`).waitFor();
  expect(await tab.clicks()).toBeLessThanOrEqual(6);
  const { loads } = await cli<{ loads: Record<string, number>[] }>("load", "list", "--table", name);
  expect(loads).toMatchObject([{ rows: 5, rejected: 2 }]);
  const facts = ["rowsWritten", "report.guests", "rejected"] as const;
  expect(await Promise.all(facts.map((key) => fact(tab, t(key))))).toEqual(["5", "1", "2"]);
  expect(await tab.axe()).toEqual([]);

  await page.getByRole("button", { name: t("report.another") }).click();
  await chooseFile(tab, t("drop.choose"), "again.xlsx", buffer);
  await page
    .getByRole("status")
    .filter({ hasText: `${name}.xlsx` })
    .waitFor();

  await tab.visit(`/sources#table=${name}`);
  const people = await count(`EXISTS (SELECT 1 FROM ${name})`);
  expect(await page.locator("[data-count]").getAttribute("data-count")).toBe(String(people));
  await tab.visit(`/sources#tab=loads&search=${name}`);
  await page.getByRole("button", { name: t("undo.of", { file: `${name}.xlsx` }) }).click();
  await page.getByRole("button", { name: t("undo.confirm"), exact: true }).click();
  await page.getByRole("cell", { name: t("loads.undone") }).waitFor();
  expect(await count(`EXISTS (SELECT 1 FROM ${name})`)).toBe(0);
});

test("a bad value is named by row and column, and the form survives a reload", async () => {
  const [t, name] = [useT.in("zh"), unique("typed")];
  deleteTableAfterwards(name);
  const tab = await open({ user: "engineer", path: "/sources#upload=table" });
  const { page } = tab;
  await chooseFile(tab, t("drop.choose"), "empty.csv", Buffer.from(""));
  await page.getByRole("alert").getByText("文件中没有数据").waitFor();
  await chooseFile(tab, t("drop.choose"), `${name}.xlsx`, await workbook(name));
  await page
    .getByLabel(t("map.type", { column: "金额" }))
    .first()
    .click();
  await page.getByRole("option", { name: t("type.int") }).click();
  await page.getByLabel(t("target.strict")).click();
  await page.reload();
  await page.getByRole("row", { name: "5 字段“金额”的值“many”不是整数" }).waitFor();
  const load = page.getByRole("button", { name: t("load.start"), exact: true });
  expect(await load.isDisabled()).toBe(true);
  await page.getByLabel(t("target.strict")).click();
  await load.click();
  await page.getByText(t("report.why")).waitFor();

  await tab.visit(`/sources#tab=rejected&of=${name}`);
  await page.getByText(`${t("why.value")} 1`).click();
  const rows = page.getByRole("table", { name: t("tab.rejected") }).locator("tbody tr");
  await expect.poll(() => rows.count()).toBe(1);
  expect(await tab.axe()).toEqual([]);
  await page.getByRole("button", { name: t("replay") }).click();
  await page
    .getByRole("dialog")
    .getByRole("button", { name: t("replay"), exact: true })
    .click();
  await page.getByText(t("replay.done", { rows: "0", staying: "1" })).waitFor();
});

test("a marketer uploads a bare column of phone numbers as a list", async () => {
  const [t, name] = [useT.in("zh"), unique("phones")];
  onTestFinished(async () => void (await api(ListService).deleteList({ name })));
  const members = { expression: { case: "expr", value: "city = '上海'" } as const };
  const parts: Uint8Array[] = [];
  const request = {
    members: { ...members, identifiers: ["phone"], limit: 20n },
    file: { format: FileFormat.CSV },
  };
  for await (const { data } of api(ExportService).exportMembers(request)) parts.push(data);
  const phones = [...new Set(String(Buffer.concat(parts)).match(/(?<=\+86)\d{11}/g))];
  expect(phones.length).toBeGreaterThan(5);

  const tab = await open({ user: "marketer", path: "/audiences" });
  const { page } = tab;
  await page.getByRole("button", { name: "上传名单" }).first().click();
  await chooseFile(tab, t("drop.choose"), `${name}.csv`, Buffer.from([...phones, "无"].join("\n")));
  await page.getByText(phones[0] ?? "").waitFor();
  expect(await tab.axe()).toEqual([]);
  await page.getByRole("button", { name: t("list.create") }).click();
  await page.getByText(t("list.created", { name })).waitFor();
  expect(await fact(tab, t("list.entries"))).toBe(String(phones.length));
  expect(await fact(tab, t("list.skipped"))).toBe("1");
  const matched = String(await count(`list('${name}')`));
  await expect.poll(() => fact(tab, t("list.matched"))).toBe(matched);
});

test("a declared column whose values turn out to be addresses gets a proposal", async () => {
  const t = useT.in("en");
  const table = unique("leads");
  deleteTableAfterwards(table);
  const catalog = api(CatalogService);
  const text = `{table: ${table}, kind: events, identifiers: {phone: mobile}, columns: {contact: text}}`;
  await catalog.apply({ files: [{ text }] });
  const directory = await mkdtemp(join(tmpdir(), "tagma-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, "leads.csv");
  await writeFile(file, "mobile,contact\n19900000001,li@example.com\n");
  await cli("load", file, "--table", table);
  async function level() {
    const { tables } = await catalog.listTables({});
    const columns = tables.find(({ name }) => name === table)?.columns;
    return columns?.find(({ name }) => name === "contact")?.sensitivity;
  }
  expect(await level()).toBe("");
  expect(await cli("table", "show", table)).toMatchObject({
    warnings: [expect.stringContaining(`${table}.contact`)],
  });

  const { page } = await open({ language: "en", path: `/sources#table=${table}` });
  await page.getByRole("button", { name: t("proposed.sensitive") }).click();
  await page.getByText(t("proposed.title")).waitFor({ state: "detached" });
  expect(await level()).toBe("sensitive");
});
