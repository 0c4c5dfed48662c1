// The funnel page: its numbers, reordering steps, breakdowns and saved views.
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { allOf, inSegment, not } from "../src/api/people";
import { paths, withFragment } from "../src/app/paths";
import { fromExpression } from "../src/conditions/model/fromTree";
import { emptyRows } from "../src/conditions/model/rows";
import { useT as useConditionsT } from "../src/conditions/texts";
import { useT as useAnalysisT } from "../src/features/analysis/texts";
import { type FunnelForm, funnel, newStep } from "../src/features/funnel/form";
import { useT } from "../src/features/funnel/texts";
import { useCommon } from "../src/i18n";
import { api, cli, count, HOSTILE, languages, open, type Tab, unique } from "./harness";
import { countsIn, expectExact, hostileTag } from "./harness/people";

const TABLE = "miniapp_events";

/** The people of each step, as the CLI counts them with the page's defaults. */
async function expected(events: string[], ...flags: string[]): Promise<number[]> {
  const steps = events.map((event) => `event = '${event}'`);
  const options = ["--table", TABLE, "--window", "7d", "--mode", "once", ...flags];
  const answer = await cli<{ steps: { count: number }[] }>("funnel", ...steps, ...options);
  return answer.steps.map((step) => step.count);
}

const shown = ({ page }: Tab) => countsIn(page.locator("dd:first-of-type"));

/** The URL of an unsaved funnel over all time. */
function draft(events: string[], changes: Partial<FunnelForm> = {}): string {
  const steps = events.map((event) => newStep(emptyRows(TABLE, event)));
  const form = { ...funnel.initial, steps, period: { kind: "all" }, ...changes };
  return withFragment(paths.funnel(), { form: JSON.stringify(form) });
}

async function saveView(keys: Record<string, unknown>, revision = 0n) {
  await api(CatalogService).apply({ edits: [{ json: JSON.stringify(keys), revision }] });
}

/** Saves a view until the test ends, and returns it with its URL. */
async function view(events: string[], keys: Record<string, unknown> = {}) {
  const name = unique("funnel");
  const steps = events.map((event) => `event = '${event}'`).join(", ");
  const document = {
    view: name,
    funnel: `funnel_step(INTERVAL '7 days', ${TABLE}, ${steps}, mode => 'once')`,
    ...keys,
  };
  await saveView(document);
  onTestFinished(
    async () => void (await api(DocumentService).deleteDocument({ kind: "view", name })),
  );
  return { name, document, path: withFragment(paths.funnel(), { view: name }) };
}

async function documentOf(name: string) {
  const { documents } = await api(DocumentService).getDocuments({ kind: "view" });
  return documents.find((each) => each.name === name);
}

test.each(languages)("a marketer builds a funnel and opens its bars (%s)", async (language) => {
  const [t, conditions] = [useT.in(language), useConditionsT.in(language)];
  const tab = await open({ language, user: "marketer", path: paths.funnel() });
  const { page } = tab;
  await page.getByText(t("start")).waitFor();
  expect(await tab.axe()).toEqual([]);
  for (const event of ["view", "view"]) {
    await page
      .getByRole("button", { name: conditions("choose.event") })
      .first()
      .click();
    await page.getByRole("dialog").getByRole("combobox").fill(event);
    await page.getByRole("option").first().click();
  }
  await page.getByRole("button", { name: conditions("field.window") }).click();
  await page.getByRole("menuitem", { name: conditions("window.all") }).click();

  // One row fills one step, so a single view is not a repeated one.
  const [viewers = 0, repeaters = 0] = await expected(["view", "view"]);
  expect(repeaters).toBeLessThan(viewers);
  await expect.poll(() => shown(tab)).toEqual([viewers, repeaters]);
  const bars = await page.locator("[data-bar]").all();
  const sizes = await Promise.all(bars.map((bar) => bar.getAttribute("data-people")));
  expect(sizes.map(Number)).toEqual([viewers, viewers - repeaters, repeaters]);
  await expectExact(tab, ...bars, page.locator("dd button").last());
  expect(await tab.axe()).toEqual([]);

  // An invalid window keeps what was typed, also through a reload.
  const window = page.getByRole("textbox", { name: t("window") });
  await window.fill("7.5");
  await page.getByText(t("invalidTime"), { exact: true }).waitFor();
  await page.reload();
  expect(await window.inputValue()).toBe("7.5");
});

