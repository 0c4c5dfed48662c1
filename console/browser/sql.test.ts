// The SQL screen: results, errors, exports and saved queries.
import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { paths } from "../src/app/paths";
import { useT } from "../src/features/sql/texts";
import { useCommon } from "../src/i18n";
import { count, HOSTILE, languages, open, unique } from "./harness";

const [t, common] = [useT.in("en"), useCommon.in("en")];

test.each(languages)(
  "a query runs from the keyboard, and an error replaces its rows (%s)",
  async (language) => {
    const t = useT.in(language);
    const tab = await open({ language, user: "engineer", path: paths.sql() });
    const editor = tab.page.getByRole("textbox", { name: t("editor") });
    await editor.fill("SELECT count(*) AS n FROM people WHERE city = '上海'");
    await editor.press("Control+Enter");
    expect(await tab.page.getByRole("cell").innerText()).toBe(String(await count("city = '上海'")));
    expect(await tab.axe()).toEqual([]);

    await editor.fill("SELECT no_such_column FROM people");
    await editor.press("Control+Enter");
    expect(await tab.page.getByRole("alert").innerText()).toContain("no_such_column");
    expect(await tab.page.getByRole("cell").count()).toBe(0);
    await tab.page.reload();
    await expect.poll(() => editor.innerText()).toBe("SELECT no_such_column FROM people");
  },
);

test("a cut result says so, and its export has every row, as text", async () => {
  const sql = `SELECT oneid, '${HOSTILE.replaceAll("'", "''")}' AS note FROM people`;
  const { page } = await open({ language: "en", path: paths.sql(sql) });
  await page.getByRole("button", { name: t("run"), exact: true }).click();
  await page.getByText(t("cut", { count: 1000 })).waitFor();
  expect(await page.getByRole("cell").nth(1).textContent()).toBe(HOSTILE);

  await page.getByRole("button", { name: common("export") }).click();
  const downloading = page.waitForEvent("download");
  await page.getByRole("menuitem", { name: t("export.csv") }).click();
  const lines = (await readFile(await (await downloading).path(), "utf8")).trimEnd().split("\n");
  expect(lines.length - 1).toBe(await count("TRUE"));
  expect(lines[1]).toContain("<script>");
  expect(lines[1]).not.toMatch(/,"?=/);
});

test("a query is saved, reopened and deleted", async () => {
  const name = unique("query");
  const sql = "SELECT count(*) AS n FROM people -- special in a URL: + & # %20";
  const { page, visit } = await open({ language: "en", path: paths.sql(sql) });
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: common("save"), exact: true }).click();
  await dialog.getByLabel(common("name")).fill(name);
  await dialog.getByRole("button", { name: common("save") }).click();
  await dialog.waitFor({ state: "detached" });

  await visit(`${paths.sql()}#side=saved`);
  await page.getByRole("button", { name, exact: true }).click();
  await expect.poll(() => page.getByRole("textbox", { name: t("editor") }).innerText()).toBe(sql);
  await page.getByRole("button", { name: t("delete.label", { name }) }).click();
  await dialog.getByRole("button", { name: common("delete") }).click();
  await page.getByRole("button", { name, exact: true }).waitFor({ state: "detached" });
});
