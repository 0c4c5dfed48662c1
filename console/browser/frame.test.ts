// What all screens share: the overview, search, roles, translated errors and lost connections.
import { expect, onTestFinished, test } from "vitest";
import { paths } from "../src/app/paths";
import { useT } from "../src/app/texts";
import { useT as useOverviewT } from "../src/features/overview/texts";
import { count, languages, oneidIn, open, startServer } from "./harness";
import { builderOf } from "./harness/builder";

test.each(languages)(
  "the overview's numbers equal the CLI's, and open their people (%s)",
  async (language) => {
    const tab = await open({ language, user: "marketer" });
    const { page } = tab;
    await expect
      .poll(() => page.locator("[data-count]").first().getAttribute("data-count"))
      .toBe(String(await count("TRUE")));
    const hasText = language === "zh" ? "沉睡" : "Dormant";
    const dormant = page.getByRole("listitem").filter({ hasText }).getByRole("button");
    const expected = String(await count("lifecycle = '沉睡'"));
    expect(await dormant.getAttribute("data-count")).toBe(expected);
    await dormant.click();
    await expect.poll(() => page.getByRole("dialog").innerText()).toContain(expected);
    await page.goBack();
    await page.getByRole("dialog").waitFor({ state: "detached" });
  },
);

test("Ctrl+K finds a tag by its pinyin initials", async () => {
  const tab = await open();
  await tab.settled();
  await tab.page.keyboard.press("Control+k");
  await tab.page
    .getByRole("dialog")
    .getByPlaceholder(useT.in("zh")("search.placeholder"))
    .fill("smzq");
  await tab.page.getByRole("dialog").getByRole("button", { name: "生命周期 lifecycle" }).waitFor();
  expect(await tab.axe()).toEqual([]);
  await tab.page.keyboard.press("Enter");
  await tab.page.getByRole("heading", { level: 1, name: "生命周期" }).waitFor();
  expect(new URL(tab.page.url()).pathname).toBe(paths.tag("lifecycle"));
  expect(await tab.clicks()).toBe(0);
});

test("store staff start at their tasks, and are offered nothing else", async () => {
  const t = useT.in("en");
  const tab = await open({ language: "en", user: "staff" });
  await tab.page.waitForURL(paths.tasks());
  const links = await tab.page
    .getByRole("navigation", { name: t("navigation") })
    .getByRole("link")
    .allInnerTexts();
  expect(links).toEqual([t("tags"), t("people"), t("tasks"), t("settings")]);
  await tab.visit(paths.sql());
  await tab.page.getByText(t("denied.title")).waitFor();
});

test("an admin's sidebar has nine entries, and opens the group of the current screen", async () => {
  const t = useT.in("zh");
  const tab = await open({ viewport: { width: 1440, height: 720 } });
  const { page } = tab;
  const sidebar = page.getByRole("navigation", { name: t("navigation") });
  await expect
    .poll(() => sidebar.locator("a, [aria-expanded]:not([aria-haspopup])").count())
    .toBe(9);
  await sidebar.getByRole("button", { name: t("data"), exact: true }).click();
  await sidebar.getByRole("link", { name: t("sql") }).click();
  await page.waitForURL(paths.sql());
  await tab.visit(paths.funnel());
  expect(await sidebar.locator("[aria-current]").innerText()).toBe(t("funnel"));
  expect(await sidebar.getByRole("link", { name: t("sql") }).count()).toBe(0);
  expect(await sidebar.evaluate((nav) => nav.scrollHeight - nav.clientHeight)).toBe(0);
});

test("the server's errors and warnings are shown in Chinese", async () => {
  const { page, visit } = await open({ path: paths.draftAudience({ expr: "gendr = 'f'" }) });
  await page.getByText("标签“gendr”不存在，是否想用“gender”？").first().waitFor();
  await visit(paths.audienceBuilder({ expr: "city = '亚特兰蒂斯'" }));
  await page.getByText("没有客户的标签“city”取值为“亚特兰蒂斯”").first().waitFor();
});

test("a draft survives a lost connection", async () => {
  const tab = await open({ path: paths.audienceBuilder({ expr: "city = '上海'" }) });
  const [builder, expected] = [builderOf(tab.page, "zh"), await count("city = '上海'")];
  await expect.poll(builder.total).toBe(expected);
  await tab.page.context().setOffline(true);
  await tab.page.getByRole("button", { name: "刷新于" }).click();
  await tab.page.getByText("无法连接服务器").first().waitFor();
  expect(await builder.cards.count()).toBeGreaterThan(0);
  await tab.page.context().setOffline(false);
  await expect.poll(builder.total).toBe(expected);
  expect(
    tab.errors.splice(0).filter((error) => !error.includes("ERR_INTERNET_DISCONNECTED")),
  ).toEqual([]);
});

test("a new server needs no sign-in, and offers the first steps", async () => {
  const server = await startServer({ flags: ["--shards", "1"] });
  onTestFinished(server.stop);
  const tab = await open({ server });
  await tab.page.getByRole("link", { name: useOverviewT.in("zh")("start.load") }).waitFor();
  expect(await tab.axe()).toEqual([]);
  for (const path of [
    paths.audiences(),
    paths.audienceBuilder(),
    paths.tags(),
    paths.funnel(),
    paths.sources(),
  ]) {
    await tab.visit(path);
    expect(await tab.page.getByRole("alert").allInnerTexts(), path).toEqual([]);
  }
});

test("technical terms are in the advanced view, which each user switches", async () => {
  const t = useT.in("zh");
  const path = paths.tag("city");
  const engineer = await open({ user: "engineer", advanced: false, path });
  await engineer.page.getByText("YAML", { exact: true }).waitFor();

  const tab = await open({ user: "marketer", advanced: false });
  const { page } = tab;
  const person = paths.person(await oneidIn("customer_name IS NOT NULL"));
  for (const screen of [paths.tags(), person, path]) {
    await tab.visit(screen);
    expect(await page.getByRole("main").innerText()).not.toMatch(/PSI|枚举|YAML|OneID|\bcity\b/);
  }
  await page.getByRole("button", { name: t("view") }).click();
  await page.getByRole("menuitem", { name: t("view.advanced") }).click();
  await page.getByText("YAML", { exact: true }).waitFor();
  await page.reload();
  await page.getByText("YAML", { exact: true }).waitFor();
});

test("on a phone, a list's rows are cards that need no scrolling sideways", async () => {
  const tab = await open({ viewport: { width: 390, height: 844 } });
  for (const screen of [paths.people(), paths.tags(), paths.audiences()]) {
    await tab.visit(screen);
    const table = tab.page.getByRole("table");
    expect(await table.evaluate(({ scrollWidth }) => scrollWidth)).toBeLessThanOrEqual(390);
    const name = await table.getByRole("link").first().boundingBox();
    expect(name?.height, "a name on one line").toBeLessThan(30);
    expect(await tab.axe()).toEqual([]);
  }
});
