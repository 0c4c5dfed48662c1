// The tag catalogue: search, folders, numbers, templates, and 2,000 tags.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { useT as useBuilderT } from "../src/features/tag-builder/texts";
import { useT } from "../src/features/tags/texts";
import {
  clientOf,
  cliOf,
  count,
  HOSTILE,
  languages,
  open,
  scope,
  startServer,
  type Tab,
} from "./harness";
import { countsIn, expectExact, hostileTag } from "./harness/people";

const rows = ({ page }: Tab) => page.locator("tbody tr:has(a)");
const row = ({ page }: Tab, tag: string) =>
  page.locator(`tbody tr:has(a[href="${paths.tag(tag)}"])`);

test.each(languages)(
  "tags are found by name, initials, value and folder (%s)",
  async (language) => {
    const t = useT.in(language);
    const tab = await open({ language, user: "marketer", path: paths.tags() });
    const { page } = tab;
    const search = page.getByRole("searchbox", { name: t("search") });
    await expect.poll(() => countsIn(row(tab, "city"))).toEqual([await count("city IS NOT NULL")]);
    await expectExact(tab, row(tab, "city").locator("[data-count]"));
    expect(await tab.axe()).toEqual([]);

    for (const text of ["LIFECYC", "smzq", "沉睡"]) {
      await search.fill(text);
      await tab.settled();
      expect(await row(tab, "lifecycle").count(), text).toBe(1);
      expect(await rows(tab).count(), text).toBeLessThan(8);
    }
    await search.fill("杭州");
    await row(tab, "city")
      .getByText(t("matchedValues", { values: "杭州" }))
      .waitFor();

    const folder = page
      .getByRole("navigation", { name: t("folders") })
      .getByRole("button", { name: /^预约/ });
    await folder.click();
    await page.reload();
    await page.getByText(t("filter", { name: t("folder"), value: "预约" })).waitFor();
    await page.getByRole("button", { name: t("clear") }).click();
    await folder.click();
    await row(tab, "reliability").waitFor();
    await expect
      .poll(() => rows(tab).count())
      .toBe(Number(await folder.locator("span").last().textContent()));
  },
);

test("a marketer with a row scope sees that store's coverage, and cannot create tags", async () => {
  const tab = await open({ user: "scoped", path: paths.tags() });
  await expect
    .poll(() => countsIn(row(tab, "city")))
    .toEqual([await count(`city IS NOT NULL AND ${scope}`)]);
  expect(await tab.page.getByRole("link", { name: useT.in("zh")("new") }).count()).toBe(0);
});

test.each(languages)("hostile names and values stay text (%s)", async (language) => {
  const tag = await hostileTag();
  const tab = await open({ language, path: withFragment(paths.tags(), { search: "<script>" }) });
  await row(tab, tag)
    .getByText(useT.in(language)("matchedValues", { values: HOSTILE }))
    .waitFor();
  await tab.settled();
  expect(await row(tab, tag).getByRole("link").textContent()).toBe(HOSTILE);
  expect(await tab.page.locator("main :is(img, script)").count()).toBe(0);
});

test("an empty catalogue offers templates, and 2,000 tags need few rows and requests", async () => {
  const server = await startServer({ flags: ["--shards", "1"] });
  onTestFinished(server.stop);
  const directory = await mkdtemp(join(tmpdir(), "tagma-tags-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, "members.csv");
  await writeFile(file, "customer,city\nc1,上海\nc2,杭州\nc3,\n");
  await cliOf(
    server,
    "load",
    file,
    "--table",
    "members",
    "--kind",
    "attributes",
    "--id",
    "customer",
    "--create",
  );

  for (const language of languages) {
    const tab = await open({ server, language, path: paths.tags() });
    expect(await tab.axe()).toEqual([]);
    await tab.page.getByRole("link", { name: useT.in(language)("template.favourites") }).click();
    expect(
      await tab.page
        .getByRole("radio", { name: useBuilderT.in(language)("method.preference") })
        .isChecked(),
    ).toBe(true);
  }

  const names = Array.from({ length: 2000 }, (_, index) => `t${String(index).padStart(4, "0")}`);
  const documents = names.map(
    (name, index) =>
      `tag: ${name}\nkind: category\nsource: members.city\nrefresh: manual\n` +
      `category: a${index % 20}/b${index % 7}\n`,
  );
  await clientOf(server, CatalogService).apply({
    files: [{ name: "tags.yaml", text: documents.join("---\n") }],
  });
  // Running all of them is slow in a debug build. Every page of the list still has some numbers.
  const published = names.filter((_, index) => index < 30 || index % 20 === 19);
  await cliOf(server, "--request-timeout", "3m", "tag", "run", ...published);

  for (const language of languages) {
    const t = useT.in(language);
    const tab = await open({ server, language, path: paths.tags() });
    const { page } = tab;
    const calls = () => page.evaluate(() => Number(sessionStorage.getItem("calls")));
    await page.addInitScript(() => {
      const { fetch } = window;
      window.fetch = (...request) => {
        sessionStorage.setItem("calls", String(Number(sessionStorage.getItem("calls")) + 1));
        return fetch(...request);
      };
    });
    await page.reload();
    await expect.poll(() => countsIn(row(tab, "t0000"))).toEqual([2]);
    await page.getByText(t("found", { count: 2000 })).waitFor();
    expect(await rows(tab).count()).toBeLessThan(50);
    const onLoad = await calls();
    expect(onLoad).toBeLessThanOrEqual(15);

    await page.locator("section:has(> table)").evaluate(async (scroller) => {
      for (let step = 1; step <= 20; step += 1) {
        scroller.scrollTop = (scroller.scrollHeight * step) / 20;
        await new Promise(requestAnimationFrame);
      }
    });
    await expect.poll(() => countsIn(row(tab, "t1999"))).toEqual([2]);
    expect(await rows(tab).count()).toBeLessThan(50);
    // At most one pair of requests for each place where scrolling paused, and none per row.
    expect((await calls()) - onLoad).toBeLessThanOrEqual(40);

    await page.getByRole("searchbox", { name: t("search") }).fill("t123");
    await expect.poll(() => rows(tab).count()).toBe(10);
    expect(await tab.axe()).toEqual([]);
  }
});
