// Dashboards: pinning, arranging, filtering, sharing, and what happens on the second day.
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { useT as useAnalysisT } from "../src/features/analysis/texts";
import { useT } from "../src/features/dashboards/texts";
import { keyOf, type Subject, type Tile } from "../src/features/dashboards/tiles";
import { useCommon } from "../src/i18n";
import { api, cli, count, languages, open, scope, type Tab, unique } from "./harness";
import { countsIn, expectExact } from "./harness/people";

const TABLE = "miniapp_events";
const STEPS = `${TABLE}, event = 'view', event = 'search'`;
const VIEWS = `EXISTS (SELECT 1 FROM ${TABLE} WHERE event = 'view')`;

const tileOf = ({ page }: Tab, subject: Subject) => page.locator(`[data-tile="${keyOf(subject)}"]`);

async function stored(view: string) {
  const { documents } = await api(DocumentService).getDocuments({ kind: "view", names: [view] });
  return { revision: documents[0]?.revision, keys: JSON.parse(documents[0]?.json ?? "") };
}

async function save(keys: object, revision = 0n): Promise<void> {
  await api(CatalogService).apply({ edits: [{ json: JSON.stringify(keys), revision }] });
}

function deleteAfterTest(name: string): void {
  const remove = () => api(DocumentService).deleteDocument({ kind: "view", name });
  onTestFinished(async () => void (await remove().catch(() => undefined)));
}

async function createView(keys: object): Promise<string> {
  const view = unique("view");
  await save({ view, ...keys });
  deleteAfterTest(view);
  return view;
}

test.each(languages)("tiles follow the link's filters, or say so (%s)", async (language) => {
  const t = useT.in(language);
  const funnel = { view: await createView({ funnel: `funnel_step(INTERVAL '7 days', ${STEPS})` }) };
  const others = [
    { events: { rows: VIEWS, measure: "people" } },
    { retention: { first: VIEWS, period: "month", periods: 4 } },
    { paths: { path: `path_step(2, ${TABLE}, event = 'view')` } },
  ];
  const views = await Promise.all(others.map(async (keys) => ({ view: await createView(keys) })));
  const [size, trend, report] = [
    { segment: "care_first" },
    { tag_trend: "lifecycle" },
    { campaign: "wake_up" },
  ];
  const name = await createView({ tiles: [size, funnel, ...views, trend, report] });
  const tab = await open({ language, user: "marketer", path: paths.dashboard(name) });
  const { page } = tab;
  const own = "segment('care_first')";
  await expect.poll(() => countsIn(tileOf(tab, size))).toEqual([await count(own)]);

  await page.getByRole("combobox", { name: t("filter.period") }).click();
  await page.getByRole("option", { name: t("period.days", { days: 90 }) }).click();
  await tab.visit(withFragment(page.url(), { audience: "segment:reachable" }));
  const where = "where => ts >= today() - INTERVAL '89 days' AND ts < today() + INTERVAL '1 day'";
  const reached = `funnel_step(INTERVAL '7 days', ${STEPS}, ${where})`;
  const filtered = (expr: string) => count(`${expr} AND segment('reachable')`);
  const steps = [await filtered(`${reached} >= 1`), await filtered(`${reached} >= 2`)];
  expect(await countsIn(tileOf(tab, funnel))).toEqual(steps);
  expect(await countsIn(tileOf(tab, size))).toEqual([await filtered(own)]);
  await expectExact(tab, tileOf(tab, funnel).locator("[data-count]").first());
  await tileOf(tab, size).getByText(t("ignores.period")).waitFor();
  await tileOf(tab, trend).getByText(t("ignores.audience")).waitFor();
  await tileOf(tab, report).getByText(t("ignores.both")).waitFor();
  expect(await tab.axe()).toEqual([]);
  expect(await page.getByRole("alert").allInnerTexts()).toEqual([]);

  // The same link, for a colleague with a row scope, to whom another user's campaign is hidden.
  const scoped = await open({ language, user: "scoped", path: page.url() });
  await scoped.page.getByText(t("hidden", { count: 1 })).waitFor();
  const inScope = [await filtered(`${own} AND ${scope}`)];
  await expect.poll(() => countsIn(tileOf(scoped, size))).toEqual(inScope);
  expect(await scoped.page.content()).not.toContain("wake_up");
  await scoped.visit(withFragment(page.url(), { audience: "segment:gone" }));
  await scoped.page.getByText(t("invalid.audience")).waitFor();
  expect(await countsIn(scoped.page.locator("main"))).toEqual([]);
});