test.each(languages)("a funnel is saved, opened again and deleted (%s)", async (language) => {
  const [t, shared, common] = [
    useT.in(language),
    useAnalysisT.in(language),
    useCommon.in(language),
  ];
  const tab = await open({ language, user: "marketer", path: draft(["view", "book"]) });
  const { page } = tab;
  const name = unique("repeat");
  await page.getByRole("button", { name: shared("save") }).click();
  await page.getByRole("dialog").getByLabel(common("name")).fill(name);
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name }).waitFor();
  await tab.visit(paths.funnel());
  await page.getByRole("button", { name: shared("views") }).click();
  await page.getByRole("menuitem", { name }).click();
  await expect.poll(() => shown(tab)).toEqual(await expected(["view", "book"]));
  await page.getByRole("button", { name: common("more"), exact: true }).click();
  await page.getByRole("menuitem", { name: common("delete") }).click();
  await page
    .getByRole("dialog")
    .getByRole("button", { name: common("delete") })
    .click();
  await page.getByText(t("start")).waitFor();
  expect(await documentOf(name)).toBeUndefined();
});

test("steps move with the mouse, the keyboard and the menu", async () => {
  const t = useT.in("en");
  const tab = await open({
    language: "en",
    user: "marketer",
    path: draft(["view", "consult", "book"]),
  });
  const { page } = tab;
  const handle = (step: number) => page.getByRole("button", { name: t("drag.handle", { step }) });
  const expectOrder = async (...events: string[]) => {
    const counts = await expected(events);
    await expect.poll(() => shown(tab)).toEqual(counts);
  };
  await expectOrder("view", "consult", "book");

  await handle(1).hover();
  await page.mouse.down();
  const target = await handle(3).boundingBox();
  await page.mouse.move((target?.x ?? 0) + 10, (target?.y ?? 0) + 14, { steps: 8 });
  await page.getByText(t("drag.over", { step: 3 })).waitFor({ state: "attached" });
  await page.mouse.up();
  await expectOrder("consult", "book", "view");

  await handle(2).press("Space");
  await page.getByText(t("drag.over", { step: 2 })).waitFor({ state: "attached" });
  await tab.settled();
  await page.keyboard.press("ArrowUp");
  await page.getByText(t("drag.over", { step: 1 })).waitFor({ state: "attached" });
  await page.keyboard.press("Space");
  await expectOrder("book", "consult", "view");

  await page.getByRole("button", { name: t("step.menu", { step: 1 }) }).click();
  await page.getByRole("menuitem", { name: t("step.down") }).click();
  await expectOrder("consult", "book", "view");
});

