// Privacy: an admin exports a customer, erases them, purges their data and downloads the receipt.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { paths } from "@/app/paths";
import { useT } from "@/features/privacy/texts";
import { useCommon } from "@/i18n/common";
import { cliOf, languages, open, startServer, type Tab } from "./harness";

const press = ({ page }: Tab, name: string) =>
  page.getByRole("button", { name, exact: true }).last().click();

async function inspect(tab: Tab, name: string) {
  expect(await tab.axe(), name).toEqual([]);
  const directory = process.env.TAGMA_SCREENSHOTS;
  if (directory) await tab.page.screenshot({ path: join(directory, `${name}.png`) });
}

async function downloaded(tab: Tab, button: string): Promise<string> {
  const download = tab.page.waitForEvent("download");
  await press(tab, button);
  return await readFile(await (await download).path(), "utf8");
}

/** A server of its own, because an erasure cannot be undone. */
async function shop() {
  const [server, directory] = [
    await startServer({ flags: ["--shards", "2"] }),
    await mkdtemp(join(tmpdir(), "tagma-")),
  ];
  onTestFinished(async () => {
    await server.stop();
    await rm(directory, { recursive: true });
  });
  const file = join(directory, "orders.csv");
  await writeFile(file, "card,day,item\nA100,2024-01-05,tea\nB200,2024-01-06,rice\n");
  const columns = ["--id", "card", "--time", "day", "--create"];
  await cliOf(server, "load", file, "--table", "orders", ...columns);
  const people = async () => (await cliOf<{ count: number }>(server, "count", "TRUE")).count;
  return { server, people };
}

test.each(languages)("a customer is exported, erased and purged (%s)", async (language) => {
  const [t, common] = [useT.in(language), useCommon.in(language)];
  const { server, people } = await shop();
  const tab = await open({ server, language, path: paths.privacy() });
  const { page } = tab;
  await page.getByText(t("empty")).waitFor();

  await press(tab, t("export"));
  await page.getByRole("textbox", { name: t("value"), exact: true }).fill("A100");
  expect(await tab.axe()).toEqual([]);
  const exported = await downloaded(tab, common("export"));
  expect(exported).toContain("<td>tea</td>");
  expect(exported).not.toContain("rice");

  await press(tab, t("erase"));
  await page.getByRole("textbox", { name: t("erase.values") }).fill("A100\n\nZ999\n");
  await press(tab, t("erase.preview"));
  await page.getByRole("cell", { name: "card:A100" }).waitFor();
  await page.getByText(`card:Z999 · ${t("outcome.unknown")}`).waitFor();
  expect(await page.getByRole("button", { name: t("erase.confirm") }).isDisabled()).toBe(true);
  await page.getByRole("textbox", { name: t("reference") }).fill("TICKET-7");
  await page.getByRole("checkbox", { name: t("erase.understood") }).check();
  await inspect(tab, `erase-dialog-${language}`);
  expect(await people()).toBe(2);
  await press(tab, t("erase.confirm"));
  await page.getByRole("dialog").getByText(t("state.hidden"), { exact: true }).waitFor();
  await page.getByText(t("copy.source", { name: "orders" })).waitFor();
  expect(await tab.axe()).toEqual([]);
  expect(await people()).toBe(1);

  await page.keyboard.press("Escape");
  await press(tab, t("purge"));
  await page
    .getByRole("dialog")
    .getByRole("button", { name: t("purge") })
    .click();
  await page.getByText(t("purge.none")).waitFor();
  await page.getByRole("row", { name: "TICKET-7" }).getByRole("link").click();
  await page.getByRole("dialog").getByText(t("rewritten")).waitFor();
  await inspect(tab, `erasure-completed-${language}`);
  const receipt = await downloaded(tab, t("receipt.download"));
  expect(JSON.parse(receipt)).toMatchObject({ state: "completed", people: "1" });
  expect(receipt).not.toContain("A100");
});
