// A tag's page: its numbers, runs, failures, versions and deletion.
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { SegmentService } from "../src/api/gen/tagma/segment/v1/segment_service_pb";
import {
  CancelRunRequestSchema,
  ListRunsResponseSchema,
  RunState,
  TagService,
} from "../src/api/gen/tagma/tag/v1/tag_service_pb";
import { paths } from "../src/app/paths";
import { useT } from "../src/features/tag-detail/texts";
import { useCommon } from "../src/i18n";
import { api, count, HOSTILE, languages, open, scope, type Tab } from "./harness";
import { expectExact, hostileTag } from "./harness/people";
import {
  cliNumbers,
  pageNumbers,
  publishTag,
  saveTag,
  storedTag,
  temporaryName,
} from "./harness/tags";

const button = ({ page }: Tab, name: string) => page.getByRole("button", { name, exact: true });
const layer = (when: string) => ({
  kind: "category",
  refresh: "manual" as const,
  rules: [{ when, value: "yes" }],
});

test.each(languages)("the numbers equal the CLI's and open their people (%s)", async (language) => {
  const tab = await open({ language, user: "marketer", path: paths.tag("lifecycle") });
  for (const tag of ["lifecycle", "recency"]) {
    await tab.visit(paths.tag(tag));
    expect(await pageNumbers(tab)).toEqual(await cliNumbers(tag));
    const numbers = tab.page.locator("main button[data-count]");
    await expectExact(tab, numbers.first(), numbers.nth(2), numbers.last());
    expect(await tab.axe()).toEqual([]);
  }
  // The demo's tags come from files.
  await tab.page.getByText(useT.in(language)("origin.repository")).waitFor();
  expect(
    await tab.page.getByRole("link", { name: useCommon.in(language)("edit"), exact: true }).count(),
  ).toBe(0);
});

test("a marketer with a row scope sees only that store's people", async () => {
  const tab = await open({ user: "scoped", path: paths.tag("city") });
  const [withValue = 0, without = 0] = await pageNumbers(tab);
  expect(withValue).toBe(await count(`city IS NOT NULL AND ${scope}`));
  expect(withValue + without).toBe(await count(scope));
  expect(await button(tab, useT.in("zh")("run")).count()).toBe(0);
});

test("a number tag's total and mean are those of the people in the row scope", async () => {
  const tab = await open({ user: "scoped", path: paths.tag("recency") });
  const expression = { case: "expr", value: `recency IS NOT NULL AND ${scope}` } as const;
  const members = api(SegmentService).members({ expression, with: ["recency"], asText: true });
  const values: number[] = [];
  for await (const { rows } of members)
    values.push(...rows.map(({ cells }) => Number(cells[1]?.text)));
  const total = values.reduce((sum, value) => sum + value, 0);
  const figure = async (key: string) =>
    (await tab.page.locator(`[data-figure=${key}] dd`).textContent())?.replaceAll(",", "");
  expect(await figure("sum")).toBe(String(total));
  expect(Number(await figure("mean"))).toBeCloseTo(total / values.length, 2);
  const [withValue, , ...bins] = await pageNumbers(tab);
  expect(withValue).toBe(values.length);
  expect(bins.reduce((sum, people) => sum + people, 0)).toBe(values.length);
  expect(await tab.axe()).toEqual([]);
});

test.each(languages)("a tag is run, fails its test, and is rolled back (%s)", async (language) => {
  const t = useT.in(language);
  const name = temporaryName();
  await saveTag(name, layer("gender = 'female'"));
  const tab = await open({ language, user: "marketer", path: paths.tag(name) });
  const { page } = tab;
  const covered = async () => (await pageNumbers(tab))[0];
  const women = await count("gender = 'female'");
  await page.getByText(t("neverRun"), { exact: true }).waitFor();
  expect(await tab.axe()).toEqual([]);
  await button(tab, t("run")).click();
  expect(await covered()).toBe(women);

  await saveTag(name, { ...layer("gender = 'male'"), tests: [{ accepted: ["no"] }] });
  await button(tab, t("run")).click();
  const failure = page.getByRole("alert").filter({ hasText: t("failing.live", { version: 1 }) });
  await failure.locator('a[href^="/people/"]').first().waitFor();
  expect(await covered()).toBe(women);
  expect(await tab.axe()).toEqual([]);

  await saveTag(name, layer("gender = 'male'"));
  await button(tab, t("run")).click();
  await expect.poll(covered).toBe(await count("gender = 'male'"));
  await button(tab, t("rollback.label", { version: 1 })).click();
  await button(tab, t("rollback")).click();
  await expect.poll(covered).toBe(women);
  expect((await api(TagService).show({ name })).tag?.newest).toMatchObject({
    version: 3n,
    rolledBackTo: 1n,
  });
});