test("a user pins and arranges tiles while another edits the dashboard", async () => {
  const [t, shared, common] = [useT.in("en"), useAnalysisT.in("en"), useCommon.in("en")];
  const path = `path_step(2, ${TABLE}, event = 'view', where => os IS NOT NULL)`;
  const view = await createView({ paths: { path } });
  const name = unique("board");
  deleteAfterTest(name);
  const start = withFragment(paths.paths(), { view });
  const tab = await open({ language: "en", user: "marketer", path: start });
  const { page } = tab;
  const button = (label: string) => page.getByRole("button", { name: label, exact: true });
  const dialog = page.getByRole("dialog");

  // Saving from the form keeps the condition that the form cannot add.
  await page.getByText("Last time").click();
  await button(shared("save")).click();
  await dialog.getByRole("button", { name: common("save"), exact: true }).click();
  await dialog.waitFor({ state: "detached" });
  expect((await stored(view)).keys.paths.path).toMatch(/(?=.*'last')(?=.*os IS NOT NULL)/);
  await button(t("pin")).click();
  await page.getByRole("menuitem", { name: t("new") }).click();
  await dialog.getByLabel(common("name")).fill(name);
  await page.keyboard.press("Enter");
  await page.getByRole("link", { name }).click();

  await button(common("edit")).click();
  await button(t("add")).click();
  await dialog.getByText(t("add.audiences")).click();
  await dialog.getByRole("checkbox", { name: "Reachable", exact: true }).check();
  expect(await tab.axe()).toEqual([]);
  await button(t("add.done")).click();
  await dialog.waitFor({ state: "detached" });
  await button(t("move", { name: "Reachable" })).press("ArrowLeft");
  await button(t("resize", { name: "Reachable" })).press("ArrowRight");
  await page.keyboard.press("ArrowDown");
  const corner = await button(t("resize", { name: view })).boundingBox();
  await button(t("resize", { name: view })).hover();
  await page.mouse.down();
  await page.mouse.move((corner?.x ?? 0) + 200, corner?.y ?? 0, { steps: 4 });
  await page.mouse.up();
  expect(await tab.axe()).toEqual([]);

  const { keys, revision } = await stored(name);
  await save({ ...keys, tiles: [...keys.tiles, { segment: "care_first" }] }, revision);
  await button(common("save")).click();
  await page.getByText(t("saved.combined")).waitFor();
  const expected: Tile[] = [
    { segment: "reachable", width: 4, height: 2 },
    { view, width: 8, height: 2 },
    { segment: "care_first", width: 3, height: 1 },
  ];
  expect((await stored(name)).keys.tiles).toEqual(expected);

  await button(common("edit")).click();
  await button(t("move", { name: "Reachable" })).hover();
  await page.mouse.down();
  const target = await tileOf(tab, { view }).boundingBox();
  await page.mouse.move((target?.x ?? 0) + 100, (target?.y ?? 0) + 100, { steps: 8 });
  await page.mouse.up();
  const first = page.locator("[data-tile]").first();
  await expect.poll(() => first.getAttribute("data-tile")).toBe(keyOf({ view }));
  await page.reload();
  await button(common("cancel")).click();

  await button(common("more")).click();
  const download = page.waitForEvent("download");
  await page.getByRole("menuitem", { name: t("export") }).click();
  const file = await (await (await download).createReadStream()).toArray();
  const { yaml } = await cli<{ yaml: string }>("get", "dashboard", name);
  expect(Buffer.concat(file).toString()).toBe(yaml);

  const pinned = await stored(view);
  await save({ ...pinned.keys, display: { en: "Renamed" } }, pinned.revision);
  await page.reload();
  await page.getByRole("heading", { name: "Renamed" }).waitFor();
  await api(DocumentService).deleteDocument({ kind: "view", name: view });
  await page.reload();
  await tileOf(tab, { view }).getByText(t("deleted.view")).waitFor();
});
