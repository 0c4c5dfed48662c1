// The demo has something to show on the screens that need history or earlier work.
import { expect, test } from "vitest";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { SegmentService } from "../src/api/gen/tagma/segment/v1/segment_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { fromExpression } from "../src/conditions/model/fromTree";
import { useT as useChangesT } from "../src/features/changes/texts";
import { useT as useTrendT } from "../src/features/trend/texts";
import { api, count, languages, open } from "./harness";
import { builderOf } from "./harness/builder";

test.each(languages)("the demo has history and a change to approve (%s)", async (language) => {
  const [trend, changes] = [useTrendT.in(language), useChangesT.in(language)];
  const path = withFragment(paths.audience("reachable"), { tab: "trend" });
  const tab = await open({ language, path });
  const { page } = tab;
  await page.getByRole("img", { name: trend("title") }).waitFor();
  await page.getByText(trend("backfilled.note")).waitFor();
  expect(await tab.axe()).toEqual([]);

  await tab.visit(paths.changes());
  await page
    .getByRole("link", {
      name: language === "zh" ? "沉睡门槛改为 150 天" : "Dormant after 150 days",
    })
    .click();
  await page.getByRole("button", { name: changes("action.approve"), exact: true }).waitFor();
});

test("the demo's audiences open as cards that a visitor can edit", async () => {
  const { documents } = await api(DocumentService).getDocuments({ kind: "segment" });
  const own = documents.filter(
    ({ json }) => JSON.parse(json).owner && JSON.parse(json).display?.en,
  );
  expect(own.length).toBeGreaterThanOrEqual(14);
  for (const { name, json, origin } of own) {
    const { outcome } = await api(SegmentService).parse({ expr: JSON.parse(json).expr });
    if (outcome.case !== "tree") throw new Error(`${name} does not parse`);
    expect(origin, name).toBe("console");
    expect(JSON.stringify(fromExpression(outcome.value)), name).not.toContain('"formula"');
  }
  const { page } = await open({ language: "en", path: paths.editAudience("second_visit") });
  const { t, total } = builderOf(page, "en");
  await expect.poll(total).toBe(await count("segment('second_visit')"));
  await page.getByRole("button", { name: t("save.changes") }).waitFor();
});
