// Drives the audience builder, for its tests and its benchmark.
import type { Locator, Page } from "playwright-core";
import { useT as useConditionsT } from "../../src/conditions/texts";
import { useT } from "../../src/features/audience-builder/texts";
import type { Language } from "../../src/i18n";

export function builderOf(page: Page, language: Language) {
  const [t, c] = [useT.in(language), useConditionsT.in(language)];
  const palette = page.getByRole("region", { name: t("palette") });
  const conditions = page.getByRole("group", { name: c("conditions"), exact: true });
  const total = page.locator('[data-total][aria-busy="false"] [data-count]');
  const option = (name: string | RegExp) =>
    palette
      .getByRole("option")
      .filter({ has: page.getByText(name, { exact: true }) })
      .first();
  return {
    t,
    c,
    palette,
    option,
    cards: conditions.locator("[data-kind]"),
    /** The innermost card whose sentence contains this text. */
    card: (words: string) => conditions.getByRole("group", { name: words }).last(),
    /** The count, or undefined while it is missing or out of date. */
    total: async () =>
      (
        await total.evaluateAll((all) => all.map((each) => Number(each.getAttribute("data-count"))))
      )[0],
    /** Searches the palette and clicks an entry. */
    async add(search: string, entry: string | RegExp) {
      await palette.getByRole("combobox").fill(search);
      await option(entry).click();
    },
    /** Opens the control with this label, and clicks an item of its menu. */
    async choose(card: Locator, label: string, item: string) {
      await card
        .getByRole("button", { name: `${label}:` })
        .first()
        .click();
      await page.getByRole("menuitem", { name: item, exact: true }).click();
    },
    async command(card: Locator, item: string) {
      await card
        .getByRole("button", { name: c("actions") })
        .first()
        .click();
      await page.getByRole("menuitem", { name: item, exact: true }).click();
    },
    switchTo: (mode: "cards" | "text") =>
      page
        .getByRole("radiogroup", { name: t("mode"), exact: true })
        .getByText(t(`mode.${mode}`))
        .click(),
  };
}
