// The audience builder's cards: the marketer's journey, every kind of card, bad input and dragging.
import type { Locator } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { paths } from "../src/app/paths";
import { useT as useAppT } from "../src/app/texts";
import { useCommon } from "../src/i18n";
import {
  api,
  count,
  HOSTILE,
  languages,
  open,
  scope,
  type Tab,
  type User,
  unique,
} from "./harness";
import { builderOf } from "./harness/builder";
import { countsIn, expectExact, hostileTag } from "./harness/people";

const [A, B, C] = ["gender = 'female'", "city = '上海'", "recency <= 90"];

async function start(expr?: string, user: User = "marketer") {
  const tab = await open({
    language: "en",
    user,
    path: paths.audienceBuilder(expr ? { expr } : undefined),
  });
  const b = builderOf(tab.page, "en");
  const expectTotal = async (expected: string) =>
    await expect.poll(b.total).toBe(await count(expected));
  return { tab, page: tab.page, ...b, expectTotal };
}

test.each(languages)(
  "a marketer saves sleeping customers of two cities in 12 clicks (%s)",
  async (language) => {
    const tab = await open({ language, user: "marketer" });
    const { page } = tab;
    const { t, c, add, cards, choose, total } = builderOf(page, language);
    const [lifecycle, city, visits] =
      language === "zh" ? ["生命周期", "常驻城市", "到店"] : ["Lifecycle", "City", "Visits"];
    const name = unique("沉睡");

    await page
      .getByRole("link", { name: useAppT.in(language)("newAudience") })
      .first()
      .click();
    const dormant = language === "zh" ? "沉睡" : "Dormant";
    await add(dormant, `${lifecycle} = ${dormant}`);
    await add("上海", `${city} = 上海`);
    await add("杭州", `${city} = 杭州`);
    await add(visits, c("anyRow"));
    await choose(cards.nth(2), c("field.verb"), c("didNot"));
    await cards
      .nth(2)
      .getByRole("textbox", { name: c("field.amount") })
      .click();
    await page.keyboard.type("90");

    const parts = [
      "lifecycle = '沉睡'",
      "city IN ('上海', '杭州')",
      "NOT EXISTS (SELECT 1 FROM visits WHERE ts >= now() - INTERVAL '90 days')",
    ];
    const steps = await Promise.all(
      [0, 1, 2, 3].map((length) => count(parts.slice(0, length).join(" AND ") || "TRUE")),
    );
    expect(steps[3]).toBeGreaterThan(0);
    await expect.poll(total).toBe(steps[3]);
    await expect
      .poll(() => countsIn(page.getByRole("list", { name: t("waterfall") })))
      .toEqual(steps);
    await expect
      .poll(() =>
        page
          .getByRole("list", { name: t("examples") })
          .getByRole("link")
          .count(),
      )
      .toBe(Math.min(10, steps[3] ?? 0));
    expect(await tab.axe()).toEqual([]);

    await page.getByRole("button", { name: t("save") }).click();
    await page
      .getByRole("dialog")
      .getByRole("textbox", { name: t("save.name"), exact: true })
      .fill(name);
    expect(await tab.axe()).toEqual([]);
    await page.getByRole("button", { name: useCommon.in(language)("save"), exact: true }).click();
    await page.waitForURL((url) => url.pathname === paths.audience(name));
    onTestFinished(
      async () => void (await api(DocumentService).deleteDocument({ kind: "segment", name })),
    );
    expect(await tab.clicks()).toBeLessThanOrEqual(12);
    const { segments } = await api(CatalogService).listSegments({});
    expect(segments.find((each) => each.name === name)?.expr).toBe(parts.join(" AND "));
  },
);

