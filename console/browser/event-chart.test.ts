// The event analysis page: its default, splits, people and saved views.
import { expect, onTestFinished, test } from "vitest";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { emptyGroup } from "../src/conditions/model/fromTree";
import { emptyRows } from "../src/conditions/model/rows";
import { useT as useAnalysisT } from "../src/features/analysis/texts";
import type { EventForm } from "../src/features/event-chart/form";
import type { Settings } from "../src/features/event-chart/query";
import { useT } from "../src/features/event-chart/texts";
import { useCommon } from "../src/i18n";
import { api, cli, languages, open, type Tab, unique } from "./harness";
import { countsIn, digits, expectExact } from "./harness/people";

interface Series {
  current: { total: { value: string }; points: { value: string }[] };
}

const expected = (...flags: string[]) =>
  cli<{ all: Series; groups: Series[] }>("events", "--table=visits", ...flags);

const total = async ({ page }: Tab) =>
  (await page.getByTestId("event-total").first().textContent())?.replaceAll(",", "");

function pathOf(settings: Settings): string {
  const form: EventForm = { rows: emptyRows("visits"), settings, audience: emptyGroup() };
  return withFragment(paths.events(), { form: JSON.stringify(form) });
}

test.each(languages)("it opens on sales, and splits people exactly (%s)", async (language) => {
  const t = useT.in(language);
  const tab = await open({ language, user: "marketer", path: paths.events() });
  const { page } = tab;
  const ofPurchase = (metric: string, ...flags: string[]) =>
    cli<{ all: Series; groups: Series[] }>("events", `--metric=purchase.${metric}`, ...flags);
  for (const metric of ["sales", "orders"]) {
    const shown = await page.locator(`[data-metric="purchase.${metric}"]`).textContent();
    expect(shown?.replaceAll(",", "")).toBe((await ofPurchase(metric)).all.current.total.value);
  }
  expect(await tab.axe()).toEqual([]);

  await page.getByText(t("unit.month"), { exact: true }).click();
  await page.getByRole("button", { name: t("metrics.custom") }).click();
  await page
    .getByRole("radiogroup", { name: t("measure") })
    .getByText(t("measure.people"))
    .click();
  await page.getByPlaceholder(t("split.none")).click();
  await page.getByRole("option", { name: /^(项目|Treatment)$/ }).click();
  const { all, groups } = await ofPurchase("buyers", "--by=month", "--split=project", "--groups=5");
  const rows = page.locator("tbody tr");
  const shown = async () =>
    await Promise.all((await rows.all()).map(async (row) => (await countsIn(row))[0]));
  await expect.poll(shown).toEqual([...groups, all].map((one) => Number(one.current.total.value)));
  const other = rows.filter({ hasText: t("series.other") }).getByRole("button");
  await expectExact(tab, rows.first().getByRole("button").first(), other.first(), other.last());
  expect(await tab.axe()).toEqual([]);
});

test("a bar opens its people", async () => {
  const path = pathOf({ measure: "people", period: "month", periods: 3 });
  const { page } = await open({ user: "marketer", path });
  const { all } = await expected("--people", "--by=month", "--periods=3");
  await page.getByRole("img", { name: "人数" }).locator('path[fill^="#"]').first().click();
  const size = page.getByRole("dialog").getByTestId("audience-size");
  expect(digits(await size.textContent())).toBe(Number(all.current.points[0]?.value));
});

test("an empty range offers the latest data, which can be saved as a view", async () => {
  const [t, shared, common] = [useT.in("en"), useAnalysisT.in("en"), useCommon.in("en")];
  const path = pathOf({ measure: "count", from: "2001-01-01", to: "2001-03-31" });
  const tab = await open({ language: "en", user: "marketer", path });
  const { page } = tab;
  await page.getByRole("button", { name: t("empty.latest", { day: "" }) }).click();
  const found = await total(tab);
  const day = (key: "from" | "to") => page.getByLabel(t(key)).inputValue();
  const { all } = await expected(`--from=${await day("from")}`, `--to=${await day("to")}`);
  expect(found).toBe(all.current.total.value);

  const name = unique("events");
  await page.getByRole("button", { name: shared("save") }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel(common("name")).fill(name);
  await dialog.getByRole("button", { name: common("save"), exact: true }).click();
  await dialog.waitFor({ state: "detached" });
  onTestFinished(
    async () => void (await api(DocumentService).deleteDocument({ kind: "view", name })),
  );
  expect(page.url()).not.toContain("form=");
  await page.reload();
  expect(await total(tab)).toBe(found);
});
