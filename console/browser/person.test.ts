// People: search, profile, timeline, identity corrections and the template editor.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { ProfileService } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { useT } from "@/features/person/texts";
import { useCommon } from "@/i18n/common";
import { api, cli, HOSTILE, languages, open, scope, type Tab, unique } from "./harness";

interface Profile {
  tags: { name: string; value: string | null }[];
  identifiers: { type: string; value: string }[];
}

const en = useT.in("en");

const tagsWithValue = ({ tags }: { tags: { name: string; value?: string }[] }) =>
  tags.flatMap(({ name, value }) => (value === undefined ? [] : [name])).sort();

/** The first member of an audience who has a phone number. */
async function someone(expr: string) {
  const expression = { case: "expr", value: expr } as const;
  const request = { expression, identifiers: ["phone"], limit: 100n, asText: true };
  for await (const { rows } of api(SegmentService).members(request)) {
    for (const { cells } of rows) {
      const [oneid, phone] = [cells[0]?.text, cells[1]?.items[0]];
      if (oneid && phone) return { oneid, phone };
    }
  }
  throw new Error(`no phone number in ${expr}`);
}

async function find({ page }: Tab, value: string, label = en("list.search")) {
  await page.getByRole("textbox", { name: label }).fill(value);
  await page.keyboard.press("Enter");
}

/** Two people in a table of their own. The first has 60 rows and a hostile identifier. */
async function loadTwoPeople() {
  const table = unique("notes");
  const text = `{table: ${table}, kind: events, time: at, event: kind,
    identifiers: {phone: mobile, unionid: account}, columns: {note: text}}`;
  await api(CatalogService).apply({ files: [{ name: "table.yaml", text }] });
  const directory = await mkdtemp(join(tmpdir(), "tagma-person-"));
  onTestFinished(async () => {
    await rm(directory, { recursive: true });
    await cli("table", "delete", table, "--purge");
  });
  const number = () => `199${String(Math.random()).slice(2, 10)}`;
  const [first, second, account] = [number(), number(), `${table}${HOSTILE}`];
  const quoted = (cell: string) => `"${cell.replaceAll('"', '""')}"`;
  const rows = Array.from({ length: 60 }, (_, minute) => {
    const at = `2026-03-01T02:${String(minute).padStart(2, "0")}:00Z`;
    return [first, account, at, HOSTILE, `note ${minute}`].map(quoted).join();
  });
  const file = join(directory, "notes.csv");
  const lines = [
    "mobile,account,at,kind,note",
    ...rows,
    `${second},,2026-02-01T02:00:00Z,call,old`,
  ];
  await writeFile(file, lines.join("\n"));
  await cli("load", file, "--table", table);
  return { first, second, account };
}

test.each(languages)("staff find a person and read the CLI's values (%s)", async (language) => {
  const t = useT.in(language);
  const { oneid, phone } = await someone(
    "city IS NOT NULL AND first_touch_on IS NOT NULL AND lifetime_value IS NOT NULL",
  );
  const tab = await open({ language, user: "staff", path: "/people" });
  const { page } = tab;
  await find(tab, "nobody", t("list.search"));
  await page.getByText(t("list.none", { value: "nobody" })).waitFor();

  await find(tab, phone, t("list.search"));
  await page.waitForURL(`/people/${oneid}`);
  const profile = await cli<Profile>("profile", `oneid:${oneid}`);
  const city = profile.tags.find(({ name }) => name === "city")?.value;
  expect(await page.locator("[data-tag=city] dd span").first().textContent()).toBe(city);
  expect(await tab.clicks()).toBe(0);
  expect(await tab.axe()).toEqual([]);
  expect(page.url() + (await page.content())).not.toContain(phone.slice(-11));

  await page.getByRole("combobox", { name: t("profile.template") }).click();
  await page.getByRole("option", { name: t("profile.everything"), exact: true }).click();
  const request = { person: `oneid:${oneid}`, withoutTemplate: true };
  const response = await page.request.post(`/api/${ProfileService.typeName}/Profile`, {
    data: request,
  });
  const visible = tagsWithValue(await response.json());
  expect(visible).toContain("first_touch_on");
  // Spending is above the clearance of staff.
  expect(tagsWithValue(await api(ProfileService).profile(request))).toContain("lifetime_value");
  expect(visible).not.toContain("lifetime_value");
  const shown = () =>
    page
      .locator("[data-tag]")
      .evaluateAll((all) => all.map((each) => each.getAttribute("data-tag")).sort());
  await expect.poll(shown).toEqual(visible);

  await page.getByRole("tab", { name: t("tab.identity") }).click();
  await expect
    .poll(() => page.locator("[data-kind=identifier]").count())
    .toBe(profile.identifiers.length);
  expect(await page.getByRole("button", { name: t("unbind.confirm") }).count()).toBe(0);
  expect(await tab.axe()).toEqual([]);
});

test.each(languages)("a phone shows a customer's totals and orders (%s)", async (language) => {
  const t = useT.in(language);
  const { oneid } = await someone(
    "EXISTS (SELECT 1 FROM purchase WHERE ts > now() - INTERVAL '20 days')",
  );
  const { rows } = await cli<{ rows: { net: string }[] }>(
    "sql",
    `SELECT sum(net_amount) AS net FROM purchase WHERE oneid = ${oneid}`,
  );
  const tab = await open({
    language,
    path: `/people/${oneid}`,
    viewport: { width: 390, height: 844 },
  });
  const { page } = tab;
  const spend = await page.locator("[data-figure=spend]").innerText();
  expect(Number(spend.replaceAll(",", ""))).toBe(Number(rows[0]?.net));
  await page.getByRole("heading", { name: t("summary.months") }).waitFor();
  await tab.settled();
  expect(await tab.axe()).toEqual([]);

  await page.getByRole("link", { name: t("timeline.all") }).click();
  await tab.settled();
  const order = await page.locator("[data-occurrence]").first().boundingBox();
  expect(order && order.x + order.width).toBeLessThanOrEqual(390);
  expect(await page.getByRole("main").innerText()).not.toMatch(/delivery_outcomes|advanced/);
  expect(await tab.axe()).toEqual([]);
});