test("every kind of card counts what its expression counts", async () => {
  // Birthdays and spending are above a marketer's clearance in the demo.
  const builder = await start(undefined, "admin");
  const { tab, page, t, c, add, cards, choose, command, expectTotal } = builder;
  const card = cards.first();
  async function pick(search: string) {
    await page.getByRole("dialog").getByRole("combobox").fill(search);
    await page.getByRole("dialog").getByRole("option", { name: search }).first().click();
  }
  const ago = (days: number) => `now() - INTERVAL '${days} days'`;
  async function finish(expected: string) {
    await expectTotal(expected);
    expect(await tab.axe()).toEqual([]);
    await page.getByRole("button", { name: t("clear") }).click();
  }

  await add("birthday", c("kind.birthday"));
  await expectTotal("days_until_anniversary(birthday) <= 7");
  await choose(card, c("field.operator"), c("op.anniversaryThisMonth"));
  await expectTotal("month(birthday) = month(today())");
  await choose(card, c("field.operator"), c("op.monthIn"));
  await card.getByRole("button", { name: c("choose.values") }).click();
  await pick("February");
  await page.keyboard.press("Escape");
  await finish("month(birthday) = 2");

  await add("上海", "City = 上海");
  await choose(card, c("field.operator"), c("op.notIn"));
  await expectTotal("city <> '上海'");
  await card.getByText(c("missing.some", { count: await count("city IS NULL") })).waitFor();
  await card.getByRole("checkbox", { name: c("missing.include") }).check();
  await finish("NOT city = '上海'");

  await add("treatment", /^treatment$/i);
  await choose(card, c("field.measure"), c("measure.sum"));
  await pick("Amount");
  await card.getByRole("textbox", { name: c("field.value") }).fill("1,000");
  await card.getByRole("button", { name: c("addFilter"), exact: true }).click();
  await page.getByRole("dialog").getByRole("combobox").fill("category");
  await page.keyboard.press("Enter");
  await pick("光电");
  await page.keyboard.press("Escape");
  await finish(
    `(SELECT sum(amount) FROM visits WHERE event = 'treatment' AND category = '光电' AND ts >= ${ago(30)}) >= 1000`,
  );

  await add("order", c("kind.sequence"));
  await pick("view");
  await card.getByRole("button", { name: c("choose.event") }).click();
  await pick("book");
  await finish(
    `funnel_step(INTERVAL '7 days', miniapp_events, event = 'view', event = 'book', mode => 'once', where => ts >= ${ago(90)}) >= 2`,
  );

  await add("growth", c("kind.growth"));
  await pick("treatment");
  await card.getByRole("checkbox", { name: c("growth.fromZero") }).check();
  const treatments = "SELECT count(*) FROM visits WHERE event = 'treatment' AND";
  await finish(
    `growth((${treatments} ts >= ${ago(30)}), (${treatments} ts >= ${ago(60)} AND ts < ${ago(30)}), on_zero => 'infinite') >= 1.2`,
  );

  await add("reachable", "Reachable");
  await command(card, c("action.exclude"));
  await expectTotal("NOT segment('reachable')");
  await add("top", c("kind.top"));
  await pick("Lifetime value");
  await page.getByRole("textbox", { name: c("field.size") }).fill("50");
  await page.getByRole("button", { name: c("within.absorb") }).click();
  await finish("top(lifetime_value, n => 50, within => NOT segment('reachable'))");

  await add("sample", c("kind.sample"));
  await card.getByRole("textbox", { name: c("field.seed") }).fill("7");
  await finish("sample(percent => 10, seed => 7)");
});

test("an invalid condition is marked on its card, blocks saving, and nothing typed is lost", async () => {
  const { tab, page, t, c, add, cards, command, expectTotal, total } = await start(`${A} AND ${C}`);
  const days = cards.nth(1).getByRole("textbox");
  await days.fill("ninety");
  await cards.nth(1).getByRole("alert").getByText(c("gap.number")).waitFor();
  await expectTotal(A);
  await page.getByRole("button", { name: t("save") }).click();
  await page.getByText(t("blocked.incomplete")).waitFor();

  await add("formula", c("kind.formula"));
  const formula = cards.nth(2).getByRole("textbox");
  await formula.fill("recency == 1");
  await cards.nth(2).getByRole("alert").getByText("use `=` for equality").waitFor();
  await formula.fill("gendr = 'f'");
  await cards.nth(2).getByRole("alert").getByText("did you mean `gender`").waitFor();
  expect(await total()).toBeUndefined();
  expect(await cards.first().getAttribute("data-state")).toBeNull();
  expect(await tab.axe()).toEqual([]);

  await page.waitForURL(/gendr/);
  await page.reload();
  expect([await days.inputValue(), await formula.inputValue()]).toEqual(["ninety", "gendr = 'f'"]);
  await command(cards.nth(2), c("action.disable"));
  await days.fill("-1");
  await cards.nth(1).getByText(c("emptied")).waitFor();
  expect(await total()).toBe(0);
});

test("a lost connection keeps the draft, and the count returns with it", async () => {
  const { tab, page, cards, expectTotal } = await start(C);
  await expectTotal(C);
  await page.context().setOffline(true);
  await cards.getByRole("textbox").fill("30");
  await page.getByText("The server cannot be reached").first().waitFor();
  await page.context().setOffline(false);
  await expectTotal("recency <= 30");
  tab.errors.splice(
    0,
    Infinity,
    ...tab.errors.filter((error) => !error.includes("ERR_INTERNET_DISCONNECTED")),
  );
});

