// The retention page: its heat table and saved views.
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { useT as useAnalysisT } from "../src/features/event-analysis/texts";
import { useT } from "../src/features/retention/texts";
import { useCommon } from "../src/i18n";
import { api, cli, languages, open, type Tab, unique } from "./harness";
import { countsIn, expectExact } from "./harness/people";

interface Answer {
  cohorts: { count: number; returned: number[] }[];
}

/** The numbers of each row from period `from` on. A cohort of nobody has no cells. */
const rowsOf = (cohorts: Answer["cohorts"], from = 0) =>
  cohorts.map(({ count, returned }) => (count ? [count, ...returned.slice(from)] : [0]));

async function shown({ page }: Tab): Promise<number[][]> {
  return await Promise.all((await page.locator("tbody tr").all()).map(countsIn));
}

test.each(languages)(
  "cells equal the CLI's, open their people, and are saved as a view (%s)",
  async (language) => {
    const [t, shared, common] = [
      useT.in(language),
      useAnalysisT.in(language),
      useCommon.in(language),
    ];
    const name = unique("retention");
    const audience = "gender = 'female' OR segment('reachable')";
    // The second condition fits no form, and must survive the edit below.
    const [first, again] = [
      "event = 'view'",
      "event = 'search' OR project <> keyword OR event = 'view'",
    ];
    const did = (condition: string) => `EXISTS (SELECT 1 FROM miniapp_events WHERE ${condition})`;
    const retention = { first: did(first), again: did(again), period: "month", periods: 4 };
    await api(CatalogService).apply({
      edits: [{ json: JSON.stringify({ view: name, retention, audience }) }],
    });
    onTestFinished(async () => void (await api(DocumentService).deleteView({ name })));
    const expected = async (...flags: string[]) =>
      (
        await cli<Answer>(
          "retention",
          "--table",
          "miniapp_events",
          "--first",
          first,
          "--in",
          audience,
          ...flags,
        )
      ).cohorts;

    const tab = await open({
      language,
      user: "marketer",
      path: withFragment(paths.retention(), { view: name }),
    });
    const { page } = tab;
    const monthly = await expected("--again", again, "--by", "month", "--periods", "4");
    await expect.poll(() => shown(tab)).toEqual(rowsOf(monthly));
    const rows = page.locator("tbody tr");
    const hatched = await rows.evaluateAll((all) =>
      all.map((row) =>
        [...row.querySelectorAll("td")].findIndex((cell) => cell.hasAttribute("data-hatched")),
      ),
    );
    expect(hatched).toEqual([4, 3, 2, 1]);
    await expectExact(tab, ...(await rows.first().getByRole("button").all()));
    expect(await tab.axe()).toEqual([]);

    const periods = page.getByRole("textbox", { name: t("periods.number") });
    await periods.fill("32");
    await page
      .getByText(t("periods.invalid", { min: 2, max: 31 }))
      .first()
      .waitFor();
    expect(await page.getByRole("button", { name: shared("save") }).isDisabled()).toBe(true);
    await periods.fill("6");
    await page.getByText(t("unit.week"), { exact: true }).click();
    await page.getByRole("button", { name: shared("save") }).click();
    await page
      .getByRole("dialog")
      .getByRole("button", { name: common("save"), exact: true })
      .click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await page.reload();
    const weekly = ["--by", "week", "--periods", "6"];
    const saved = await expected("--again", again, ...weekly);
    await expect.poll(() => shown(tab)).toEqual(rowsOf(saved));
    expect(page.url()).not.toContain("form=");

    // With one event for both, the cohort's own period would always be 100%.
    await page.getByLabel(t("again.same")).check();
    const same = await expected(...weekly);
    await expect.poll(() => shown(tab)).toEqual(rowsOf(same, 1));
  },
);

test("the most common event starts an analysis", async () => {
  const t = useT.in("zh");
  const tab = await open({ user: "marketer", path: paths.retention() });
  expect(await tab.axe()).toEqual([]);
  await tab.page
    .getByRole("region", { name: useAnalysisT.in("zh")("result") })
    .getByRole("button")
    .first()
    .click();
  await tab.page.getByRole("table", { name: t("table") }).waitFor();
  expect((await shown(tab)).filter(([people]) => people)).not.toHaveLength(0);
});