test("a marketer of one store finds nobody else, by identifier or by URL", async () => {
  const [inside, outside] = [await someone(scope), await someone(`NOT ${scope}`)];
  const tab = await open({ language: "en", user: "scoped", path: "/people" });
  await find(tab, outside.phone);
  await tab.page.getByText(en("search.scopeHint")).waitFor();
  await find(tab, inside.phone);
  await tab.page.getByText(`****${inside.phone.slice(-4)}`).waitFor();
  await tab.visit(`/people/${outside.oneid}`);
  expect(await tab.page.getByText(en("unknown")).count()).toBe(1);
});

test("an engineer pages through a timeline, merges, unmerges and unbinds", async () => {
  const { first, second, account } = await loadTwoPeople();
  const tab = await open({ language: "en", user: "engineer", path: "/people" });
  const { page } = tab;
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  async function confirm(name: string) {
    await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
  }
  const resolve = async (phone: string) =>
    (await cli<{ oneid: number }>("identity", "resolve", `phone:${phone}`)).oneid;
  const entries = page.locator("[data-table]");

  await find(tab, account);
  await page.getByRole("tab", { name: en("tab.timeline") }).click();
  await expect.poll(() => entries.count()).toBe(50);
  expect(await entries.first().textContent()).toContain(HOSTILE);
  expect(await entries.first().textContent()).toContain("note 59");
  await button(en("timeline.older")).click();
  await page.getByText(en("timeline.end", { count: 60 })).waitFor();
  expect(await tab.axe()).toEqual([]);

  await button(en("merge.open")).click();
  await find(tab, "nobody", en("search.label"));
  await page.getByText(en("search.none", { value: "nobody" })).waitFor();
  expect(await page.getByRole("dialog").locator("dl").textContent()).toContain(
    `phone${en("search.unusable")}`,
  );
  await find(tab, second, en("search.label"));
  await page.getByRole("radio", { checked: true }).waitFor();
  expect(await tab.axe()).toEqual([]);
  await confirm(en("merge.confirm"));
  await page.locator("[data-kind=merged]").waitFor();
  expect(await resolve(second)).toBe(await resolve(first));
  expect(await page.locator("[data-kind=identifier] span").allTextContents()).toContain(account);

  await button(en("unmerge.confirm")).click();
  await confirm(en("unmerge.confirm"));
  await page.getByText(en("identity.undone"), { exact: true }).waitFor();
  expect(await resolve(second)).not.toBe(await resolve(first));

  await tab.visit(`/people/${await resolve(first)}#tab=identity`);
  const row = page.getByRole("row").filter({ hasText: account });
  await row.getByRole("button", { name: en("unbind.confirm") }).click();
  await confirm(en("unbind.confirm"));
  await row.waitFor({ state: "detached" });
  await expect(cli("identity", "resolve", `unionid:${account}`)).rejects.toThrow();
});

test.each(languages)("a template is created, used, edited and deleted (%s)", async (language) => {
  const [t, common, name] = [useT.in(language), useCommon.in(language), unique("card")];
  const saved = async () =>
    (await api(ProfileService).listTemplates({})).templates.find((one) => one.name === name);
  onTestFinished(async () => {
    if (await saved()) await api(DocumentService).deleteDocument({ kind: "template", name });
  });
  const tab = await open({ language, user: "engineer", path: "/people#tab=templates" });
  const { page } = tab;
  const heading = page.getByRole("textbox", { name: t("editor.heading") });
  const saveButton = page.getByRole("button", { name: common("save"), exact: true });
  async function save() {
    await saveButton.click();
    await page
      .getByRole("dialog")
      .getByRole("button", { name: common("save") })
      .click();
    await page.getByText(t("templates.hint")).waitFor();
  }
  async function act(action: string) {
    await page.getByRole("button", { name: t("templates.actionsOf", { name }) }).click();
    await page.getByRole("menuitem", { name: action }).click();
  }

  await page.getByRole("link", { name: t("templates.new") }).click();
  await saveButton.click();
  await page.getByText(t("gap.content")).waitFor();
  await page.getByRole("textbox", { name: t("editor.name") }).fill(name);
  await heading.fill(HOSTILE);
  await page.getByRole("combobox", { name: t("editor.tags"), exact: true }).fill("city");
  await page.getByRole("option").first().click();
  await page.reload();
  expect(await heading.inputValue()).toBe(HOSTILE);
  expect(await tab.axe()).toEqual([]);
  await save();
  expect((await saved())?.sections).toMatchObject([{ heading: HOSTILE, tags: ["city"] }]);

  await act(common("edit"));
  await page.getByRole("textbox", { name: t("editor.priority") }).fill("1");
  await save();
  await tab.visit(`/people/${(await someone("city IS NOT NULL")).oneid}`);
  expect(await page.getByRole("heading", { name: HOSTILE }).count()).toBe(1);

  await tab.visit("/people#tab=templates");
  await act(common("delete"));
  await page
    .getByRole("dialog")
    .getByRole("button", { name: common("delete") })
    .click();
  await expect.poll(saved).toBeUndefined();
});
