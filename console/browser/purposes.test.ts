// Refusals of personalization and sharing, on a person's page and on the privacy page.
import { expect, onTestFinished, test } from "vitest";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { PurposeService } from "@/api/gen/tagma/privacy/v1/purpose_service_pb";
import { withFragment } from "@/app/fragment";
import { paths } from "@/app/paths";
import { useT } from "@/features/purposes/texts";
import { useCommon } from "@/i18n/common";
import { api, languages, oneidIn, open, unique } from "./harness";

const purposes = api(PurposeService);

test.each(languages)("a marketer records and withdraws a refusal (%s)", async (language) => {
  const [t, common] = [useT.in(language), useCommon.in(language)];
  const oneid = await oneidIn("lifecycle = '活跃'");
  const person = `oneid:${oneid}`;
  onTestFinished(async () => {
    await purposes.setRefusals({ purpose: "sharing", withdraw: true, people: [person] });
  });
  const refused = async () =>
    (await purposes.getRefusals({ person })).purposes.map((each) => each.refused);
  const path = withFragment(paths.person(oneid), { tab: "consent" });
  const tab = await open({ language, user: "marketer", path });
  const row = tab.page.getByRole("group", { name: t("sharing") });
  const confirm = tab.page.getByRole("button", { name: common("confirm"), exact: true });

  await row.getByRole("button", { name: t("refuse") }).click();
  await confirm.click();
  await row.getByText(t("refused"), { exact: true }).waitFor();
  expect(await refused()).toEqual([false, true]);
  expect(await tab.axe()).toEqual([]);

  await row.getByRole("button", { name: t("withdraw") }).click();
  await confirm.click();
  await row.getByText(t("allowed"), { exact: true }).waitFor();
  expect(await refused()).toEqual([false, false]);
});

test("an admin selects the audience that refuses sharing", async () => {
  const [t, common, name] = [useT.in("en"), useCommon.in("en"), unique("objectors")];
  // An empty audience, so that other tests' deliveries keep their people.
  const text = JSON.stringify({ segment: name, expr: "recency < -1" });
  await api(CatalogService).apply({ files: [{ name: "objectors.yaml", text }] });
  onTestFinished(async () => {
    await purposes.setPurposeSegment({ purpose: "sharing" });
    await api(DocumentService).deleteDocument({ kind: "segment", name });
  });
  const path = withFragment(paths.privacy(), { tab: "purposes" });
  const tab = await open({ language: "en", user: "admin", path });
  const { page } = tab;
  const card = page.locator("section").filter({ hasText: t("sharing.about") });
  await card.getByRole("combobox", { name: t("segment") }).fill(name);
  await page.getByRole("option", { name }).click();
  await page.getByRole("button", { name: common("confirm"), exact: true }).click();
  await expect.poll(async () => (await purposes.listPurposes({})).purposes[1]?.segment).toBe(name);
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await expect.poll(() => card.getByRole("combobox").inputValue()).toBe(name);
  expect(await tab.axe()).toEqual([]);
});
