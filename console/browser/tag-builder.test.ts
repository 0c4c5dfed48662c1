// The tag builder: the marketer's journey, dragging, previews, drafts and conflicts.
import type { Locator } from "playwright-core";
import { expect, test } from "vitest";
import { paths, withFragment } from "../src/app/paths";
import { useT as useAppT } from "../src/app/texts";
import { useT as useConditionsT } from "../src/conditions/texts";
import { useT } from "../src/features/tag-builder/texts";
import { useT as useDetailT } from "../src/features/tag-detail/texts";
import { useT as useTagsT } from "../src/features/tags/texts";
import { useCommon } from "../src/i18n";
import { cli, count, HOSTILE, languages, open, type Tab } from "./harness";
import { countsIn, expectExact } from "./harness/people";
import {
  cliNumbers,
  pageNumbers,
  publishTag,
  saveTag,
  storedTag,
  temporaryName,
} from "./harness/tags";

const TREATMENT = { zh: "治疗", en: "Treatment" };
const PROJECT = { zh: "项目", en: "Treatment" };
const treatments = { table: "visits", event: ["treatment"] };
const [WOMEN, RECENT] = ["gender = 'female'", "recency <= 90"];
const twoLayers = {
  kind: "category",
  rules: [
    { when: WOMEN, value: "women" },
    { when: RECENT, value: "recent" },
  ],
};

const button = ({ page }: Tab, name: string) => page.getByRole("button", { name, exact: true });
const token = ({ page }: Tab, label: string) => page.getByRole("button", { name: `${label}:` });
const option = ({ page }: Tab, name: string) =>
  page
    .getByRole("option")
    .filter({ has: page.getByText(name, { exact: true }) })
    .first();

async function previewed(tab: Tab): Promise<number[]> {
  const panel = tab.page.locator("main aside");
  await panel.locator("[data-count]").first().waitFor();
  await tab.settled();
  return await countsIn(panel);
}

async function drag({ page }: Tab, from: Locator, to: Locator, [x, y] = [0.5, 0.5]) {
  await from.hover();
  const box = (await to.boundingBox()) ?? expect.unreachable();
  await page.mouse.down();
  await page.mouse.move(box.x + box.width * x, box.y + box.height * y, { steps: 8 });
  await page.mouse.up();
}

test.each(languages)(
  "a marketer publishes three favourite treatments in 10 clicks (%s)",
  async (language) => {
    const [t, c, common] = [useT.in(language), useConditionsT.in(language), useCommon.in(language)];
    const name = temporaryName();
    const tab = await open({ language, user: "marketer" });
    const { page } = tab;
    await page.getByRole("link", { name: useAppT.in(language)("newTag") }).click();
    await page.getByRole("radio", { name: t("method.preference") }).click();
    await token(tab, c("field.event")).click();
    await button(tab, c("picker.tables")).click();
    await option(tab, TREATMENT[language]).click();
    await token(tab, c("field.column")).click();
    await option(tab, PROJECT[language]).click();
    await page.getByLabel(t("name"), { exact: true }).click();
    await page.keyboard.type(name);
    const [covered, ...values] = await previewed(tab);
    expect(covered).toBe(
      await count(
        "EXISTS (SELECT 1 FROM visits WHERE event = 'treatment' AND project IS NOT NULL)",
      ),
    );
    expect(await page.locator("main aside").getByRole("link").count()).toBe(10);
    expect(await tab.axe()).toEqual([]);
    await button(tab, t("publish")).click();

    const shown = await pageNumbers(tab);
    expect(await tab.clicks()).toBeLessThanOrEqual(10);
    expect(shown).toEqual((await cliNumbers(name)).slice(0, shown.length));
    expect([shown[0], ...shown.slice(2)]).toEqual([covered, ...values]);
    const preference = { ...treatments, column: "project", top: 3 };
    expect(await storedTag(name)).toMatchObject({ kind: "set", refresh: "on_load", preference });

    await page.getByRole("link", { name: common("edit"), exact: true }).click();
    expect(await page.getByRole("radio", { name: t("method.preference") }).isChecked()).toBe(true);
    await expect
      .poll(() => token(tab, c("field.event")).textContent())
      .toContain(TREATMENT[language]);
    expect(await token(tab, c("field.column")).textContent()).toBe(PROJECT[language]);
    expect(await page.getByRole("textbox", { name: t("preference.top") }).inputValue()).toBe("3");
    expect(await page.getByRole("checkbox", { name: t("refresh") }).isChecked()).toBe(true);
  },
);

