// The audience page and the people panel: profile, comparison, overlap, members and export.
import { readFile } from "node:fs/promises";
import { expect, onTestFinished, test } from "vitest";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { SegmentService } from "../src/api/gen/tagma/segment/v1/segment_service_pb";
import { TagService } from "../src/api/gen/tagma/tag/v1/tag_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { useT as useFrameT } from "../src/app/texts";
import { useT as useBuilderT } from "../src/features/audience-builder/texts";
import { useT } from "../src/features/audience-detail/texts";
import { useT as usePanelT } from "../src/features/people-panel/texts";
import { useCommon } from "../src/i18n";
import { api, cli, count, HOSTILE, languages, open, scope, type Tab, unique } from "./harness";
import { countsIn, digits, expectExact, hostileTag } from "./harness/people";

interface TgiAnswer {
  values: { value?: string; target: number; baseline: number; tgi: number | null }[];
}

const REACHABLE = "segment('reachable')";
const TITLE = { zh: "可触达", en: "Reachable" };

const sizeOf = async ({ page }: Tab) =>
  digits(await page.getByTestId("audience-size").first().textContent());

/** Exports from the page's header, and returns the file. */
async function exported({ page }: Tab, language: "zh" | "en", format: "Excel" | "CSV") {
  const label = useCommon.in(language)("export");
  await page.getByRole("button", { name: label, exact: true }).click();
  const dialog = page.getByRole("dialog");
  if (format === "CSV") await dialog.getByText("CSV", { exact: true }).click();
  const [file] = await Promise.all([
    page.waitForEvent("download"),
    dialog.getByRole("button", { name: label }).click(),
  ]);
  await dialog.waitFor({ state: "detached" });
  return { name: file.suggestedFilename(), bytes: await readFile(await file.path()) };
}

test.each(languages)(
  "a marketer reads an audience's TGI and exports it in 6 clicks (%s)",
  async (language) => {
    const panel = usePanelT.in(language);
    const tab = await open({ language, user: "marketer" });
    const { page } = tab;
    await page
      .getByRole("navigation")
      .getByRole("link", { name: useFrameT.in(language)("audiences"), exact: true })
      .click();
    await page
      .getByRole("table")
      .getByRole("link", { name: TITLE[language], exact: true })
      .first()
      .click();
    const table = page.getByRole("table", { name: panel("tgi.label") });
    await table.waitFor();
    const size = await count(REACHABLE);
    expect(await sizeOf(tab)).toBe(size);
    const csv = await exported(tab, language, "CSV");
    expect(await tab.clicks()).toBeLessThanOrEqual(6);

    const lines = csv.bytes.toString().trimEnd().split("\n");
    expect(lines).toHaveLength(size + 1);
    expect(csv.name).toMatch(new RegExp(`^${TITLE[language]}.*\\.csv$`));
    expect(csv.bytes.toString()).toMatch(/\+86\d{3}\*{4}\d{4}/);
    expect(csv.bytes.toString()).not.toMatch(/\+86\d{11}/);
    const excel = await exported(tab, language, "Excel");
    expect([excel.name.split(".").at(-1), excel.bytes.subarray(0, 2).toString()]).toEqual([
      "xlsx",
      "PK",
    ]);
    expect(await tab.axe()).toEqual([]);
  },
);

test.each(languages)(
  "the TGI equals the CLI's, and values and bins open their people (%s)",
  async (language) => {
    const path = withFragment(paths.audience("reachable"), { tag: "lifecycle", against: "rest" });
    // Spending and treatments are above a marketer's clearance in the demo.
    const tab = await open({ language, user: "engineer", path });
    const { page } = tab;
    const table = page.getByRole("table", { name: usePanelT.in(language)("tgi.label") });
    const { values } = await cli<TgiAnswer>(
      "tgi",
      "lifecycle",
      "--in",
      REACHABLE,
      "--against",
      "rest",
    );
    expect(values.length).toBeGreaterThan(2);
    await expect.poll(() => table.locator("tbody tr").count()).toBe(values.length);
    const [lifecycle] = (await api(TagService).list({ names: ["lifecycle"] })).tags;
    for (const { value = "", target, baseline, tgi } of values) {
      const label = lifecycle?.values.find((one) => one.value === value)?.display[language];
      const row = table
        .getByRole("row")
        .filter({ has: page.getByText(label ?? value, { exact: true }) });
      expect(await countsIn(row)).toEqual([target, baseline]);
      expect(digits(await row.getByRole("cell").nth(3).textContent())).toBe(Math.round(tgi ?? 0));
    }
    // Values, both ends of a binned number, a binned time, an element of a set, and a truth value.
    for (const tag of [
      "lifecycle",
      "lifetime_value",
      "last_online_at",
      "projects_had",
      "wecom_friend",
    ]) {
      await tab.visit(withFragment(paths.audience("reachable"), { tag }));
      const numbers = table.locator("button[data-count]");
      await expectExact(tab, numbers.first(), numbers.last());
    }
  },
);

