// The retention page: its heat table and saved views.
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { inSegment } from "../src/api/people";
import { paths, withFragment } from "../src/app/paths";
import { fromExpression } from "../src/conditions/model/fromTree";
import { emptyRows } from "../src/conditions/model/rows";
import { useT as useAnalysisT } from "../src/features/analysis/texts";
import type { RetentionForm } from "../src/features/retention/form";
import { useT } from "../src/features/retention/texts";
import { useCommon } from "../src/i18n";
import { api, cli, languages, open, type Tab, unique } from "./harness";
import { countsIn, expectExact } from "./harness/people";

const TABLE = "miniapp_events";
const AUDIENCE = "segment('reachable')";

interface Answer {
  cohorts: { count: number; returned: number[] }[];
}

/** The numbers of each row from period `from` on. A cohort of nobody has no cells. */
const rowsOf = (cohorts: Answer["cohorts"], from = 0) =>
  cohorts.map(({ count, returned }) => (count ? [count, ...returned.slice(from)] : [0]));

async function shown({ page }: Tab): Promise<number[][]> {
  return await Promise.all((await page.locator("tbody tr").all()).map(countsIn));
}

async function expected(...flags: string[]) {
  const options = ["--table", TABLE, "--first", "event = 'view'", "--in", AUDIENCE, ...flags];
  return (await cli<Answer>("retention", ...options)).cohorts;
}

test.each(languages)("cells equal the CLI's, and open their people (%s)", async (language) => {
  const [t, shared] = [useT.in(language), useAnalysisT.in(language)];
  const form: RetentionForm = {
    first: emptyRows(TABLE, "view"),
    again: emptyRows(TABLE, "search"),
    unit: "month",
    periods: "12",
    audience: fromExpression(inSegment("reachable")),
  };
  const path = withFragment(paths.retention(), { form: JSON.stringify(form) });
  const tab = await open({ language, user: "marketer", path });
  const { page } = tab;
  const monthly = ["--by", "month", "--periods", "12"];
  const cohorts = await expected("--again", "event = 'search'", ...monthly);
  await expect.poll(() => shown(tab)).toEqual(rowsOf(cohorts));
  const rows = page.locator("tbody tr");
  const hatched = await rows.evaluateAll((all) =>
    all.map((row) =>
      [...row.querySelectorAll("td")].findIndex((cell) => cell.hasAttribute("data-hatched")),
    ),
  );
  expect(hatched).toEqual(cohorts.map(({ count, returned }) => (count ? returned.length : -1)));
  const numbers = rows.getByRole("button");
  await expectExact(tab, numbers.nth(0), numbers.nth(1), numbers.nth(2), numbers.last());
  expect(await tab.axe()).toEqual([]);

  // With one event for both, the cohort's own period would always be 100%.
  await page.getByLabel(t("again.same")).check();
  await expect.poll(() => shown(tab)).toEqual(rowsOf(await expected(...monthly), 1));

  await page.getByRole("textbox", { name: t("periods.number") }).fill("32");
  await page
    .getByText(t("periods.invalid", { min: 2, max: 31 }))
    .first()
    .waitFor();
  expect(await page.getByRole("button", { name: shared("save") }).isDisabled()).toBe(true);
});

test("an edited view keeps a condition that fits no form", async () => {
  const [t, shared, common] = [useT.in("en"), useAnalysisT.in("en"), useCommon.in("en")];
  const name = unique("retention");
  const again = "event = 'search' OR project <> keyword";
  const did = (condition: string) => `EXISTS (SELECT 1 FROM ${TABLE} WHERE ${condition})`;
  const retention = {
    first: did("event = 'view'"),
    again: did(again),
    period: "month",
    periods: 4,
  };
  const json = JSON.stringify({ view: name, retention, audience: AUDIENCE });
  await api(CatalogService).apply({ edits: [{ json }] });
  onTestFinished(
    async () => void (await api(DocumentService).deleteDocument({ kind: "view", name })),
  );

  const tab = await open({
    language: "en",
    user: "marketer",
    path: withFragment(paths.retention(), { view: name }),
  });
  const { page } = tab;
  await page.getByText(did(again)).waitFor();
  await page.getByText(t("unit.week"), { exact: true }).click();
  await page.getByRole("button", { name: shared("save") }).click();
  await page
    .getByRole("dialog")
    .getByRole("button", { name: common("save"), exact: true })
    .click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  expect(page.url()).not.toContain("form=");
  await page.reload();
  const weekly = await expected("--again", again, "--by", "week", "--periods", "4");
  await expect.poll(() => shown(tab)).toEqual(rowsOf(weekly));
});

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
