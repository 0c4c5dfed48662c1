// Transitions, trends and paths: their numbers equal the CLI's, and open exactly those people.
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { TagService } from "../src/api/gen/tagma/tag/v1/tag_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { emptyRows } from "../src/conditions/model/rows";
import { useT as useConditionsT } from "../src/conditions/texts";
import { useT as useLifecycleT } from "../src/features/lifecycle/texts";
import { initial } from "../src/features/paths/form";
import { useT as usePathsT } from "../src/features/paths/texts";
import { useT as useTrendT } from "../src/features/trend/texts";
import { api, cli, HOSTILE, languages, open, unique } from "./harness";
import { countsIn, expectExact } from "./harness/people";

type Counts = { count: number }[];

/** Publishes two versions of a tag, between which people move. */
async function changedTag(): Promise<string> {
  const tag = unique("stage");
  for (const days of [90, 30]) {
    const rules = [
      { when: `recency < ${days}`, value: "active" },
      { when: `recency < ${4 * days}`, value: HOSTILE },
    ];
    const text = JSON.stringify({ tag, kind: "category", rules });
    await api(CatalogService).apply({ files: [{ name: "stage.yaml", text }] });
    await cli("tag", "run", tag);
  }
  onTestFinished(async () => void (await api(TagService).delete({ name: tag })));
  return tag;
}

test.each(languages)("cells of a transition open their people (%s)", async (language) => {
  const [t, tag] = [useLifecycleT.in(language), await changedTag()];
  // Each language gets a day without figures.
  const { points } = await cli<{ points: { day: string }[] }>("trend", "people", "--days", "400");
  const earlier = (day = "") => new Date(Date.parse(day) - 86_400_000).toISOString().slice(0, 10);
  let day = earlier(points.at(-1)?.day);
  while (points.some((point) => point.day === day)) day = earlier(day);
  await cli("trend", "record", "--as-of", day);
  const tab = await open({ language, user: "marketer", path: paths.lifecycle(tag) });
  const { cells } = await cli<{ cells: Counts }>("transitions", tag);
  const matrix = tab.page.getByRole("table", { name: t("matrix") });
  await expect
    .poll(() => countsIn(matrix.locator("tbody td:nth-child(n + 3)")))
    .toEqual(cells.map(({ count }) => count));
  await tab.page.getByRole("img", { name: useTrendT.in(language)("title") }).waitFor();
  expect(await tab.axe()).toEqual([]);
  await tab.page.getByLabel(t("changedOnly")).check();
  const flow = tab.page.getByRole("region", { name: t("flow") });
  const numbers = matrix.getByRole("button");
  await expectExact(tab, numbers.nth(2), numbers.last(), flow.getByRole("button").first());
});

test("a tag card reads the previous value", async () => {
  const [t, tag] = [useConditionsT.in("en"), await changedTag()];
  const path = paths.audienceBuilder({ expr: `at_version(${tag}, 2) = 'active'` });
  const { page } = await open({ language: "en", user: "marketer", path });
  await page.getByRole("button", { name: `${t("version.label")}: version 2` }).click();
  await page.getByRole("menuitem", { name: t("version.previous") }).click();
  const { count } = await cli<{ count: number }>("count", "recency < 90");
  await expect.poll(() => countsIn(page.getByRole("main"))).toContain(count);
});

test.each(languages)("branches of paths open their people (%s)", async (language) => {
  const t = usePathsT.in(language);
  const form = JSON.stringify({
    ...initial,
    start: emptyRows("miniapp_events", "view"),
    period: { kind: "all" },
  });
  const tab = await open({
    language,
    user: "marketer",
    path: withFragment(paths.paths(), { form }),
  });
  const flags = ["--table", "miniapp_events", "--merge-repeats", "--steps", "1"];
  const { branches } = await cli<{ branches: Counts }>("paths", "event = 'view'", ...flags);
  const tree = tab.page.getByRole("region", { name: t("after") });
  await expect
    .poll(async () => (await countsIn(tree)).slice(0, branches.length))
    .toEqual(branches.map(({ count }) => count));
  expect(await tab.axe()).toEqual([]);
  const before = await countsIn(tree);
  await tree.locator("[aria-expanded=false]").first().click();
  await expect.poll(() => countsIn(tree)).not.toEqual(before);
  await expectExact(tab, tree.locator("[data-count]").first(), tree.locator("[data-count]").last());
  await tab.page.getByText(t("before")).click();
  await tab.page.getByRole("region", { name: t("before") }).waitFor();
  await expectExact(
    tab,
    tab.page
      .getByRole("table", { name: t("common") })
      .locator("[data-count]")
      .first(),
  );
});