test.each(languages)(
  "comparison and overlap equal the CLI's, and open their people (%s)",
  async (language) => {
    const t = useT.in(language);
    const names = ["reachable", "care_first", "seen_online_bought_in_store"];
    const sets = names.map((name) => `segment('${name}')`);
    const [a, b, c] = sets as [string, string, string];
    const path = withFragment(paths.audience("reachable"), {
      tab: "compare",
      with: `segment:${names[2]}`,
    });
    const tab = await open({ language, user: "marketer", path });
    const { page } = tab;
    const sizes = [a, c, `${a} AND NOT ${c}`, `${a} AND ${c}`, `${c} AND NOT ${a}`];
    await expect
      .poll(() => countsIn(page.getByTestId("compare-sizes")))
      .toEqual(await Promise.all(sizes.map(count)));
    expect(await tab.axe()).toEqual([]);
    const rows = page.getByRole("table", { name: t("compare.label") }).locator("tbody tr");
    const points = (await rows.locator("td:nth-child(4)").allTextContents()).map(digits);
    expect(points[0]).toBeGreaterThan(0);
    expect(points).toEqual(points.toSorted((x, y) => y - x));
    await expectExact(
      tab,
      rows.first().locator("[data-people]:not([data-people='0'])").first(),
      rows.last().locator("button[data-count]").last(),
    );

    await page.getByRole("tab", { name: t("tab.overlap") }).click();
    for (const name of names.slice(1)) {
      await page.getByPlaceholder(t("overlap.add", { count: 15 })).fill(name);
      await page.getByRole("option").first().click();
    }
    await page.keyboard.press("Escape");
    const { overlaps } = await cli<{ overlaps: { audiences: number[]; count: number }[] }>(
      "compare",
      ...sets,
    );
    const expected = overlaps
      .filter((cell) => cell.audiences.length && cell.count)
      .map((cell) => cell.count);
    const upset = page.getByRole("table", { name: t("overlap.combinations") });
    const bars = upset.locator("[data-people]");
    await expect.poll(() => countsIn(upset)).toEqual(expected.toSorted((x, y) => y - x));
    await expectExact(tab, bars.first(), bars.last(), upset.getByRole("button").nth(1));
    const firstRow = page
      .getByRole("table", { name: t("overlap.matrix") })
      .locator("tbody tr")
      .first();
    expect(await countsIn(firstRow)).toEqual(
      await Promise.all([a, `${a} AND ${b}`, `${a} AND ${c}`].map(count)),
    );
    await expectExact(tab, firstRow.getByRole("button").last());
    expect(await tab.axe()).toEqual([]);
  },
);

test("more than six audiences overlap in a matrix only", async () => {
  const t = useT.in("en");
  const names = [
    "care_first",
    "second_visit",
    "wake_valuable",
    "keep_at_risk",
    "cycle_due",
    "idle_balance",
  ];
  const others = JSON.stringify([...names.map((name) => `segment:${name}`), "segment:deleted"]);
  const { page } = await open({
    language: "en",
    path: withFragment(paths.audience("reachable"), { tab: "overlap", others }),
  });
  const firstRow = page
    .getByRole("table", { name: t("overlap.matrix") })
    .locator("tbody tr")
    .first();
  const pairs = ["reachable", ...names].map((name) => count(`${REACHABLE} AND segment('${name}')`));
  await expect.poll(() => countsIn(firstRow)).toEqual(await Promise.all(pairs));
  expect(await page.getByRole("table", { name: t("overlap.combinations") }).count()).toBe(0);
});

