// A campaign holds an unusual wave of entries until a user admits it.
import { expect, onTestFinished, test } from "vitest";
import { DocumentService } from "../src/api/gen/tagma/catalog/v1/document_service_pb";
import { CampaignService } from "../src/api/gen/tagma/delivery/v1/campaign_service_pb";
import { paths } from "../src/app/paths";
import { useT } from "../src/features/campaigns/texts";
import { api, count, languages, open, unique } from "./harness";

const AUDIENCE = "lifecycle = '沉睡' AND city = '上海'";

test.each(languages)("held people enter only when they are admitted (%s)", async (language) => {
  const [t, name, campaigns] = [useT.in(language), unique("wave"), api(CampaignService)];
  const json = JSON.stringify({
    campaign: name,
    audience: AUDIENCE,
    start: { once: true },
    confirm_above: 1,
    steps: [{ task: { assignee: "city", reason: "Call" } }],
  });
  await campaigns.saveCampaign({ json });
  await campaigns.controlCampaign({ name, action: "start" });
  const campaign = async () => (await campaigns.getCampaign({ name })).campaign;
  onTestFinished(async () => {
    if ((await campaign())?.state !== "ended")
      await campaigns.controlCampaign({ name, action: "end" });
    await api(DocumentService).deleteDocument({ kind: "campaign", name });
  });
  const people = BigInt(await count(AUDIENCE));
  await expect.poll(async () => (await campaign())?.heldEntries?.people).toBe(people);
  expect((await campaign())?.entered).toBe(0n);

  const tab = await open({ language, path: paths.overview() });
  const waiting = tab.page.getByRole("listitem").filter({ hasText: t("held") });
  await waiting.getByRole("link", { name }).click();
  const admit = { name: t("action.admit"), exact: true };
  await tab.page.getByText(t("held.volume")).waitFor();
  expect((await campaign())?.problemDetail?.id).toBe("entries_held");
  expect(await tab.page.getByText(/people are held, because|位客户被拦截，请核实/).count()).toBe(0);
  expect(await tab.axe()).toEqual([]);
  const directory = process.env.TAGMA_SCREENSHOTS;
  if (directory) await tab.page.screenshot({ path: `${directory}/held-entries-${language}.png` });
  await tab.page.getByRole("button", admit).click();
  await tab.page.getByRole("dialog").getByRole("button", admit).click();
  await tab.page.getByText(t("held.volume")).waitFor({ state: "detached" });
  await expect.poll(async () => (await campaign())?.entered).toBe(people);
});
