// Connectors: creating one, reading its error, editing, pausing and deleting it; a webhook's requests.
import { createHmac } from "node:crypto";
import { expect, test } from "vitest";
import { paths, withFragment } from "@/app/paths";
import { useT } from "@/features/connectors/texts";
import { useCommon } from "@/i18n/common";
import { cli, languages, open, server, unique } from "./harness";

test.each(languages)("an admin sees why a new connector fails (%s)", async (language) => {
  const [t, common, name] = [useT.in(language), useCommon.in(language), unique("crm")];
  const tab = await open({ language, path: withFragment(paths.sources(), { tab: "connectors" }) });
  const { page } = tab;
  const button = (label: string) => page.getByRole("button", { name: label, exact: true }).last();
  const field = (label: string) => page.getByRole("dialog").getByLabel(label).first();
  await button(t("new")).click();
  await field(common("name")).fill(name);
  await field(t("table")).click();
  await page.getByRole("option").first().click();
  // The secret is not set, so the connector never opens a connection.
  await field(t("key.url")).fill("mysql://shop@127.0.0.1:1/shop");
  await field(t("key.query")).fill("orders");
  await field(t("key.cursor")).fill("id");
  await field(t("key.password")).fill("typed in");
  expect(await field(t("key.password")).getAttribute("type")).toBe("password");
  const directory = process.env.TAGMA_SCREENSHOTS;
  if (directory) await page.screenshot({ path: `${directory}/connector-form-${language}.png` });
  await field(t("key.password")).fill("env:TAGMA_SECRET_UNSET");
  expect(await tab.axe()).toEqual([]);
  await button(common("save")).click();
  const unset = { en: "TAGMA_SECRET_UNSET is not set", zh: "没有设置环境变量 TAGMA_SECRET_UNSET" };
  await page.getByRole("alert").getByText(unset[language]).waitFor();
  expect(await tab.axe()).toEqual([]);

  await button(t("action.pause")).click();
  await button(common("edit")).click();
  await field(t("schedule")).fill("@daily");
  await button(common("save")).click();
  await button(t("action.resume")).waitFor();
  expect(await cli("connector", "show", name)).toMatchObject({
    state: "paused",
    document: { schedule: "@daily", database: { cursor: "id" } },
  });
  await button(common("delete")).click();
  await page.getByText(t("deleteHint")).waitFor();
  await button(common("delete")).click();
  await page.getByText(name, { exact: true }).first().waitFor({ state: "detached" });
});

test.each(languages)(
  "an Official Account is tested, warned about and welcomed (%s)",
  async (language) => {
    const t = useT.in(language);
    const common = useCommon.in(language);
    const name = unique("account");
    const tab = await open({
      language,
      path: withFragment(paths.sources(), { tab: "connectors" }),
    });
    const { page } = tab;
    const button = (label: string) => page.getByRole("button", { name: label, exact: true }).last();
    const field = (label: string) => page.getByRole("dialog").getByLabel(label).first();
    await button(t("new")).click();
    await page.getByRole("dialog").getByText(t("kind.official_account"), { exact: true }).click();
    await page.getByText(t("menus")).waitFor();
    await field(common("name")).fill(name);
    await field(t("table")).fill(name);
    await field(t("key.app_id")).fill("wx1");
    // The secrets are not set, so the connector never opens a connection.
    for (const key of ["secret", "callback_token", "callback_key"] as const)
      await field(t(`key.${key}`)).fill("env:TAGMA_SECRET_UNSET");
    await button(t("test")).click();
    await page.getByRole("alert").getByText("TAGMA_SECRET_UNSET").first().waitFor();
    expect(await tab.axe()).toEqual([]);
    const directory = process.env.TAGMA_SCREENSHOTS;
    if (directory) await page.screenshot({ path: `${directory}/account-form-${language}.png` });
    await button(common("save")).click();
    await page.getByText(`/callbacks/connectors/${name}`).waitFor();
    if (directory) await page.screenshot({ path: `${directory}/account-${language}.png` });
    await page.getByRole("link", { name: t("welcome") }).click();
    await page.getByText(t("welcome.text")).first().waitFor();
    await cli("delete", "connector", name);
  },
);

test("a webhook's last request gives its table and its mapping", async () => {
  const t = useT.in("en");
  const common = useCommon.in("en");
  const name = unique("hook");
  const secret = "the secret of the shop";
  const body = JSON.stringify({ data: { id: 7, version: 1, product: { title: "Green tea" } } });
  async function send() {
    const signature = createHmac("sha256", secret).update(body).digest("hex");
    const headers = { "X-Hub-Signature-256": `sha256=${signature}` };
    const url = new URL(`/callbacks/connectors/${name}`, server.url);
    return (await fetch(url, { method: "POST", headers, body })).status;
  }
  const path = withFragment(paths.sources(), { tab: "connectors" });
  const tab = await open({ language: "en", path });
  const { page } = tab;
  const button = (label: string) => page.getByRole("button", { name: label, exact: true }).last();
  const field = (label: string) => page.getByRole("dialog").getByLabel(label).first();
  await button(t("new")).click();
  await page.getByRole("dialog").getByText(t("kind.webhook"), { exact: true }).click();
  await field(common("name")).fill(name);
  await field(t("table")).fill(name);
  await field(t("key.secret")).fill(secret);
  await button(common("save")).click();
  await page.getByText(`/callbacks/connectors/${name}`).waitFor();

  // There is no table yet, so the sender has to retry.
  expect(await send()).toBe(503);
  await button(t("inbound.show")).click();
  await page.locator("summary", { hasText: t("inbound.failed") }).click();
  await button(t("inbound.use")).click();
  expect(await field(t("inbound.tables")).inputValue()).toContain("product_title: text");
  expect(await tab.axe()).toEqual([]);
  await button(t("inbound.accept")).click();
  await field(t("inbound.tables")).waitFor({ state: "detached" });

  expect(await send()).toBe(200);
  await button(t("inbound.refresh")).click();
  await page.locator("summary", { hasText: /Stored$/ }).waitFor();
  expect(await cli("connector", "show", name)).toMatchObject({
    rows: 1,
    document: { webhook: { records: "data", columns: { product_title: "product.title" } } },
  });
  await cli("delete", "connector", name);
  await cli("table", "delete", name, "--purge");
});
