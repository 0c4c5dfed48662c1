// A chain of clinics, from an empty server and its own exports to five layers with a campaign each.
import { expect, onTestFinished, test } from "vitest";
import { paths } from "@/app/paths";
import { useT as useAppT } from "@/app/texts";
import { useT as useEventsT } from "@/features/business-events/texts";
import { useT as useCampaignsT } from "@/features/campaigns/texts";
import { useT as useDeliveriesT } from "@/features/deliveries/texts";
import { useT as useOverviewT } from "@/features/overview/texts";
import { useT as useTemplatesT } from "@/features/project-templates/texts";
import { useT as useSourcesT } from "@/features/sources/texts";
import { cliOf, open, type Server, startServer, type Tab } from "./harness";
import { expectFigures, numbersIn } from "./harness/chainChecks";
import { type Figures, figuresOf, LAYERS } from "./harness/chainFigures";
import { chainExport } from "./harness/chainFiles";

const app = useAppT.in("zh");
const campaigns = useCampaignsT.in("zh");
const events = useEventsT.in("zh");
const overview = useOverviewT.in("zh");
const sources = useSourcesT.in("zh");
const templates = useTemplatesT.in("zh");

/** China's, unless the day there could end during the test. */
const timezoneId = new Date().getUTCHours() === 15 ? "Asia/Bangkok" : "Asia/Shanghai";
const today = new Date(new Date().toLocaleDateString("sv", { timeZone: timezoneId }));

/** The clinic's admin, who moves only by clicking. Each uploaded file is an action too. */
function userOf(tab: Tab) {
  const { page } = tab;
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  let uploads = 0;
  return {
    page,
    button,
    link: (name: string) => page.getByRole("main").getByRole("link", { name, exact: true }),
    actions: async () => uploads + (await tab.clicks()),
    async check(screen: string) {
      expect(await tab.axe(), screen).toEqual([]);
      const directory = process.env.TAGMA_SCREENSHOTS;
      if (directory) await page.screenshot({ path: `${directory}/clinic-${screen}.png` });
    },
    async importFiles(files: ReturnType<typeof chainExport>["files"]) {
      const chooser = page.waitForEvent("filechooser");
      await button(sources("drop.choose")).click();
      await (await chooser).setFiles(files);
      uploads += files.length;
      await page.getByRole("list", { name: sources("import.tables") }).waitFor();
      await this.check(`review-${files.length}`);
      expect(await page.getByText(events("propose.check")).count(), "open questions").toBe(0);
      await button(sources("import.start")).click();
      const rejected = page.getByRole("table", { name: sources("effect.done") });
      await expect
        .poll(() => numbersIn(rejected.locator("tbody td:last-child")))
        .toEqual(files.map(() => 0));
    },
  };
}
type User = ReturnType<typeof userOf>;

async function confirmConcepts({ page, button, check }: User, expected: Figures) {
  const total = (name: string) => page.locator("dt", { hasText: name }).locator("+ dd");
  await button(events("propose.confirm")).waitFor();
  await check("concepts");
  expect(await numbersIn(total(events("total.cash")))).toEqual([expected.allSales]);
  expect(await numbersIn(total(events("total.consumed")))).toEqual([expected.allConsumed]);
  await button(events("propose.confirm")).click();
  await page.getByText(events("propose.allDone")).waitFor();
  await check("confirmed");
}

async function startLayers({ page, button, link, check }: User, expected: Figures) {
  await link(sources("next.template")).click();
  await page.getByRole("radio", { name: templates("clinic") }).click();
  await button(templates("install")).waitFor();
  await check("template");
  await button(templates("install")).click();
  const layers = page.getByRole("list", { name: templates("layers") }).getByRole("listitem");
  const sizes = [...expected.layers, expected.neverPaid];
  await expect.poll(() => numbersIn(layers.locator("[data-count]"))).toEqual(sizes);
  await check("layers");
  for (const [index, name] of LAYERS.entries()) {
    const start = { name: campaigns("action.start"), exact: true };
    const dialog = page.getByRole("dialog");
    expect(await layers.nth(index).getByRole("link").first().textContent()).toContain(name);
    await layers.nth(index).getByRole("button", start).click();
    const checks = dialog.getByRole("group", { name: useDeliveriesT.in("zh")("check") });
    await checks.waitFor();
    if (index === 0) await check("launch");
    // The export ended eight days ago, and nothing else is wrong.
    expect(await checks.getByRole("status").allTextContents(), name).toEqual([
      expect.stringContaining("之后没有数据"),
    ]);
    await dialog.getByRole("button", start).click();
    await dialog.waitFor({ state: "detached" });
  }
  await check("running");
}

async function campaignStates(server: Server) {
  const listed = await cliOf<{ campaigns: { state: string }[] }>(server, "campaign", "list");
  return listed.campaigns.map(({ state }) => state).filter((state) => state !== "draft");
}

test("six files give five running layers in 40 actions, and the next export takes 12", async () => {
  const { stop, ...server } = await startServer({ flags: ["--shards", "2"] });
  onTestFinished(stop);
  const user = userOf(await open({ server, timezoneId, advanced: false }));
  const first = chainExport(0, today);
  const second = chainExport(1, today);

  const before = figuresOf(first.records, today);
  await user.link(overview("start.load")).click();
  await user.importFiles(first.files);
  await confirmConcepts(user, before);
  await startLayers(user, before);
  await user.link(templates("toOverview")).click();
  const firstActions = await user.actions();
  expect(firstActions).toBeLessThanOrEqual(40);
  expect(await campaignStates(server)).toEqual(LAYERS.map(() => "running"));
  await user.check("overview");
  // Another tab, whose clicks are not the user's work.
  const checker = await open({ server, timezoneId, path: paths.people(), advanced: false });
  await expectFigures(user.page, checker, before);

  await user.link(app("upload")).click();
  await user.importFiles(second.files);
  await user.check("second");
  await user.link(sources("list.done")).click();
  expect((await user.actions()) - firstActions).toBeLessThanOrEqual(12);
  await expectFigures(user.page, checker, figuresOf(second.records, today));
  expect(await campaignStates(server)).toEqual(LAYERS.map(() => "running"));
});
