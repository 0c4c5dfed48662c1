// Every screen in both languages and themes, and as a marketer who is limited to one store.
import { join } from "node:path";
import { expect, test } from "vitest";
import { SegmentService } from "../src/api/gen/tagma/segment/v1/segment_service_pb";
import { api, count, languages, oneidIn, open, scope } from "./harness";
import { screens } from "./harness/screens";

const looks = languages.flatMap((language) =>
  (["light", "dark"] as const).map((theme) => ({ language, theme })),
);

/** A OneID of shard 4 has the same shape, but its low 32 bits are a small ordinal. */
function wholePhoneNumbers(text: string): string[] {
  const found = text.match(/(?<!\d)(?:86)?1[3-9]\d{9}(?!\d)/g) ?? [];
  return found.filter((digits) => Number(digits) % 2 ** 32 > 100_000);
}

test.each(looks)("every screen passes axe: $language, $theme", async ({ language, theme }) => {
  const tab = await open({ language, theme });
  await tab.settled();
  for (const [name, path] of Object.entries(screens(await oneidIn("recency > 0")))) {
    await tab.visit(path);
    expect.soft(await tab.axe(), name).toEqual([]);
    expect.soft(await tab.page.getByRole("alert").allInnerTexts(), name).toEqual([]);
    expect
      .soft(await tab.page.locator("body").innerText(), name)
      .not.toMatch(/\{\{|undefined|NaN|\[object/);
    const directory = process.env.TAGMA_SCREENSHOTS;
    if (directory)
      await tab.page.screenshot({ path: join(directory, `${name}-${language}-${theme}.png`) });
  }
});

test("a scoped marketer sees only their store's people, with masked phone numbers", async () => {
  const [visible, all] = [await count(scope), await count("TRUE")];
  expect(visible).toBeLessThan(all / 2);
  const tab = await open({ user: "scoped" });
  const { page } = tab;
  const counts = () =>
    page
      .locator("[data-count]")
      .evaluateAll((found) => found.map((each) => Number(each.getAttribute("data-count"))));
  await expect.poll(async () => (await counts())[0]).toBe(visible);

  const linked = new Set<string>();
  const own = await oneidIn(`${scope} AND member_level IS NOT NULL`);
  for (const [name, path] of Object.entries(screens(own))) {
    await tab.visit(path);
    const text = await page.locator("body").innerText();
    expect.soft(wholePhoneNumbers(text), name).toEqual([]);
    expect.soft(text, name).not.toContain(all.toLocaleString("en-US"));
    expect.soft(Math.max(0, ...(await counts())), name).toBeLessThanOrEqual(visible);
    expect.soft(await page.getByRole("alert").allInnerTexts(), name).toEqual([]);
    if (name === "person") expect.soft(text).toMatch(/\d{3}\*{4}\d{4}/);
    const links = await page
      .locator('a[href^="/people/"]')
      .evaluateAll((found) => found.map((each) => each.getAttribute("href")));
    for (const link of links) linked.add(/\d+/.exec(link ?? "")?.[0] ?? own);
  }
  expect(linked.size).toBeGreaterThan(1);
  const { people } = await api(SegmentService).containsMany({
    exprs: [scope],
    people: [...linked].map((oneid) => `oneid:${oneid}`),
  });
  expect(people.filter(({ contains }) => !contains[0])).toEqual([]);

  await tab.visit(`/people/${await oneidIn(`NOT ${scope} AND member_level IS NOT NULL`)}`);
  expect(await page.locator("main").innerText()).not.toMatch(/\*{4}/);
});
