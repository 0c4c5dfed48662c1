// From the quality list to a tag's findings, and along its lineage to the people affected.
import { expect, test } from "vitest";
import { TagHealthService } from "../src/api/gen/tagma/tag/v1/tag_health_service_pb";
import { paths } from "../src/app/paths";
import { useT as useLineageT } from "../src/features/lineage/texts";
import { useT } from "../src/features/tag-health/texts";
import { api, count, languages, open } from "./harness";
import { countsIn } from "./harness/people";

test.each(languages)("a tag's score leads to its lineage and impact (%s)", async (language) => {
  const [t, lineage] = [useT.in(language), useLineageT.in(language)];
  const tab = await open({ language, user: "marketer", path: paths.tags() });
  const { page } = tab;
  const link = `a[href="${paths.tag("lifecycle")}"]`;
  const row = page.locator(`tbody tr:has(${link})`);
  const { tags } = await api(TagHealthService).listHealth({ names: ["lifecycle"] });

  await page.getByRole("link", { name: t("title") }).click();
  await page.getByRole("tab", { name: t("tab.unused") }).click();
  await page.getByRole("searchbox", { name: t("search") }).fill("lifecycle");
  await page.getByText(t("none")).waitFor();
  await page.getByRole("tab", { name: t("tab.all") }).click();
  await expect.poll(() => row.locator("td").nth(1).innerText()).toContain(`${tags[0]?.score} `);
  await tab.settled();
  expect(await tab.axe()).toEqual([]);

  await page.locator(link).click();
  await page.getByText(t("lastQueried")).waitFor();
  await page.getByRole("link", { name: lineage("title") }).click();
  await expect.poll(() => countsIn(row)).toEqual([await count("lifecycle IS NOT NULL")]);
  await tab.settled();
  expect(await tab.axe()).toEqual([]);

  const audience = { hasText: lineage("kind.segment") };
  await page.locator('main a[aria-current="false"]', audience).first().click();
  await page.locator('main a[aria-current="true"]', audience).waitFor();
  const download = page.waitForEvent("download");
  await page.getByRole("button", { name: lineage("export") }).click();
  expect((await download).suggestedFilename()).toBe("openlineage.ndjson");
});
