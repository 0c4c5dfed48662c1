// A send with a time is confirmed and approved, and a report shows money and a test of variants.
import { expect, onTestFinished, test } from "vitest";
import { ChannelService } from "../src/api/gen/tagma/delivery/v1/channel_service_pb";
import { DeliveryService } from "../src/api/gen/tagma/delivery/v1/delivery_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { useT } from "../src/features/deliveries/texts";
import { useT as useWizardT } from "../src/features/delivery-wizard/texts";
import { api, cli, count, HOSTILE, languages, open, type Tab, unique } from "./harness";
import { digits, expectExact } from "./harness/people";

const button = ({ page }: Tab, name: string) => page.getByRole("button", { name, exact: true });

async function inspect(tab: Tab, name: string) {
  expect(await tab.axe(), name).toEqual([]);
  const directory = process.env.TAGMA_SCREENSHOTS;
  if (directory) await tab.page.screenshot({ path: `${directory}/${name}.png`, fullPage: true });
}

async function pricedChannel(): Promise<string> {
  const channel = unique("priced");
  const json = JSON.stringify({ channel, kind: "sandbox", cost: 2 });
  await api(ChannelService).saveChannel({ json });
  return channel;
}

test.each(languages)("a large send is scheduled and approved (%s)", async (language) => {
  const [t, wizard] = [useT.in(language), useWizardT.in(language)];
  const [everyone, title] = [await count("TRUE"), unique("spring")];
  // Other tests share the server, and send to fewer people.
  await cli("delivery", "policy", "--approve-above", String(everyone - 1));
  onTestFinished(async () => void (await cli("delivery", "policy", "--approve-above", "none")));
  const spec = { title, audience: "TRUE", channel: await pricedChannel(), content: { text: "Hi" } };
  const path = withFragment(paths.deliver(), { draft: JSON.stringify(spec), step: "review" });
  const author = await open({ language, user: "marketer", path });
  await author.page.getByText(t("plan.needsApproval")).waitFor();
  const cost = author.page.getByText(t("plan.cost")).locator("+ dd");
  expect(digits(await cost.textContent())).toBe(everyone * 200);
  await author.page.getByText(wizard("time.later"), { exact: true }).click();
  await author.page.getByLabel(wizard("time.input")).fill("2099-03-08T10:00");
  await inspect(author, `send-time.${language}`);
  await button(author, wizard("start.count", { count: everyone })).click();
  const confirmation = author.page.getByRole("dialog");
  await confirmation.getByText("2099-03-08 10:00 UTC+8", { exact: true }).waitFor();
  await inspect(author, `send-confirmation.${language}`);
  await button(author, wizard("confirm.request")).click();
  await author.page.getByText(t("approval.who")).waitFor();
  expect(await button(author, t("approval.approve")).count()).toBe(0);

  const reviewer = await open({ language, path: paths.changes() });
  await reviewer.page.getByRole("link", { name: title }).waitFor();
  await inspect(reviewer, `send-approvals.${language}`);
  await reviewer.page.getByRole("link", { name: title }).click();
  await button(reviewer, t("approval.approve")).click();
  const dialog = reviewer.page.getByRole("dialog");
  const approve = dialog.getByRole("button", { name: t("approval.approve"), exact: true });
  await dialog.getByLabel(t("approval.maximum.send")).fill("1");
  expect(await approve.isDisabled()).toBe(true);
  await dialog.getByLabel(t("approval.maximum.send")).fill(String(everyone + 5));
  await dialog.getByLabel(t("approval.note")).fill(HOSTILE);
  await inspect(reviewer, `send-review.${language}`);
  await approve.click();
  await reviewer.page.getByText(t("state.scheduled"), { exact: true }).waitFor();
  await reviewer.page.getByTestId("approval").getByText(HOSTILE).waitFor();
  await inspect(reviewer, `send-scheduled.${language}`);
  const id = new URL(reviewer.page.url()).pathname.split("/")[2] ?? "";
  const { delivery } = await api(DeliveryService).controlDelivery({ id, action: "cancel" });
  expect(delivery?.approval?.people).toBe(BigInt(everyone + 5));
});

test.each(languages)("a report shows the cost and compares variants (%s)", async (language) => {
  const t = useT.in(language);
  const json = JSON.stringify({
    audience: "lifecycle = '沉睡'",
    channel: await pricedChannel(),
    content: { text: "Hi" },
    variants: [{ name: "A" }, { name: "B" }],
    holdout: 20,
    goal: { table: "simulated_responses" },
  });
  const id = (await api(DeliveryService).createDelivery({ json })).delivery?.id ?? "";
  const tab = await open({ language, user: "marketer", path: paths.delivery(id) });
  await tab.page.getByText(t("state.completed"), { exact: true }).waitFor();
  const { total } = await api(DeliveryService).getReport({ delivery: id });
  const sent = Number(total?.sent?.count);
  expect([total?.cost, sent > 0]).toEqual([2 * sent, true]);
  const money = tab.page.getByTestId("money");
  await money.getByText(t("money.messages", { count: sent })).waitFor();
  const comparison = tab.page.getByTestId("comparison");
  await comparison.getByText(t("test.undecided")).waitFor();
  await expect.poll(() => count(total?.people?.expr ?? "")).toBe(sent);
  await inspect(tab, `report-test.${language}`);
  await expectExact(tab, ...(await comparison.locator("button[data-count]").all()));
});