test.each(languages)(
  "a marketer pages through members and learns why they are in (%s)",
  async (language) => {
    const [t, panel] = [useT.in(language), usePanelT.in(language)];
    const expr = `${REACHABLE} OR NOT gender = 'female'`;
    const tab = await open({
      language,
      user: "marketer",
      path: withFragment(paths.draftAudience({ expr }), { tab: "members" }),
    });
    const { page } = tab;
    expect(await sizeOf(tab)).toBe(await count(expr));
    const table = page.getByRole("table", { name: panel("members.label") });
    const oneids = async () => {
      const titles = await table
        .getByRole("link")
        .evaluateAll((all) => all.map((each) => each.getAttribute("title") ?? ""));
      return titles.map((title) => BigInt(title.replace("OneID ", "")));
    };
    await expect.poll(async () => (await oneids()).length).toBe(50);
    const first = await oneids();
    await page.getByRole("button", { name: panel("members.next") }).click();
    await expect.poll(async () => (await oneids())[0]).toBeGreaterThan(first[49] ?? 0n);
    await page.getByRole("button", { name: panel("members.previous") }).click();
    await expect.poll(oneids).toEqual(first);

    await table.getByRole("button").first().click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText(panel("why.in"), { exact: true }).waitFor();
    const { leaves } = await cli<{ leaves: { holds: boolean; segment?: string }[] }>(
      "explain",
      expr,
      "--person",
      `oneid:${first[0]}`,
    );
    const results = () =>
      dialog
        .locator("[data-holds]")
        .evaluateAll((all) => all.map((each) => each.getAttribute("data-holds") === "true"));
    const [reachable, female] = leaves.filter(({ segment }) => !segment).map(({ holds }) => holds);
    expect(await results()).toEqual([true, reachable, !female]);
    await dialog.getByRole("button", { name: panel("why.expand") }).click();
    await expect.poll(results).toEqual([true, reachable, reachable, !female]);
    expect(await tab.axe()).toEqual([]);
    await page.keyboard.press("Escape");

    await tab.visit(
      withFragment(paths.draftAudience({ expr: `NOT (${expr})` }), { tab: "members" }),
    );
    const check = page.getByRole("textbox", { name: t("check.label") });
    await check.fill(String(first[0]));
    await check.press("Enter");
    await dialog.getByText(panel("why.out"), { exact: true }).waitFor();
  },
);

test("a marketer of one store lists only its customers, with masked phone numbers", async () => {
  const path = withFragment(paths.audience("reachable"), { tab: "members" });
  const tab = await open({ language: "en", user: "scoped", path });
  const expression = { case: "expr", value: `${REACHABLE} AND ${scope}` } as const;
  const members: (string | undefined)[] = [];
  for await (const { rows } of api(SegmentService).members({ expression, asText: true }))
    members.push(...rows.map(({ cells }) => cells[0]?.text));
  expect(await sizeOf(tab)).toBe(members.length);
  const table = tab.page.getByRole("table", { name: usePanelT.in("en")("members.label") });
  const linked = () =>
    table.getByRole("link").evaluateAll((all) => all.map((each) => each.getAttribute("href")));
  await expect.poll(linked).toEqual(members.slice(0, 50).map((oneid = "") => paths.person(oneid)));
  expect(await table.textContent()).toMatch(/\+86\d{3}\*{4}\d{4}/);
  expect(await table.textContent()).not.toMatch(/\+86\d{11}/);
});

test("the panel saves the people behind a number, and survives a reload", async () => {
  const [panel, builder, common] = [usePanelT.in("en"), useBuilderT.in("en"), useCommon.in("en")];
  const tab = await open({
    language: "en",
    user: "marketer",
    path: withFragment(paths.audience("reachable"), { tag: "city_tier" }),
  });
  const { page } = tab;
  const number = page
    .getByRole("table", { name: panel("tgi.label") })
    .locator("button[data-count]")
    .first();
  const shown = Number(await number.getAttribute("data-count"));
  await number.click();
  await page.reload();
  await page.getByRole("table", { name: panel("members.label") }).waitFor();
  expect(await tab.axe()).toEqual([]);
  await page
    .getByRole("dialog")
    .getByRole("tab", { name: panel("tab.profile") })
    .click();
  expect(await tab.axe()).toEqual([]);

  // Escape closes only the dialog on top.
  await page.getByRole("button", { name: panel("save") }).click();
  await page.getByLabel(builder("save.name")).press("Escape");
  await page.getByRole("button", { name: panel("save") }).click();
  const name = unique("from_panel");
  await page.getByLabel(builder("save.name")).fill(name);
  await page.getByRole("button", { name: common("save"), exact: true }).click();
  await page.getByRole("heading", { name, level: 1 }).waitFor();
  onTestFinished(
    async () => void (await api(DocumentService).deleteDocument({ kind: "segment", name })),
  );
  expect([await sizeOf(tab), await count(`segment('${name}')`)]).toEqual([shown, shown]);
});

