// People whose tags say that they have not agreed to marketing are pointed out, and left out.
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { paths, withFragment } from "@/app/paths";
import { useT as useEditorT } from "@/features/campaign-editor/texts";
import { useT } from "@/features/delivery-form/texts";
import { api, count, languages, open, unique } from "./harness";
import { countsIn } from "./harness/people";

const AUDIENCE = "city = '上海' OR city = '杭州'";
const MESSAGE = { channel: "sandbox", content: { text: "Hi" } };

test.each(languages)("the wizard leaves out those who have not agreed (%s)", async (language) => {
  const t = useT.in(language);
  const all = await count(AUDIENCE);
  const refused = await count(`(${AUDIENCE}) AND marketing_consent = FALSE`);
  expect(refused).toBeGreaterThan(0);
  const draft = JSON.stringify({ audience: AUDIENCE, ...MESSAGE });
  const path = withFragment(paths.deliver(), { draft, step: "review" });
  const tab = await open({ language, user: "marketer", path });
  const { page } = tab;
  const audience = async () => (await countsIn(page.getByRole("table")))[0];
  const fix = page.getByRole("button", { name: t("consent.leaveOut", { count: refused }) });
  await fix.waitFor();
  await expect.poll(audience).toBe(all);
  expect(await tab.axe()).toEqual([]);
  await fix.click();
  await expect.poll(audience).toBe(all - refused);
  await page.getByTestId("consent").waitFor({ state: "detached" });
});

test("a campaign is saved without those who have refused or unsubscribed", async () => {
  const [tag, name, campaigns] = [unique("left"), unique("consent"), api(CampaignService)];
  const rules = [
    { when: "city = '杭州'", value: "是" },
    { when: "TRUE", value: "否" },
  ];
  const text = JSON.stringify({ tag, display: { zh: "是否退订" }, kind: "category", rules });
  await api(CatalogService).apply({ files: [{ name: "left.yaml", text }] });
  onTestFinished(async () => void (await api(TagService).delete({ name: tag })));
  await api(TagService).run({ names: [tag] });
  const kept = await count("city = '上海' AND NOT marketing_consent = FALSE");
  const refused = (await count(AUDIENCE)) - kept;

  const steps = [{ send: MESSAGE }];
  const draft = JSON.stringify({
    campaign: name,
    audience: AUDIENCE,
    start: { once: true },
    steps,
  });
  const path = withFragment(paths.campaignEditor(), { draft });
  const { page } = await open({ language: "en", user: "marketer", path });
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  await button(useT.in("en")("consent.leaveOut", { count: refused })).click();
  await page.getByTestId("consent").waitFor({ state: "detached" });
  await button(useEditorT.in("en")("save")).click();
  await page.waitForURL(paths.campaign(name));
  onTestFinished(async () => void (await campaigns.deleteCampaign({ name })));
  const { campaign } = await campaigns.getCampaign({ name });
  expect(await count(JSON.parse(campaign?.json ?? "").audience)).toBe(kept);
});