test.each(languages)(
  "layers move by mouse, keyboard and menu, and the first match wins (%s)",
  async (language) => {
    const t = useT.in(language);
    const name = temporaryName();
    await saveTag(name, twoLayers);
    const tab = await open({ language, user: "marketer", path: paths.tagBuilder({ edit: name }) });
    const { page } = tab;
    const [women, recent, both] = await Promise.all([
      count(WOMEN),
      count(RECENT),
      count(`${WOMEN} AND ${RECENT}`),
    ]);
    const handle = (position: number) => button(tab, t("layer.drag", { position }));
    const announced = (position: number) =>
      page.getByText(t("drag.over", { position, total: 2 })).waitFor();
    async function expectFirst(value: string, assigned: number[]) {
      await expect
        .poll(() => page.getByLabel(t("layer.value", { position: 1 })).inputValue())
        .toBe(value);
      await expect.poll(() => countsIn(page.locator("[data-assigned]"))).toEqual(assigned);
      await tab.settled();
    }
    await expectFirst("women", [women, recent - both]);
    const covered = women + recent - both;
    expect(await previewed(tab)).toEqual([
      covered,
      women,
      recent - both,
      (await count("TRUE")) - covered,
      both,
    ]);
    await expectExact(tab, ...(await page.locator("main aside button[data-count]").all()));
    expect(await tab.axe()).toEqual([]);

    await drag(tab, handle(1), handle(2));
    await expectFirst("recent", [recent, women - both]);

    await handle(2).press("Space");
    await announced(2);
    await page.keyboard.press("ArrowUp");
    await announced(1);
    await page.keyboard.press("Space");
    await expectFirst("women", [women, recent - both]);

    await button(tab, t("layer.actions", { position: 1 })).click();
    await page.getByRole("menuitem", { name: t("layer.down") }).click();
    await page.reload();
    await expectFirst("recent", [recent, women - both]);

    await button(tab, t("review")).click();
    await button(tab, t("confirm")).click();
    expect(await pageNumbers(tab)).toEqual(await cliNumbers(name));
    expect((await storedTag(name))?.rules).toEqual(twoLayers.rules.toReversed());
    expect(await count(`${name} = 'recent'`)).toBe(recent);
  },
);

test.each(languages)("layers are made real-time, and show their clock (%s)", async (language) => {
  const [t, detail] = [useT.in(language), useDetailT.in(language)];
  const name = temporaryName();
  const rules = [{ when: "first_visit_on >= today() - INTERVAL '30 days'", value: "new" }];
  await publishTag(name, { kind: "category", rules, display: { zh: name, en: name } });
  const tab = await open({ language, user: "marketer", path: paths.tagBuilder({ edit: name }) });
  await tab.page.getByRole("checkbox", { name: t("live"), exact: true }).check();
  expect(await tab.page.getByRole("checkbox", { name: t("refresh") }).count()).toBe(0);
  expect(await tab.axe()).toEqual([]);
  await button(tab, t("review")).click();
  await button(tab, t("confirm")).click();
  await pageNumbers(tab);
  expect((await storedTag(name))?.live).toBe(true);
  const shown = () => cli<{ tag: { live_now?: string } }>("tag", "show", name);
  await expect.poll(async () => (await shown()).tag.live_now).toMatch(/59\.999999/);
  await tab.page.reload();
  await tab.page.getByText(detail("liveNow")).waitFor();
});

test.each(languages)("RFM thresholds are dragged on their histograms (%s)", async (language) => {
  const [t, words] = [useT.in(language), useTagsT.in(language)];
  const name = temporaryName();
  await saveTag(name, { rfm: { ...treatments, amount: "amount" } });
  const tab = await open({ language, user: "marketer", path: paths.tagBuilder({ edit: name }) });
  const slider = (measure: "recency" | "frequency") =>
    tab.page.getByRole("slider", { name: t("rfm.slider", { measure: words(`rfm.${measure}`) }) });
  const before = await previewed(tab);
  await drag(tab, slider("recency"), slider("recency"), [0.9, 0.5]);
  await slider("frequency").press("Home");
  await slider("frequency").press("ArrowRight");
  await expect.poll(() => slider("frequency").getAttribute("aria-valuenow")).toBe("2");
  const recency = await slider("recency").getAttribute("aria-valuenow");
  const [buyers, ...classes] = await previewed(tab);
  expect(buyers).toBe(before[0]);
  expect(classes).not.toEqual(before.slice(1));
  expect(await tab.axe()).toEqual([]);

  await button(tab, t("review")).click();
  await button(tab, t("confirm")).click();
  await pageNumbers(tab);
  expect((await storedTag(name))?.rfm).toMatchObject({ recency, frequency: "2" });
  expect((await cliNumbers(name)).slice(2)).toEqual(classes);
});

