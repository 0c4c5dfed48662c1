// Saved audiences: the list, freezing, editing with a plan, conflicts and deleting.
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { ListService } from "../src/api/gen/tagma/segment/v1/list_service_pb";
import { paths } from "../src/app/paths";
import { useT } from "../src/features/audiences/texts";
import { useCommon } from "../src/i18n";
import { api, count, HOSTILE, languages, open, unique } from "./harness";
import { builderOf } from "./harness/builder";
import { countsIn, expectExact } from "./harness/people";

const common = useCommon.in("en");

async function documentOf(name: string) {
  const { documents } = await api(DocumentService).getDocuments({ kind: "segment" });
  return documents.find((each) => each.name === name);
}

async function save(keys: { segment: string; expr: string; [key: string]: unknown }) {
  const revision = (await documentOf(keys.segment))?.revision;
  await api(CatalogService).apply({ edits: [{ json: JSON.stringify(keys), revision }] });
  onTestFinished(async () => {
    if (await documentOf(keys.segment))
      await api(DocumentService).deleteDocument({ kind: "segment", name: keys.segment });
  });
}

test.each(languages)(
  "the list has exact sizes, and a used audience cannot be deleted (%s)",
  async (language) => {
    const [t, words] = [useT.in(language), useCommon.in(language)];
    const [used, reader] = [unique("used"), unique("reader")];
    await save({ segment: used, expr: "city = '上海'", display: { zh: HOSTILE, en: HOSTILE } });
    await save({ segment: reader, expr: `NOT segment('${used}')` });
    const tab = await open({ language, user: "marketer", path: paths.audiences() });
    const { page } = tab;
    const row = page.getByRole("row").filter({ hasText: HOSTILE });
    await expect.poll(() => countsIn(row)).toEqual([await count("city = '上海'")]);
    expect(await tab.axe()).toEqual([]);
    await expectExact(tab, row.locator("[data-count]"));

    async function askToDelete(name: string) {
      await page.getByRole("button", { name: t("actions", { name }) }).click();
      await page.getByRole("menuitem", { name: words("delete") }).click();
      return page.getByRole("dialog").getByRole("button", { name: words("delete") });
    }
    expect(await (await askToDelete(HOSTILE)).isDisabled()).toBe(true);
    await page.getByRole("dialog").getByRole("link", { name: reader }).waitFor();
    await page.getByRole("button", { name: words("cancel") }).click();
    await page.getByLabel(t("search")).fill(reader);
    await (await askToDelete(reader)).click();
    await page.getByText(t("noMatch.search", { search: reader })).waitFor();
    expect(await documentOf(reader)).toBeUndefined();
  },
);

test("a draft is saved as a frozen list", async () => {
  const name = unique("frozen");
  const { page } = await open({
    language: "en",
    user: "marketer",
    path: paths.audienceBuilder({ expr: "recency <= 30" }),
  });
  const { t } = builderOf(page, "en");
  await page.getByRole("button", { name: t("save") }).click();
  const input = page
    .getByRole("dialog")
    .getByRole("textbox", { name: t("save.name"), exact: true });
  await input.fill("reachable");
  await page.getByText(t("save.taken", { id: "reachable" })).waitFor();
  await input.fill(name);
  await page.getByRole("radio", { name: t("save.frozen") }).check();
  await page.getByRole("button", { name: common("save"), exact: true }).click();
  await page.waitForURL((url) => url.pathname === paths.list(name));
  onTestFinished(async () => void (await api(ListService).deleteList({ name })));
  expect(await count(`list('${name}')`)).toBe(await count("recency <= 30"));
});

test("untouched text is saved as written, and a change shows its plan and any conflict", async () => {
  const segment = unique("edited");
  const expr = "RECENCY<=30 -- recent";
  await save({ segment, expr, display: { zh: "近期" }, owner: "growth" });
  const tab = await open({ language: "en", user: "marketer", path: paths.editAudience(segment) });
  const { page } = tab;
  const { t, cards } = builderOf(page, "en");
  const dialog = page.getByRole("dialog");
  const keys = async () => JSON.parse((await documentOf(segment))?.json ?? "");
  async function confirm(name: string) {
    await dialog.getByRole("button", { name, exact: true }).click();
    await page.waitForURL((url) => url.pathname === paths.audience(segment));
  }

  await page.getByRole("button", { name: t("save.changes") }).click();
  await dialog.getByRole("textbox", { name: common("description") }).fill("Visited lately");
  await confirm(common("save"));
  expect(await keys()).toEqual({
    segment,
    expr,
    display: { zh: "近期" },
    owner: "growth",
    description: "Visited lately",
  });

  await tab.visit(paths.editAudience(segment));
  await cards.getByRole("textbox").fill("60");
  await save({ segment, expr: "recency <= 10", owner: "sales" });
  await page.getByRole("button", { name: t("save.changes") }).click();
  await dialog.getByText(t("conflict.title")).waitFor();
  await dialog.getByText("Recency ≤ 10").waitFor();
  await dialog.getByText(`+${await count("recency > 10 AND recency <= 60")}`).waitFor();
  expect(await tab.axe()).toEqual([]);
  await confirm(t("conflict.overwrite"));
  expect(await keys()).toEqual({ segment, expr: "recency <= 60", owner: "sales" });
});
