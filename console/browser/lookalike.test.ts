// A lookalike from an audience to a daily score tag, and from a partner's hashes to a list.
import { createHash } from "node:crypto";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { SegmentService } from "../src/api/gen/tagma/segment/v1/segment_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { useT } from "../src/features/lookalike/texts";
import { useT as usePartnersT } from "../src/features/partners/texts";
import { useCommon } from "../src/i18n";
import { api, cli, count, languages, oneidIn, open, server, type Tab, unique } from "./harness";

const SOURCE = "city IN ('上海', '杭州')";

async function save(tab: Tab, language: (typeof languages)[number], daily: boolean) {
  const [t, common, name] = [useT.in(language), useCommon.in(language), unique("like")];
  await tab.page.getByLabel(t("size"), { exact: true }).fill("123");
  expect(await tab.axe()).toEqual([]);
  await tab.page.getByRole("button", { name: t("save") }).click();
  const dialog = tab.page.getByRole("dialog");
  await dialog.getByLabel(common("name")).fill(name);
  if (daily) await dialog.getByLabel(t("save.daily")).check();
  await dialog.getByRole("button", { name: common("save") }).click();
  await tab.page.getByRole("heading", { name }).waitFor();
  return name;
}

test.each(languages)("a marketer saves a lookalike that refreshes daily (%s)", async (language) => {
  const t = useT.in(language);
  const tab = await open({ language, user: "marketer" });
  const { page } = tab;
  await page.goto(
    server.url + withFragment(paths.draftAudience({ expr: SOURCE }), { tab: "lookalike" }),
  );
  await page.getByText(t("left.defines_source")).waitFor();
  const name = await save(tab, language, true);
  onTestFinished(async () => {
    await cli("delete", "segment", name);
    await cli("tag", "delete", `${name}_score`);
  });
  expect(await count(`segment('${name}') AND NOT (${SOURCE})`)).toBe(123);

  const oneid = await oneidIn(`segment('${name}')`);
  const { person } = await cli<{ person: { score: number } }>(
    "lookalike",
    `--score-tag=${name}_score`,
    `--person=oneid:${oneid}`,
  );
  expect(
    await cli("contains", `${name}_score = ${person.score}`, `--person=oneid:${oneid}`),
  ).toMatchObject({ contains: true });
  await page.goto(server.url + paths.tag(`${name}_score`));
  await page.getByLabel(t("explain.person")).fill(oneid);
  await page.keyboard.press("Enter");
  await page.getByText(t("explain.score", { score: person.score.toLocaleString("en") })).waitFor();
  expect(await tab.axe()).toEqual([]);
});

test.each(languages)("a tag that restates the audience gets a warning (%s)", async (language) => {
  const expr = "EXISTS (SELECT 1 FROM crm_members WHERE level = '普通会员')";
  const tab = await open({ language, user: "marketer" });
  const { page } = tab;
  await page.goto(server.url + withFragment(paths.draftAudience({ expr }), { tab: "lookalike" }));
  await page.getByText(useT.in(language)("auc.suspect")).waitFor();
  const warning = page
    .getByRole("status")
    .filter({ hasText: language === "en" ? "gives the answer away" : "泄露了答案" });
  await warning.waitFor();
  expect(await tab.axe()).toEqual([]);
  const directory = process.env.TAGMA_SCREENSHOTS;
  if (directory) await page.screenshot({ path: join(directory, `lookalike-leak-${language}.png`) });
  const offer = await warning.getByRole("button").innerText();
  await warning.getByRole("button").click();
  await page.waitForURL(/exclude=/);
  await page.getByRole("button", { name: offer, exact: true }).waitFor({ state: "hidden" });
});

test.each(languages)("a marketer matches a partner's list (%s)", async (language) => {
  const [t, name] = [usePartnersT.in(language), unique("gym")];
  const request = {
    expression: { case: "expr", value: SOURCE } as const,
    identifiers: ["phone"],
    asText: true,
  };
  const hashes: string[] = [];
  for await (const { rows } of api(SegmentService).members(request)) {
    const phones = rows.flatMap(({ cells }) => JSON.stringify(cells[1]).match(/\+86\d+/) ?? []);
    hashes.push(...phones.map((phone) => createHash("md5").update(phone.slice(3)).digest("hex")));
  }
  const tab = await open({ language, user: "marketer" });
  const { page } = tab;
  await page.goto(server.url + paths.partners());
  await page.getByRole("button", { name: t("import") }).click();
  await page.locator("input[type=file]").setInputFiles({
    name: `${name}.txt`,
    mimeType: "text/plain",
    buffer: Buffer.from(hashes.join("\n")),
  });
  await page.getByRole("button", { name: t("import.submit"), exact: true }).click();
  await page.getByRole("heading", { name: t("traits") }).waitFor();
  onTestFinished(async () => void (await cli("partner", "delete", name)));
  expect(await page.locator("dd").first().innerText()).toBe(hashes.length.toLocaleString("en"));
  expect(await page.locator("dd button").count()).toBe(0);
  expect(await tab.axe()).toEqual([]);

  await page.getByRole("tab", { name: t("tab.lookalike") }).click();
  const list = await save(tab, language, false);
  onTestFinished(async () => void (await cli("list", "delete", list)));
  expect(await count(`list('${list}')`)).toBe(123);
});
