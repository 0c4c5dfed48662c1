// Customers by name: their list and its search, and the call link of a task, after a plain load.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { paths } from "@/app/paths";
import { useT as usePanelT } from "@/features/people-panel/texts";
import { useT } from "@/features/person/texts";
import { useT as useTaskT } from "@/features/tasks/texts";
import { clientOf, cliOf, HOSTILE, languages, open, startServer } from "./harness";

const PEOPLE = 45;
const NAMES = ["王芳", "王芳", HOSTILE, "赵敏"];

const DOCUMENTS = `
{identifier: card, priority: 1}
---
{identifier: phone, normalize: phone, region: CN, priority: 2}
---
{table: members, kind: attributes, identifiers: {card: card, phone: mobile},
 columns: {name: text, city: text}}
---
{tag: name, kind: text, text: name, source: members.name}
---
{tag: city, kind: category, source: members.city, display: {zh: 城市, en: City}}`;

const CAMPAIGN = `
{channel: texts, kind: sandbox, address: members.mobile}
---
{campaign: calls, audience: "city = '杭州'", start: {once: true},
 steps: [{task: {assignee: city, reason: 已有 90 天未到店, due: 2d}}]}`;

let server: Awaited<ReturnType<typeof startServer>>;
const cli = <T>(...args: string[]) => cliOf<T>(server, ...args);
const apply = (text: string) =>
  clientOf(server, CatalogService).apply({ files: [{ name: "all.yaml", text }] });

beforeAll(async () => {
  server = await startServer();
  await apply(DOCUMENTS);
  const rows = Array.from({ length: PEOPLE }, (_, n) => {
    const name = (NAMES[n] ?? `李${n}`).replaceAll('"', '""');
    return `C${n},${n === 3 ? "" : 13800138000 + n},"${name}",${n < 4 ? "杭州" : "上海"}`;
  });
  const directory = await mkdtemp(join(tmpdir(), "tagma-people-"));
  const file = join(directory, "members.csv");
  await writeFile(file, ["card,mobile,name,city", ...rows].join("\n"));
  await cli("load", file, "--table", "members");
  await rm(directory, { recursive: true });
  await cli("tag", "run");
  await apply(CAMPAIGN);
  await cli("campaign", "start", "calls");
  const assigned = async () => expect(await cli("task", "list")).toMatchObject({ total: 4 });
  await vi.waitFor(assigned, { timeout: 45_000, interval: 200 });
  // An earlier opt-out would prevent the task.
  await cli("consent", "set", "texts", "opted_out", "13800138001");
});
afterAll(() => server?.stop());

test.each(languages)("the list of people is paged and searched (%s)", async (language) => {
  const t = useT.in(language);
  const tab = await open({ server, user: null, language, path: paths.people() });
  const { page } = tab;
  const names = () => page.getByRole("table").getByRole("link").allTextContents();
  async function search(text: string) {
    await page.getByRole("textbox", { name: t("list.search") }).fill(text);
    await page.keyboard.press("Enter");
  }
  const seen = [];
  for (const [from, to] of [
    [1, 20],
    [21, 40],
    [41, 45],
  ] as const) {
    await page.getByText(t("list.rangeOf", { from, to, total: PEOPLE })).waitFor();
    await page.locator('[aria-busy="true"]').waitFor({ state: "detached" });
    seen.push(...(await names()));
    if (to < PEOPLE) await page.getByRole("button", { name: t("list.next") }).click();
  }
  const all = Array.from({ length: PEOPLE }, (_, n) => NAMES[n] ?? `李${n}`);
  expect(seen.sort()).toEqual(all.sort());
  expect(await tab.axe()).toEqual([]);

  await search("王");
  await expect.poll(names).toEqual(["王芳", "王芳"]);
  await search("8002");
  await expect.poll(names).toEqual([HOSTILE]);
  await page.getByRole("cell", { name: "138 **** 8002" }).waitFor();
  await search("38002");
  await page.getByText(t("list.none.digits")).waitFor();
  expect(await tab.axe()).toEqual([]);
  await search("赵");
  await page.getByRole("cell", { name: t("list.noPhone") }).waitFor();
  await search("13800138010");
  await page.getByRole("heading", { name: "李10", level: 1 }).waitFor();
  expect(page.url()).not.toContain("8010");
});

test("a page of members gets its names with one request", async () => {
  const tab = await open({ server, user: null, language: "en", path: paths.people() });
  const requests: string[] = [];
  tab.page.on("request", (request) => requests.push(request.url()));
  await tab.visit(`${paths.draftAudience({ expr: "TRUE" })}&tab=members`);
  const table = tab.page.getByRole("table", { name: usePanelT.in("en")("members.label") });
  await table.getByRole("link", { name: "李44" }).waitFor();
  expect(requests.filter((url) => url.endsWith("/GetNames"))).toHaveLength(1);
});

test.each(languages)("a task names its person, and links to a call (%s)", async (language) => {
  const t = useTaskT.in(language);
  const viewport = { width: 375, height: 812 };
  const tab = await open({ server, user: null, language, path: paths.tasks(), viewport });
  const { page } = tab;
  const reveal = page.getByRole("button", { name: t("reveal") });
  await page.locator("[data-task]").filter({ hasText: "138 **** 8000" }).click();
  await page.getByRole("heading", { name: "王芳" }).waitFor();
  expect(await page.content()).not.toContain("13800138000");
  await reveal.click();
  const link = page.getByRole("link", { name: t("call"), exact: true });
  expect(await link.getAttribute("href")).toBe("tel:+8613800138000");
  await page.getByText("138 0013 8000").waitFor();
  expect(await tab.axe()).toEqual([]);

  for (const [card, reason] of [
    ["optedOut", "phone.opted_out"],
    ["noPhone", "phone.not_stored"],
  ] as const) {
    await tab.visit(paths.tasks());
    await page
      .locator("[data-task]")
      .filter({ hasText: t(card) })
      .click();
    await page.getByText(t(reason)).waitFor();
    expect(await reveal.count()).toBe(0);
  }
});
