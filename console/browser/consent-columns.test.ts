// A marketer enforces a consent column from the warning about it.
import { expect, onTestFinished, test } from "vitest";
import { DeliveryPolicyService } from "@/api/gen/tagma/delivery/v1/delivery_policy_service_pb";
import { paths, withFragment } from "@/app/paths";
import { useT } from "@/features/consent-columns/texts";
import { useT as useDeliveriesT } from "@/features/deliveries/texts";
import { api, languages, open } from "./harness";

const COLUMN = { table: "crm_members", column: "marketing_consent" };
const DRAFT = { audience: "city = '上海'", channel: "sandbox", content: { text: "Hi" } };

test.each(languages)("a send skips those who have not agreed (%s)", async (language) => {
  const t = useT.in(language);
  const policy = api(DeliveryPolicyService);
  await policy.setConsentColumn({ column: { ...COLUMN, state: "unbound" } });
  onTestFinished(async () => {
    await policy.setConsentColumn({ column: { ...COLUMN, state: "ignored" } });
  });
  const path = withFragment(paths.deliver(), { draft: JSON.stringify(DRAFT), step: "review" });
  const tab = await open({ language, user: "marketer", path });
  const { page } = tab;
  const setUp = page.getByRole("button", { name: t("setUp") });
  await setUp.click();
  const dialog = page.getByRole("dialog");
  expect(await dialog.getByRole("checkbox", { name: /^是/ }).isChecked()).toBe(true);
  expect(await tab.axe()).toEqual([]);
  await dialog.getByRole("button", { name: t("enforce"), exact: true }).click();
  await page.getByText(useDeliveriesT.in(language)("reason.no_consent")).waitFor();
  await setUp.waitFor({ state: "detached" });
  const { columns } = await policy.listConsentColumns(COLUMN);
  expect(columns).toMatchObject([{ state: "bound", agrees: ["是"], blankAgrees: false }]);
});
