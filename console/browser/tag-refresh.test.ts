// Tags follow their data, say when they are out of date, and show their values by label.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { paths, withFragment } from "@/app/paths";
import { useT as useSourcesT } from "@/features/sources/texts";
import { useT } from "@/features/tag-builder/texts";
import { useT as useDetailT } from "@/features/tag-detail/texts";
import { useT as useTagsT } from "@/features/tags/texts";
import { clientOf, cliOf, languages, open, startServer } from "./harness";
import { builderOf } from "./harness/builder";
import { pageNumbers } from "./harness/tags";
import { chooseFile } from "./harness/uploads";

const day = (ago: number) => new Date(Date.now() - ago * 86_400_000).toISOString().slice(0, 10);

/** Ten customers who bought long ago, and two recently. The latest order of `c0` was refunded. */
async function shop() {
  const server = await startServer({ flags: ["--shards", "1"] });
  onTestFinished(server.stop);
  const directory = await mkdtemp(join(tmpdir(), "tagma-refresh-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  async function sell(rows: string[], ...flags: string[]) {
    const file = join(directory, `${rows.length}.csv`);
    await writeFile(file, ["customer,at,quantity,amount,status", ...rows].join("\n"));
    await cliOf(server, "load", file, "--table", "orders", ...flags);
  }
  const old = Array.from({ length: 10 }, (_, index) => `c${index},${day(200)},1,10.50,paid`);
  const recent = ["d1", "d2"].map((id) => `${id},${day(3)},2,900.00,paid`);
  const create = ["--id", "customer", "--time", "at", "--create"];
  await sell([...old, ...recent, `c0,${day(2)},1,10.50,refunded`], ...create);
  const apply = (...documents: object[]) =>
    clientOf(server, CatalogService).apply({
      edits: documents.map((keys) => ({ json: JSON.stringify(keys) })),
    });
  return { server, sell, apply };
}

test.each(languages)("an RFM audience needs no entry and follows a load (%s)", async (language) => {
  const { server, sell, apply } = await shop();
  const status = { value: "status", counted: ["paid"], refunded: ["refunded"] };
  await apply({
    business_event: "purchase",
    kind: "purchase",
    sources: [{ table: "orders", amount: "amount", status }],
  });
  const t = useT.in(language);
  const path = withFragment(paths.tagBuilder(), { template: "rfm" });
  const tab = await open({ server, language, path });
  await tab.page.getByRole("button", { name: t("publish"), exact: true }).click();
  expect(await pageNumbers(tab)).toEqual([12, 0, 2, 10]);

  const [tag] = (await clientOf(server, TagService).list({})).tags;
  const expr = `"${tag?.name}" IN ('${t("class.7")}', '${t("class.8")}')`;
  await apply({ segment: "dormant", expr });
  await tab.visit(paths.audience("dormant"));
  // The tab's list of audiences is older than this one.
  await tab.page.reload();
  const size = () => tab.page.getByTestId("audience-size").textContent();
  await expect.poll(size).toBe("10");
  await sell(["c1", "c2", "c3"].map((id) => `${id},${day(1)},1,10.50,paid`));
  await expect.poll(size, { timeout: 30_000 }).toBe("7");
  await expect.poll(() => tab.page.locator("[data-stale-tags]").count()).toBe(0);
});

test("the list of audiences follows the tag runs after an upload and its undo", async () => {
  const { server, apply } = await shop();
  const t = useSourcesT.in("en");
  const aggregate = { table: "orders", function: "count" };
  await apply(
    { tag: "bought", aggregate, refresh: "on_load" },
    { segment: "once", expr: "bought = 1" },
  );
  const version = async () => (await clientOf(server, TagService).list({})).tags[0]?.newest;
  await expect.poll(version).toBeDefined();
  const tab = await open({ server, language: "en", path: paths.upload() });
  const { page } = tab;
  const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const size = () =>
    page.getByRole("row", { name: "once" }).locator("[data-count]").getAttribute("data-count");

  const file = "new.csv";
  const rows = `customer,at,quantity,amount,status\nc1,${day(1)},1,10.50,paid`;
  await chooseFile(tab, t("drop.choose"), file, Buffer.from(rows));
  await click(t("load.start"));
  await page.getByText(t("report.done", { file })).waitFor();
  await tab.visit(paths.audiences());
  await expect.poll(size).toBe("10");

  await tab.visit("/sources#tab=loads");
  await click(t("undo.of", { file }));
  await click(t("undo.confirm"));
  await page.getByRole("cell", { name: t("loads.undone") }).waitFor();
  await tab.visit(paths.audiences());
  await expect.poll(size).toBe("11");
});

test.each(languages)("a stale tag says so wherever it is used (%s)", async (language) => {
  const { server, sell, apply } = await shop();
  const [words, detail] = [useTagsT.in(language), useDetailT.in(language)];
  const aggregate = { table: "orders", function: "count" };
  await apply(
    { tag: "bought", aggregate, refresh: "manual" },
    { segment: "again", expr: "bought > 1" },
  );
  await cliOf(server, "tag", "run");
  await sell([`c1,${day(1)},1,10.50,paid`]);
  const people = { expr: "segment('again')" };
  const tab = await open({ server, language, path: paths.tags() });
  const { page } = tab;
  await page.getByRole("cell", { name: words("state.stale") }).waitFor();
  const places = [
    paths.audienceBuilder(people),
    paths.deliver(people, ""),
    paths.audience("again"),
  ];
  for (const path of places) {
    await tab.visit(path);
    await page.locator("[data-stale-tags]").getByRole("link", { name: "bought" }).waitFor();
    expect(await tab.axe()).toEqual([]);
  }
  await page.locator("[data-stale-tags]").getByRole("link").click();
  await page.getByText(detail("cause.data")).waitFor();
  expect(await tab.axe()).toEqual([]);
  await page.getByRole("button", { name: detail("run"), exact: true }).click();
  await page.locator("[data-figure=sum]").getByText("14", { exact: true }).waitFor();
  expect(await page.getByText(detail("cause.data")).count()).toBe(0);
});

test("labels and order are edited without a run, and are used in conditions", async () => {
  const { server, apply } = await shop();
  const t = useT.in("zh");
  await apply({ tag: "state", last: { table: "orders", column: "status" }, refresh: "on_load" });
  const tab = await open({ server, language: "zh", path: paths.tag("state") });
  const { page } = tab;
  expect(await pageNumbers(tab)).toEqual([12, 0, 11, 1]);
  await tab.visit(paths.tagBuilder({ edit: "state" }));
  await page.getByText(t("values.list"), { exact: true }).click();
  await page.getByLabel(t("values.zh.of", { value: "refunded" })).fill("已退款");
  await page.getByRole("button", { name: t("values.up", { value: "refunded" }) }).click();
  expect(await tab.axe()).toEqual([]);
  await page.getByRole("button", { name: t("review"), exact: true }).click();
  await page.getByRole("button", { name: t("confirm"), exact: true }).click();
  await page.getByText(t("saved", { name: "state" })).waitFor();
  expect(await pageNumbers(tab)).toEqual([12, 0, 1, 11]);
  expect(await page.getByRole("rowheader").allTextContents()).toEqual(["已退款", "paid"]);
  const { versions, tag } = await clientOf(server, TagService).show({ name: "state" });
  expect([versions.length, tag?.stale]).toEqual([1, undefined]);

  await tab.visit(paths.audienceBuilder());
  const builder = builderOf(page, "zh");
  await builder.add("已退款", "state = 已退款");
  await expect.poll(builder.total).toBe(1);
  await builder.card("已退款").waitFor();
});
