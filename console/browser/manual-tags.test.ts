// Manual tags: a marketer defines one and tags a list, and staff correct a value on a phone.
import { expect, onTestFinished, test } from "vitest";
import { paths, withFragment } from "@/app/paths";
import { useT } from "@/features/manual-tags/texts";
import { useT as useBuilderT } from "@/features/tag-builder/texts";
import { useCommon } from "@/i18n/common";
import { cli, count, languages, oneidIn, open, scope, type Tab, unique } from "./harness";

const press = ({ page }: Tab, name: string) =>
  page.getByRole("button", { name, exact: true }).last().click();

test.each(languages)("a list is tagged, and staff change one value (%s)", async (language) => {
  const [t, builder, common] = [
    useT.in(language),
    useBuilderT.in(language),
    useCommon.in(language),
  ];
  const [name, list, oneid] = [unique("skin"), unique("fair"), await oneidIn(scope)];
  await cli("list", "create", list, `oneid:${oneid}`, `oneid:${await oneidIn(`NOT (${scope})`)}`);
  onTestFinished(async () => {
    await cli("list", "delete", list);
    await cli("tag", "delete", name);
    await cli("table", "delete", `manual_${name}`, "--purge");
  });
  const tab = await open({ language, user: "marketer", path: paths.tagBuilder() });
  const { page } = tab;
  await page.getByRole("radio", { name: builder("method.manual") }).click();
  await page.getByPlaceholder(t("valuesHint")).pressSequentially("dry\noily\n");
  await page.getByRole("textbox", { name: t("days") }).fill("90");
  await page.getByLabel(builder("name"), { exact: true }).fill(name);
  expect(await tab.axe()).toEqual([]);
  await press(tab, builder("publish"));
  await press(tab, t("assign"));
  await page.getByRole("dialog").getByLabel(t("people")).first().click();
  await page.getByRole("option", { name: list }).click();
  await page.getByRole("dialog").getByText("dry", { exact: true }).click();
  expect(await tab.axe()).toEqual([]);
  await press(tab, common("save"));
  await page.getByText(t("done", { people: 2 })).waitFor();
  expect(await count(`${name} = 'dry'`)).toBe(2);

  const path = withFragment(paths.person(oneid), { tab: "manual" });
  const phone = await open({
    language,
    user: "staff",
    path,
    viewport: { width: 360, height: 740 },
  });
  const card = phone.page.locator("section", { hasText: name });
  await card.getByText("marketer").waitFor();
  await card.getByRole("button", { name: t("set") }).click();
  await phone.page.getByRole("dialog").getByText("oily", { exact: true }).click();
  await press(phone, common("save"));
  await card.getByText(t("history", { number: 1 })).click();
  expect(await count(`${name} = 'oily'`)).toBe(1);
  expect(await phone.axe()).toEqual([]);
  await press(phone, t("removeValue", { value: "oily" }));
  await press(phone, t("remove"));
  await card.getByText(common("noValue")).waitFor();
  expect(await count(`${name} IS NOT NULL`)).toBe(1);
});
