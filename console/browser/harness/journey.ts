// Drives the canvas of a campaign.
import type { Locator, Page } from "playwright-core";
import { useT as useEditorT } from "../../src/features/campaign-editor/texts";
import type { Look } from "../../src/features/campaigns/stepNames";
import { useT } from "../../src/features/campaigns/texts";
import type { Language } from "../../src/i18n";

export function canvasOf(page: Page, language: Language) {
  const [t, editor] = [useT.in(language), useEditorT.in(language)];
  const [panel, dialog] = [page.locator("main aside"), page.getByRole("dialog")];
  const button = (name: string, within: Page | Locator = page) =>
    within.getByRole("button", { name, exact: true });
  const card = (id: string) => page.locator(`[data-step="${id}"]`);
  /** The "+" on the edge that leaves a step, or on its edge with this label. */
  const plus = (...place: string[]) =>
    button(editor("step.addAfter", { place: place.join(" · ") }));
  return {
    t,
    editor,
    panel,
    dialog,
    button,
    card,
    plus,
    /** The name of a step that has no title. */
    name: (number: number, look: Look) => t("step.numbered", { number, title: t(`step.${look}`) }),
    select: (id: string) => card(id).getByRole("button").first().click(),
    /** The IDs of the steps, from top to bottom. */
    ids: () =>
      page
        .locator("[data-step]")
        .evaluateAll((all) => all.slice(1).map((each) => each.getAttribute("data-step"))),
    /** Inserts a step. Without a place, it is the journey's first. */
    async add(look: Look, ...place: string[]) {
      await (place.length > 0 ? plus(...place) : button(editor("step.add"))).click();
      await page.getByRole("menuitem", { name: t(`step.${look}`), exact: true }).click();
      await page.getByRole("menu").waitFor({ state: "detached" });
    },
    async choose(label: string, option: string | RegExp) {
      await panel.getByRole("combobox", { name: label }).click();
      await page.getByRole("option", { name: option }).first().click();
    },
    async screenshot(name: string) {
      const directory = process.env.TAGMA_SCREENSHOTS;
      if (directory) await page.screenshot({ path: `${directory}/${name}-${language}.png` });
    },
  };
}