test("empty, tiny, missing and invalid audiences say what they are", async () => {
  const [t, panel] = [useT.in("zh"), usePanelT.in("zh")];
  const tab = await open({ path: paths.draftAudience({ expr: "FALSE" }) });
  const { page } = tab;
  await page.getByText(panel("nobody.title")).waitFor();
  await tab.visit(paths.draftAudience({ expr: "sample(n => 5, seed => 1)" }));
  await page.getByText(panel("tgi.tooFew", { count: 30 })).waitFor();
  expect(await page.getByRole("columnheader").allTextContents()).toContain(panel("tgi.share"));
  expect(await page.getByTestId("tgi-bar").count()).toBe(0);
  await tab.visit(paths.audience("no_such_audience"));
  await page.getByText(t("missing.title", { name: "no_such_audience" })).waitFor();
  await tab.visit(paths.draftAudience({ expr: "no_such_tag = 1" }));
  expect(await page.getByRole("alert").textContent()).toContain("no_such_tag");
});

test.each(languages)(
  "hostile names and values stay text in the page and its tooltips (%s)",
  async (language) => {
    const panel = usePanelT.in(language);
    const tag = await hostileTag();
    const draft = paths.draftAudience({ expr: `${tag} <> 'other'` });
    const tab = await open({
      language,
      user: "marketer",
      path: withFragment(draft, { title: HOSTILE, tag }),
    });
    const { page } = tab;
    expect(await page.getByRole("heading", { level: 1 }).textContent()).toBe(HOSTILE);
    const row = page.getByRole("table").locator("tbody tr").first();
    await row.getByTestId("tgi-bar").hover();
    expect((await row.getByRole("cell").allTextContents()).slice(0, 2)).toEqual([HOSTILE, HOSTILE]);
    expect(await page.getByRole("tooltip").textContent()).toContain(
      panel("trait", { tag: HOSTILE, value: HOSTILE }),
    );
    await expectExact(tab, row.locator("[data-people]"));

    await page.getByRole("tab", { name: panel("tab.members") }).click();
    await page.getByRole("cell", { name: HOSTILE, exact: true }).first().waitFor();
    expect(await page.locator('img[src="x"]').count()).toBe(0);
  },
);

test.each(languages)(
  "hostile headers and values cannot become formulas in a download (%s)",
  async (language) => {
    const path = paths.draftAudience({ expr: `${await hostileTag()} <> 'other'` });
    const tab = await open({
      language,
      user: "marketer",
      path: withFragment(path, { title: HOSTILE }),
    });
    const cell = `"'${HOSTILE.replaceAll('"', '""')}"`;
    const lines = (await exported(tab, language, "CSV")).bytes.toString().trimEnd().split("\n");
    expect(lines.length).toBeGreaterThan(1);
    expect(lines.filter((line) => !line.includes(`,${cell},`))).toEqual([]);
  },
);

test("the profile opens with six charts whose bars open their people", async () => {
  const tab = await open({ user: "engineer", path: paths.audience("reachable") });
  const chart = (name: string) =>
    charts.locator("section").filter({ has: tab.page.getByRole("heading", { name }) });
  const charts = tab.page.getByTestId("portrait");
  await expect.poll(() => charts.getByRole("heading").count()).toBe(6);
  const [gender, spend] = [chart("性别"), chart("累计净消费")];
  const women = await count(`${REACHABLE} AND gender = 'female'`);
  expect(await gender.textContent()).toContain("女");
  expect(await countsIn(gender)).toContain(women);
  const binned = (await countsIn(spend)).reduce((sum, people) => sum + people, 0);
  expect(binned).toBe(await count(`${REACHABLE} AND lifetime_value IS NOT NULL`));
  await expectExact(tab, spend.locator("[data-people]").nth(1), gender.getByRole("button").first());
  expect(await tab.axe()).toEqual([]);
});