test("a run in progress shows its progress, and can be cancelled", async () => {
  const t = useT.in("en");
  const name = temporaryName();
  await saveTag(name, layer("TRUE"));
  const tab = await open({ language: "en", user: "engineer" });
  // A real run on the demo ends before it can be cancelled, so the test plays one.
  const run = {
    run: 77n,
    state: RunState.RUNNING,
    tags: [name],
    tagCount: 1,
    asOfUnixUs: 1n,
    shardsDone: 1,
    shards: 4,
  };
  const contentType = "application/proto";
  await tab.page.route("**/*.TagService/ListRuns", (route) => {
    const runs = create(ListRunsResponseSchema, { runs: [run] });
    return route.fulfill({
      contentType,
      body: Buffer.from(toBinary(ListRunsResponseSchema, runs)),
    });
  });
  await tab.page.route("**/*.TagService/CancelRun", (route) => {
    const request = fromBinary(
      CancelRunRequestSchema,
      route.request().postDataBuffer() ?? Buffer.of(),
    );
    if (request.run === run.run) run.state = RunState.CANCELLED;
    return route.fulfill({ contentType, body: "" });
  });
  await tab.visit(paths.tag(name));
  await tab.page.getByText(t("running.shards", { done: 1, total: 4 })).waitFor();
  expect(await tab.axe()).toEqual([]);
  await button(tab, t("cancel")).click();
  await button(tab, t("cancel.confirm")).click();
  await tab.page.getByText(t("cancelled")).waitFor();
  expect(await button(tab, t("run")).isEnabled()).toBe(true);
});

test("a tag that is read cannot be deleted, and links to its reader", async () => {
  const common = useCommon.in("en");
  const [name, reader] = [temporaryName(), temporaryName()];
  await publishTag(name, layer("TRUE"));
  await saveTag(reader, layer(`${name} = 'yes'`));
  const tab = await open({ language: "en", user: "marketer", path: paths.tag(name) });
  async function askToDelete() {
    await tab.settled();
    await button(tab, common("more")).click();
    await tab.page.getByRole("menuitem", { name: common("delete") }).click();
  }
  await askToDelete();
  expect(await button(tab, common("delete")).isDisabled()).toBe(true);
  await tab.page.getByRole("dialog").getByRole("link", { name: reader }).click();
  await tab.page.getByRole("heading", { name: reader }).waitFor();
  await askToDelete();
  await button(tab, common("delete")).click();
  await tab.page.waitForURL(`**${paths.tags()}`);
  expect(await storedTag(reader)).toBeUndefined();
  await tab.visit(paths.tag(reader));
  await tab.page.getByText(useT.in("en")("notFound")).waitFor();
});

test.each(languages)("hostile names and values stay text (%s)", async (language) => {
  const tab = await open({ language, path: paths.tag(await hostileTag()) });
  const { page } = tab;
  await page.getByRole("rowheader", { name: HOSTILE, exact: true }).waitFor();
  expect(await page.getByRole("heading", { level: 1 }).textContent()).toBe(HOSTILE);
  await page.locator("dt").getByText(HOSTILE, { exact: true }).waitFor();
  await page.getByText("YAML", { exact: true }).click();
  expect(await page.locator("main pre").textContent()).toContain("<script>alert(2)</script>");
  expect(await page.locator("main :is(img, script)").count()).toBe(0);
});