test.each(languages)(
  "a breakdown within an audience opens its people, and hostile values stay text (%s)",
  async (language) => {
    const t = useT.in(language);
    const tag = await hostileTag();
    const audience = "segment('reachable')";
    const path = draft(["view", "consult"], {
      audience: fromExpression(inSegment("reachable")),
      breakdown: [tag, "member_level"],
    });
    const tab = await open({ language, user: "marketer", path });
    const { page } = tab;
    await expect
      .poll(() => shown(tab))
      .toEqual(await expected(["view", "consult"], "--in", audience));

    const row = page
      .getByRole("table", { name: t("by", { tag: HOSTILE }) })
      .locator("tbody tr")
      .filter({ hasText: HOSTILE });
    expect(await countsIn(row)).toEqual(
      await expected(["view", "consult"], "--in", `${audience} AND gender = 'female'`),
    );
    const without = page
      .getByRole("table")
      .last()
      .getByRole("row", { name: useCommon.in(language)("noValue") });
    expect((await countsIn(without))[0]).toBe(
      await count(
        `${audience} AND member_level IS NULL AND EXISTS (SELECT 1 FROM ${TABLE} WHERE event = 'view')`,
      ),
    );
    await expectExact(
      tab,
      row.getByRole("button").last(),
      without.getByRole("button").first(),
      page.locator("[data-bar=lost]"),
    );
    expect(await tab.axe()).toEqual([]);
    expect(await page.locator('img[src="x"]').count()).toBe(0);
  },
);

test("another user's change to a view is shown before it is replaced", async () => {
  const [t, shared, common] = [useT.in("en"), useAnalysisT.in("en"), useCommon.in("en")];
  const { name, document, path } = await view(["view", "book"], {
    owner: "growth",
    display: { en: HOSTILE },
  });
  const { page } = await open({ language: "en", user: "marketer", path });
  await page.getByRole("textbox", { name: t("window") }).fill("3");
  expect(await page.getByRole("heading", { level: 1 }).textContent()).toBe(HOSTILE);
  await saveView({ ...document, audience: "gender = 'male'" }, (await documentOf(name))?.revision);

  await page.getByRole("button", { name: shared("save") }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("button", { name: common("save"), exact: true }).click();
  await dialog.getByText("gender = 'male'").waitFor();
  await dialog.getByRole("button", { name: shared("overwrite") }).click();
  await dialog.waitFor({ state: "detached" });
  const saved = JSON.parse((await documentOf(name))?.json ?? "");
  expect([saved.owner, saved.audience]).toEqual(["growth", undefined]);
  // The server prints a window in seconds.
  expect(saved.funnel).toBe(document.funnel.replace("INTERVAL '7 days'", String(3 * 86_400)));
});

test("the most common events start a funnel, and an audience of nobody is not an error", async () => {
  const shared = useAnalysisT.in("zh");
  const tab = await open({ user: "marketer", path: paths.funnel() });
  const { page } = tab;
  const saved = page.getByText(shared("starters.saved"));
  await page.getByRole("button", { name: "→" }).filter({ hasNot: saved }).first().click();
  await expect.poll(async () => (await shown(tab)).filter((people) => people > 0).length).toBe(3);
  await tab.visit(
    draft(["view", "book"], {
      audience: fromExpression(allOf(inSegment("reachable"), not(inSegment("reachable")))),
    }),
  );
  await page.getByText(shared("audience.empty")).waitFor();
  await tab.visit(withFragment(paths.funnel(), { view: "no_such_view" }));
  await page.getByText(shared("missing", { name: "no_such_view" })).waitFor();
});

test("steps can be in different tables", async () => {
  const conditions = useConditionsT.in("zh");
  const steps = [newStep(emptyRows(TABLE, "view")), newStep()];
  const tab = await open({ user: "engineer", path: draft([], { steps }) });
  const { page } = tab;
  const { tables } = await api(CatalogService).listTables({});
  const visits = tables.find(({ name }) => name === "visits");
  await page.getByRole("button", { name: conditions("choose.event") }).click();
  await page
    .getByRole("dialog")
    .getByRole("combobox")
    .fill(visits?.display.zh ?? "visits");
  await page.getByRole("option").first().click();
  const call = `funnel_step(604800, ${TABLE}, event = 'view', EXISTS (SELECT 1 FROM visits))`;
  const reached = await Promise.all([1, 2].map((step) => count(`${call} >= ${step}`)));
  expect(reached[1]).toBeGreaterThan(0);
  await expect.poll(() => shown(tab)).toEqual(reached);
  await expectExact(tab, page.locator("[data-bar]").last());
});