test("an incomplete template says what is missing, and its tiers equal the CLI's", async () => {
  const [t, c] = [useT.in("en"), useConditionsT.in("en")];
  const name = temporaryName();
  const tab = await open({
    language: "en",
    path: withFragment(paths.tagBuilder(), { template: "spend" }),
  });
  const { page } = tab;
  await button(tab, t("publish")).click();
  const missing = page.getByRole("alert").filter({ hasText: t("missing") });
  expect(await missing.getByRole("listitem").allTextContents()).toEqual([
    t("gap.binBoundary", { position: 1 }),
    t("gap.binBoundary", { position: 2 }),
  ]);
  await token(tab, c("field.event")).click();
  await button(tab, c("picker.tables")).click();
  await option(tab, TREATMENT.en).click();
  await token(tab, c("field.column")).click();
  await page.getByRole("combobox", { name: c("field.column") }).fill("list_price");
  await page.keyboard.press("Enter");
  await page.getByLabel(t("bin.below", { position: 1 })).fill("1,000");
  await page.getByLabel(t("bin.below", { position: 2 })).fill("5000");
  await page.getByLabel(t("bin.value", { position: 3 })).fill(HOSTILE);
  await page.getByLabel(t("name"), { exact: true }).fill(HOSTILE);
  await page.getByLabel(t("identifier"), { exact: true }).fill("city");
  await missing.getByText(t("gap.nameInUse")).waitFor();
  await page.getByLabel(t("identifier"), { exact: true }).fill(name);
  await page.locator("main aside").getByRole("rowheader", { name: HOSTILE, exact: true }).waitFor();
  const high = (await previewed(tab)).at(-1);
  const rows = "event = 'treatment' AND ts BETWEEN now() - INTERVAL '365 days' AND now()";
  expect(high).toBe(await count(`(SELECT sum(list_price) FROM visits WHERE ${rows}) >= 5000`));
  await button(tab, t("publish")).click();
  expect(await pageNumbers(tab)).toContain(high);
  expect(await page.getByRole("heading", { level: 1 }).textContent()).toBe(HOSTILE);
});

test("filters, a calendar period and tests are saved as they were opened", async () => {
  const t = useT.in("en");
  const name = temporaryName();
  const month = "date_trunc('month', now())";
  const where = `amount > 100 AND ts >= ${month} - INTERVAL '1 month' AND ts < ${month}`;
  const tests = [{ coverage: { min: "0", max: "0.995" } }, { drift: { psi_max: "0.2" } }];
  await saveTag(name, {
    last: { ...treatments, where, column: "project" },
    tests,
    schedule: "30 4 * * 1",
  });
  const before = await storedTag(name);
  const tab = await open({ language: "en", path: paths.tagBuilder({ edit: name }) });
  await tab.page
    .getByRole("button", { name: useConditionsT.in("en")("window.previous.month") })
    .waitFor();
  await tab.page.getByLabel(useCommon.in("en")("description")).fill("changed");
  await button(tab, t("review")).click();
  await button(tab, t("confirm")).click();
  await pageNumbers(tab);
  expect(await storedTag(name)).toEqual({
    ...before,
    description: "changed",
    revision: expect.any(BigInt),
  });
});

test("SQL from a link is kept when it is wrong, and gets its kind when it is right", async () => {
  const t = useT.in("en");
  const name = temporaryName();
  const sql = "SELECT oneid, count(*) AS value FROM visits GROUP BY oneid";
  const tab = await open({
    language: "en",
    user: "engineer",
    path: paths.tagBuilder({ sql: sql.replace("visits", "vists") }),
  });
  const editor = tab.page.getByRole("textbox", { name: t("method.sql") });
  expect(await tab.page.locator("main aside").getByRole("alert").textContent()).toContain("vists");
  expect(await editor.textContent()).toContain("vists");
  await editor.fill(sql);
  await tab.page.getByLabel(t("name"), { exact: true }).fill(name);
  expect((await previewed(tab))[0]).toBe(await count("EXISTS (SELECT 1 FROM visits)"));
  await button(tab, t("publish")).click();
  expect(await pageNumbers(tab)).toEqual(await cliNumbers(name));
  expect(await storedTag(name)).toMatchObject({ kind: "int", sql });
});

test("a change by another user shows both versions, and loses neither", async () => {
  const [t, common] = [useT.in("en"), useCommon.in("en")];
  const name = temporaryName();
  await publishTag(name, twoLayers);
  const tab = await open({ language: "en", path: paths.tagBuilder({ edit: name }) });
  await tab.page.getByLabel(t("layer.value", { position: 1 })).fill("mine");
  await saveTag(name, { ...twoLayers, description: "theirs" });
  await button(tab, t("review")).click();
  await tab.page.getByRole("dialog").getByRole("alert").waitFor();
  await button(tab, common("cancel")).click();
  const conflict = tab.page.getByRole("alert").filter({ hasText: t("conflict.theirs") });
  await conflict.getByText("theirs", { exact: true }).waitFor();
  await conflict.getByText("mine", { exact: true }).waitFor();
  expect(await tab.axe()).toEqual([]);
  await button(tab, t("conflict.keep")).click();
  await button(tab, t("review")).click();
  await button(tab, t("confirm")).click();
  await tab.page.waitForURL(`**${paths.tag(name)}`);
  await expect.poll(() => count(`${name} = 'mine'`)).toBe(await count(WOMEN));
});
