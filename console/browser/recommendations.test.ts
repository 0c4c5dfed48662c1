// From an empty cluster through a project template to affinity and a recommendation tag.
import { expect, onTestFinished, test } from "vitest";
import { paths } from "../src/app/paths";
import { useT as useConditionsT } from "../src/conditions/texts";
import { useT as useOverviewT } from "../src/features/overview/texts";
import { useT as useTemplatesT } from "../src/features/project-templates/texts";
import { useT as useRecommendT } from "../src/features/recommend-tag/texts";
import { useT as useBuilderT } from "../src/features/tag-builder/texts";
import { cliOf, languages, open, startServer, type Tab } from "./harness";
import { countsIn, openedBy } from "./harness/people";

type Language = (typeof languages)[number];

const PRODUCT = { zh: "商品", en: "Product" };

/** Both forms open on the template's purchase. */
async function chooseOrderedProducts({ page }: Tab, language: Language) {
  await page
    .getByRole("button", { name: `${useConditionsT.in(language)("field.column")}:` })
    .click();
  await page.getByRole("dialog").getByRole("combobox").fill(PRODUCT[language]);
  await page.getByRole("option").first().click();
  await page.getByRole("dialog").waitFor({ state: "hidden" });
}

test.each(languages)("a template leads to affinity and recommendations (%s)", async (language) => {
  const [t, builder] = [useTemplatesT.in(language), useBuilderT.in(language)];
  const server = await startServer({ flags: ["--shards", "2"] });
  onTestFinished(server.stop);
  const tab = await open({ language, server });
  const { page } = tab;
  await page.getByRole("link", { name: useOverviewT.in(language)("start.template") }).click();
  await page.getByRole("radio", { name: t("beauty") }).click();
  await page.getByRole("button", { name: t("install"), exact: true }).click();
  await page.getByText(t("done")).waitFor({ timeout: 60_000 });
  expect(await tab.axe()).toEqual([]);
  expect(await cliOf(server, "campaign", "show", "recommend_products")).toMatchObject({
    state: "draft",
  });
  await page.reload();
  // The layers reuse what is installed, and a second installation is not offered.
  const kept = page.locator("section", { hasText: t("kept.note") });
  await kept.getByText(t("kind.business_event"), { exact: true }).waitFor();
  await page.getByText(t("mode.own"), { exact: true }).click();
  await page.getByText(t("install.note")).waitFor();
  await tab.settled();
  expect(await page.getByRole("button", { name: t("install"), exact: true }).count()).toBe(0);

  await page.goto(server.url + paths.affinity());
  await chooseOrderedProducts(tab, language);
  const best = page.locator("tbody tr:has([data-count])").first();
  // The rules by category stay on the screen until those by product arrive.
  await tab.settled();
  const {
    rules: [rule],
  } = await cliOf<{ rules: { people: number; prospects: number }[] }>(
    server,
    "affinity",
    "--table=orders",
    "--column=product",
  );
  expect(await countsIn(best)).toEqual([rule?.people, rule?.prospects]);
  expect(await tab.axe()).toEqual([]);
  expect(await openedBy(tab, best.locator("[data-count]").last())).toBe(rule?.prospects);

  await page.goto(server.url + paths.tagBuilder());
  await page.getByRole("radio", { name: builder("method.recommend") }).click();
  await chooseOrderedProducts(tab, language);
  await page.getByLabel(useRecommendT.in(language)("withReasons")).check();
  await page.getByLabel(builder("name"), { exact: true }).fill("pitch");
  await page.locator("main aside [data-count='1000']").first().waitFor();
  await tab.settled();
  expect(await tab.axe()).toEqual([]);
  await page.getByRole("button", { name: builder("publish"), exact: true }).click();
  await page.waitForURL(`**${paths.tag("pitch")}*`);
  await page.getByText(useRecommendT.in(language)("example.purchase"), { exact: true }).waitFor();
  await expect
    .poll(() => cliOf(server, "count", "pitch IS NOT NULL"))
    .toMatchObject({ count: 1000 });
});
