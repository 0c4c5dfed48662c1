// A marketer enforces a consent column from the warning about it; an admin corrects refusals.
import { expect, onTestFinished, test } from "vitest";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { DeliveryPolicyService } from "@/api/gen/tagma/delivery/v1/delivery_policy_service_pb";
import { paths, withFragment } from "@/app/paths";
import { useT as useChannelsT } from "@/features/channels/texts";
import { useT } from "@/features/consent-columns/texts";
import { useT as useRecordT } from "@/features/consent-record/texts";
import { useT as useDeliveriesT } from "@/features/deliveries/texts";
import { useCommon } from "@/i18n";
import { api, languages, oneidIn, open, server, unique } from "./harness";
import { CONSENT_COLUMN, ignoreConsent } from "./harness/consent";

const DRAFT = { audience: "city = '上海'", channel: "sandbox", content: { text: "Hi" } };

test.each(languages)("a send skips those who have not agreed (%s)", async (language) => {
  const t = useT.in(language);
  const policy = api(DeliveryPolicyService);
  await policy.setConsentColumn({ column: { ...CONSENT_COLUMN, state: "unbound" } });
  onTestFinished(() => ignoreConsent(server));
  const path = withFragment(paths.deliver(), { draft: JSON.stringify(DRAFT), step: "review" });
  const tab = await open({ language, user: "marketer", path });
  const { page } = tab;
  const setUp = page.getByRole("button", { name: t("setUp") });
  await page
    .getByTestId("consent")
    .getByRole("button", { name: t("setUp") })
    .click();
  const dialog = page.getByRole("dialog");
  expect(await dialog.getByRole("checkbox", { name: /^是/ }).isChecked()).toBe(true);
  expect(await tab.axe()).toEqual([]);
  await dialog.getByRole("button", { name: t("enforce"), exact: true }).click();
  await page.getByText(useDeliveriesT.in(language)("reason.no_consent")).waitFor();
  await expect.poll(() => setUp.count()).toBe(0);
  const { columns } = await policy.listConsentColumns(CONSENT_COLUMN);
  expect(columns).toMatchObject([{ state: "bound", agrees: ["是"], blankAgrees: false }]);
});

test.each(languages)("a list keeps an opt-out, which a reason lifts (%s)", async (language) => {
  const t = useRecordT.in(language);
  const channelsT = useChannelsT.in(language);
  const channels = api(ChannelService);
  const channel = unique("consent");
  await channels.saveChannel({ json: JSON.stringify({ channel, kind: "sandbox" }) });
  onTestFinished(async () => {
    await api(DocumentService).deleteDocument({ kind: "channel", name: channel });
  });
  const refuser = await oneidIn("city = '上海'");
  const other = await oneidIn("city <> '上海'");
  const person = { channel, oneid: BigInt(refuser) };
  const optOut = { channel, status: "opted_out", source: "staff", oneids: [person.oneid] };
  // A merged person has several addresses, and the list names only this one.
  await channels.setConsent({ ...optOut, oneids: [], addresses: [refuser] });

  const tab = await open({ language, path: withFragment(paths.channels(), { consent: channel }) });
  const { page } = tab;
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const dialog = (name: string) => page.getByRole("dialog", { name, exact: true });
  await page.getByLabel(channelsT("consent.addresses")).fill(`${refuser}\n${other}`);
  await button(channelsT("record.opted_in")).click();
  await button(useCommon.in(language)("confirm")).click();
  await page.getByText(t("skipped", { count: 1 })).waitFor();
  expect((await channels.getConsent(person)).status).toBe("opted_out");
  await button(t("override")).click();
  await page.getByLabel(t("override.reason")).fill("signed the form again");
  await dialog(t("override"))
    .getByRole("button", { name: t("override") })
    .click();
  await page.getByText(channelsT("consent.recorded", { count: 2 })).waitFor();
  expect((await channels.getConsent(person)).status).toBe("opted_in");

  await channels.setConsent(optOut);
  await tab.visit(withFragment(paths.person(refuser), { tab: "consent" }));
  const rows = page.getByRole("row").filter({ hasText: channel });
  // An override is the word of the user who gave its reason.
  const override = rows.filter({ hasText: t("reason", { reason: "signed the form again" }) });
  await override.filter({ hasText: `${t("source.staff")} · admin` }).waitFor();
  expect(await tab.axe()).toEqual([]);
  await rows.getByRole("button", { name: t("lift") }).click();
  const lift = dialog(t("lift")).getByRole("button", { name: t("lift") });
  expect(await lift.isDisabled()).toBe(true);
  await page.getByLabel(t("lift.reason")).fill("wrong customer");
  await lift.click();
  await rows.getByText(t("reason", { reason: "wrong customer" })).waitFor();
  expect((await channels.getConsent(person)).status).toBe("opted_in");
});
