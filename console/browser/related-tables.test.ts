// A shop whose orders and lines are separate files: uploads, the event editor, charts and 客户 360.
import { expect, onTestFinished, test } from "vitest";
import { BusinessEventService } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { paths, withFragment } from "@/app/paths";
import { emptyGroup } from "@/conditions/model/fromTree";
import { emptyRows } from "@/conditions/model/rows";
import { useT as useAnalysisT } from "@/features/analysis/texts";
import { useT as useEventsT } from "@/features/business-events/texts";
import type { EventForm } from "@/features/event-chart/form";
import { useT as useChartT } from "@/features/event-chart/texts";
import { useT as usePersonT } from "@/features/person/texts";
import { useT } from "@/features/sources/texts";
import { useCommon } from "@/i18n";
import { clientOf, cliOf, open, startServer } from "./harness";
import { builderOf } from "./harness/builder";
import { chooseFile, fact } from "./harness/uploads";

const t = useT.in("zh");
const events = useEventsT.in("zh");
const chart = useChartT.in("zh");

const daysAgo = (days: number) =>
  new Date(Date.now() - days * 86_400_000).toISOString().slice(0, 10);

/** A1 is above 500 only as a whole, and has 20 of shipping. A3 is a guest's. */
const ORDERS = `order_id,ordered_at,phone,paid
A1,${daysAgo(5)} 10:00,19900000001,620
A2,${daysAgo(4)} 10:00,19900000002,130
A3,${daysAgo(3)} 10:00,,250
`;
/** The order of the last line never arrives. */
const ITEMS = `id,order_id,product,price
1,A1,茶,300
2,A1,杯,300
3,A2,茶,130
4,A3,杯,250
5,A9,茶,999
`;
const LINES = { table: "items", amount: "price", properties: { product: "product" } };

test("orders, their lines and guests are loaded, defined, charted and selected", async () => {
  const { stop, ...server } = await startServer();
  onTestFinished(stop);
  const tab = await open({ server, path: paths.upload() });
  const { page } = tab;
  const click = (name: string) => page.getByRole("button", { name, exact: true }).last().click();
  async function choose(label: string, option: string) {
    await page.getByRole("combobox", { name: label, exact: true }).click();
    await page.getByRole("option", { name: option, exact: true }).click();
  }
  async function upload(name: string, text: string, choices: object) {
    await tab.visit(withFragment(paths.upload(), { choices: JSON.stringify(choices) }));
    await chooseFile(tab, t("drop.choose"), name, Buffer.from(text));
  }

  await upload("orders.csv", ORDERS, { kind: "events", uses: { order_id: "key" } });
  const guests = page.getByRole("combobox", { name: t("guests.field"), exact: true });
  expect(await guests.inputValue()).toBe(t("guests.keep", { column: "order_id" }));
  await click(t("load.start"));
  expect(await fact(tab, t("report.guests"))).toBe("1");

  await upload("items.csv", ITEMS, { uses: { id: "key", order_id: "data", product: "data" } });
  expect(await page.getByRole("radio", { name: t("rowKind.child") }).isChecked()).toBe(true);
  expect(await tab.axe()).toEqual([]);
  await click(t("load.start"));
  expect(await fact(tab, t("rowsWritten"))).toBe("5");
  await tab.visit(paths.table("items"));
  expect(await fact(tab, t("parent"))).toBe("orders（通过 order_id 关联）");
  await page.getByText("“items”有 1 行在“orders”中还没有对应的记录").waitFor();

  // The editor changes one key of the lines, and keeps the others.
  const source = { table: "orders", total: "paid", lines: LINES };
  const keys = { business_event: "purchase", kind: "purchase", sources: [source] };
  await clientOf(server, CatalogService).apply({
    files: [{ name: "purchase", text: JSON.stringify(keys) }],
  });
  await page.goto(withFragment(paths.businessEvent("purchase"), { edit: "true" }));
  const layout = page.getByRole("combobox", { name: events("layout") });
  expect(await layout.inputValue()).toBe(events("layout.child", { table: "items" }));
  await page
    .getByRole("button", { name: events("formula.for", { label: events("lines.refund") }) })
    .click();
  await page.getByRole("textbox", { name: events("lines.refund") }).fill("price * 0");
  expect(await tab.axe()).toEqual([]);
  await click(events("save"));
  await page
    .getByRole("dialog")
    .getByRole("button", { name: useCommon.in("zh")("save"), exact: true })
    .click();
  await layout.waitFor({ state: "detached" });
  const listed = await clientOf(server, BusinessEventService).listBusinessEvents({});
  expect(JSON.parse(listed.events[0]?.edit?.json ?? "{}").sources).toMatchObject([
    { ...source, lines: { ...LINES, refund: "price * 0" } },
  ]);

  const form: EventForm = {
    rows: emptyRows("purchase"),
    settings: { metrics: ["purchase.sales"], period: "week", split_column: "product" },
    audience: emptyGroup(),
  };
  await tab.visit(withFragment(paths.events(), { form: JSON.stringify(form) }));
  const row = (name: string) =>
    page.getByRole("row").filter({ hasText: name }).last().textContent();
  expect(await page.getByTestId("event-total").textContent()).toBe("1,000.00");
  expect(await page.getByTestId("event-guests").textContent()).toMatch(/250\.00（25(\.0+)?%）/);
  expect(await row(chart("series.adjustment"))).toContain("20.00");
  await choose(chart("split"), chart("split.buyers"));
  expect(await row(chart("series.new"))).toContain("750.00");
  expect(await row(chart("series.guests"))).toContain("250.00");
  const analysis = useAnalysisT.in("zh");
  await choose(analysis("weekStart"), analysis("weekStart.sunday"));
  await page.getByRole("combobox", { name: chart("split"), exact: true }).hover();
  await page.getByLabel(chart("split.clear")).click();
  const latest = page
    .getByRole("table", { name: chart("details") })
    .getByRole("cell")
    .first();
  const firstDay = async () =>
    new Date((await latest.textContent())?.slice(0, 10) ?? "").getUTCDay();
  await expect.poll(firstDay).toBe(0);

  await tab.visit(paths.audienceBuilder());
  const builder = builderOf(page, "zh");
  await builder.add("明细金额", "单行明细金额");
  await builder.cards.first().getByRole("textbox").last().fill("500");
  await expect.poll(builder.total).toBe(0);
  await click(builder.c("wholeOrder"));
  await expect.poll(builder.total).toBe(1);

  const query = "SELECT CAST(oneid AS VARCHAR) AS person FROM orders WHERE order_id = 'A1'";
  const { rows } = await cliOf<{ rows: { person: string }[] }>(server, "sql", query);
  await tab.visit(withFragment(paths.person(rows[0]?.person ?? ""), { tab: "timeline" }));
  const order = await page.locator('[data-occurrence="A1"]').textContent();
  expect(order).toContain(`${usePersonT.in("zh")("order.adjustment")}20.00`);
});