const order = (cards: Locator) =>
  cards.evaluateAll((all) =>
    all
      .map((each) =>
        each.getAttribute("data-kind") === "group"
          ? "group"
          : each.getAttribute("aria-label")?.split(" ")[0],
      )
      .join(" "),
  );

/** Drags with the mouse to a height of `onto`: 0 is its top edge and 1 its bottom edge. */
async function drag({ page, settled }: Tab, source: Locator, onto: Locator, height: number) {
  await settled();
  await source.hover();
  const box = await onto.boundingBox();
  if (!box) throw new Error("the target is not visible");
  await page.mouse.down();
  await page.mouse.move(box.x + box.width / 2, box.y + box.height * height, { steps: 8 });
  await page
    .locator(height === 0.5 ? "[data-combine]" : "[data-over]")
    .waitFor({ state: "attached" });
  await page.mouse.up();
}

test("the mouse reorders and groups cards, and drags entries out of the palette", async () => {
  const { tab, page, t, cards, card, palette, option, expectTotal } = await start(
    `${A} AND ${B} AND ${C}`,
  );
  const handle = (words: string) => card(words).locator("[data-handle]");
  await drag(tab, handle("Recency"), card("Gender"), 0);
  await expect.poll(() => order(cards)).toBe("Recency Gender City");
  await drag(tab, handle("City"), card("Gender"), 0.5);
  await expect.poll(() => order(cards)).toBe("Recency group Gender City");
  await expectTotal(`${C} AND (${A} OR ${B})`);

  await palette.getByRole("combobox").fill("沉睡");
  await drag(tab, option("Lifecycle = Dormant"), card("City"), 1);
  await expect.poll(() => order(cards)).toBe("Recency group Gender City Lifecycle");
  await expectTotal(`${C} AND (${A} OR ${B} OR lifecycle = '沉睡')`);
  await expectExact(
    tab,
    card("City").locator("[data-count]"),
    page.locator("[data-total] [data-count]"),
  );

  await page.getByRole("button", { name: t("undo") }).click();
  await page.keyboard.press("ControlOrMeta+z");
  await expect.poll(() => order(cards)).toBe("Recency Gender City");
});

test("the keyboard and the menu move cards as the mouse does", async () => {
  const { tab, page, c, cards, card, command, expectTotal } = await start(`${A} AND ${B} AND ${C}`);
  async function press(key: string, announcement: string) {
    await tab.settled();
    await page.keyboard.press(key);
    await page.getByRole("status").getByText(announcement).waitFor({ state: "attached" });
  }
  await card("Gender").locator("[data-handle]").focus();
  await press("Space", "Picked up");
  await press("ArrowDown", "In a new group with: City");
  await press("ArrowDown", c("drag.top", { position: 3 }));
  await press("Space", c("drag.end"));
  await expect.poll(() => order(cards)).toBe("City Gender Recency");

  // The handle keeps the focus, so the same card is picked up again.
  await press("Space", "Picked up: Gender");
  await press("ArrowUp", "In a new group with: City");
  await press("Escape", c("drag.cancel"));
  expect(await order(cards)).toBe("City Gender Recency");
  await press("Space", "Picked up: Gender");
  await press("ArrowDown", "In a new group with: Recency");
  await press("Space", c("drag.end"));
  await expectTotal(`${B} AND (${C} OR ${A})`);

  await command(card("Gender"), c("action.out"));
  await command(card("Gender"), c("action.up"));
  await command(card("Gender"), c("action.join"));
  await expect.poll(() => order(cards)).toBe("group City Gender Recency");
  await expectTotal(`(${B} OR ${A}) AND ${C}`);
});

test("hostile names and values stay text", async () => {
  const tag = await hostileTag();
  const { page, add, card, switchTo, expectTotal } = await start();
  await add("onerror", `${HOSTILE} = ${HOSTILE}`);
  await card(`${HOSTILE} is ${HOSTILE}`).waitFor();
  await expectTotal(A);
  await switchTo("text");
  await expect
    .poll(() => page.locator(".cm-content").textContent())
    .toBe(`${tag} = '${HOSTILE.replaceAll("'", "''")}'`);
});

test("a marketer of one store counts only its customers", async () => {
  const { page, t, expectTotal } = await start(A, "scoped");
  await expectTotal(`${scope} AND ${A}`);
  const expected = [await count(scope), await count(`${scope} AND ${A}`)];
  await expect
    .poll(() => countsIn(page.getByRole("list", { name: t("waterfall") })))
    .toEqual(expected);
});
