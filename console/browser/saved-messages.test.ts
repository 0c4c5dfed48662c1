// The library of saved messages, the editor's coupons and links, and clicks in the sandbox.
import type { Locator, Page } from "playwright-core";
import { expect, test } from "vitest";
import { ChannelService } from "../src/api/gen/tagma/delivery/v1/channel_service_pb";
import { DeliveryService } from "../src/api/gen/tagma/delivery/v1/delivery_service_pb";
import { MessageService } from "../src/api/gen/tagma/delivery/v1/message_service_pb";
import { paths, withFragment } from "../src/app/paths";
import { useT as useDeliveryT } from "../src/features/deliveries/texts";
import { useT as useFormT } from "../src/features/delivery-form/texts";
import { useT } from "../src/features/saved-messages/texts";
import { useCommon } from "../src/i18n";
import { api, count, languages, open, unique } from "./harness";

const button = (within: Page | Locator, name: string) =>
  within.getByRole("button", { name, exact: true });

async function savedText(title: string): Promise<string | undefined> {
  const { messages } = await api(MessageService).listSavedMessages({});
  const found = messages.find((each) => each.title === title);
  return found && JSON.parse(found.json).content.text;
}

test.each(languages)(
  "an SMS with a coupon and a link is saved, edited and used again (%s)",
  async (language) => {
    const [t, delivery, form, common] = [
      useT.in(language),
      useDeliveryT.in(language),
      useFormT.in(language),
      useCommon.in(language),
    ];
    const title = unique("offer");
    const draft = JSON.stringify({ audience: "segment('reachable')", channel: "simulated_sms" });
    const wizard = withFragment(paths.deliver(), { draft, step: "content" });
    const tab = await open({ language, user: "marketer", path: wizard });
    const { page } = tab;
    const text = (within: Page | Locator) =>
      within.getByRole("textbox", { name: delivery("field.text") });
    await text(page).fill("券码 ");
    await button(page, form("insert.coupon")).click();
    await page
      .getByRole("menuitem", { name: language === "zh" ? "预约立减" : "Booking offer" })
      .click();
    await button(page, form("insert.link")).click();
    await page.getByLabel(form("insert.address")).fill("shop");
    await button(page, form("insert.submit")).click();
    await page.getByText(form("insert.addressRule")).waitFor();
    await page.getByLabel(form("insert.address")).fill("shop.example.com/a");
    await button(page, form("insert.submit")).click();
    const template = "券码 {{ coupon('booking_offer') }}{{ link('https://shop.example.com/a') }}";
    expect(await text(page).inputValue()).toBe(template);
    await page
      .getByTestId("preview")
      .getByText(/^【示例医美】券码 .*\/l\/\w{16}$/)
      .waitFor();
    await page.getByText(delivery("sms.parts", { count: 1 })).waitFor();
    await text(page).fill(template + "好".repeat(30));
    await page.getByText(delivery("sms.parts", { count: 2 })).waitFor();
    expect(await tab.axe()).toEqual([]);

    await button(page, t("save")).click();
    await page.getByRole("dialog").getByLabel(common("name")).fill(title);
    await button(page.getByRole("dialog"), common("save")).click();
    await expect.poll(() => savedText(title)).toBe(template + "好".repeat(30));

    const library = await open({ language, user: "marketer", path: paths.messages() });
    await button(library.page, title).click();
    const panel = library.page.getByRole("dialog");
    await text(panel).fill("Edited");
    await panel.getByTestId("preview").getByText("Edited").waitFor();
    expect(await library.axe()).toEqual([]);
    await button(panel, common("save")).click();
    await expect.poll(() => savedText(title)).toBe("Edited");

    await page.reload();
    await button(page, t("use")).click();
    await page.getByRole("button", { name: title }).waitFor();
    expect(await tab.axe()).toEqual([]);
    await page.getByRole("button", { name: title }).click();
    expect(await text(page).inputValue()).toBe("Edited");

    await button(library.page, t("delete.label", { title })).click();
    await button(library.page.getByRole("dialog"), common("delete")).click();
    await expect.poll(() => savedText(title)).toBeUndefined();
  },
);

test("a click in the sandbox's inbox becomes an outcome row", async () => {
  const [t, channel] = [useDeliveryT.in("en"), unique("channel")];
  await api(ChannelService).saveChannel({ json: JSON.stringify({ channel, kind: "sandbox" }) });
  const content = { text: "{{ link('https://shop.example.com/') }}" };
  const json = JSON.stringify({ audience: "sample(n => 1, seed => 1)", channel, content });
  const id = (await api(DeliveryService).createDelivery({ json })).delivery?.id;
  const state = async () => (await api(DeliveryService).getDelivery({ id })).delivery?.state;
  await expect.poll(state).toBe("completed");
  const path = withFragment(paths.channels(), { inbox: channel });
  const { page } = await open({ language: "en", path });
  await button(page, t("inbox.click")).click();
  await page.getByText(t("inbox.clicked"), { exact: true }).waitFor();
  const rows = `SELECT 1 FROM delivery_outcomes WHERE delivery = '${id}' AND event = 'clicked'`;
  await expect.poll(() => count(`EXISTS (${rows})`)).toBe(1);
});
