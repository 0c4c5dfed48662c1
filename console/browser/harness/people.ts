// Checks that a number opens its people, and a tag whose names and values are hostile.
import type { Locator } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { CatalogService } from "../../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { TagService } from "../../src/api/gen/tagma/tag/v1/tag_service_pb";
import { api, HOSTILE, type Tab, unique } from ".";

export const digits = (text: string | null) => Number(text?.replace(/\D/g, ""));

/** The numbers of people inside an element, in document order. */
export function countsIn(element: Locator): Promise<number[]> {
  return element
    .locator("[data-count]")
    .evaluateAll((all) => all.map((each) => Number(each.getAttribute("data-count"))));
}

/** Clicks a number of people, and returns the size that the panel counts for them. */
export async function openedBy({ page }: Tab, number: Locator): Promise<number> {
  await number.click();
  const panel = page.getByRole("dialog");
  const size = digits(await panel.getByTestId("audience-size").textContent());
  await page.goBack();
  await panel.waitFor({ state: "detached" });
  return size;
}

/** Expects each of these numbers or bars to open exactly that many people. */
export async function expectExact(tab: Tab, ...numbers: Locator[]): Promise<void> {
  for (const number of numbers) {
    const shown = Number(
      (await number.getAttribute("data-count")) ?? (await number.getAttribute("data-people")),
    );
    expect(shown).toBeGreaterThan(0);
    expect(await openedBy(tab, number), (await number.getAttribute("title")) ?? "").toBe(shown);
  }
}

/** Publishes a tag that is named `HOSTILE` and has that value for all women, until the test ends. */
export async function hostileTag(): Promise<string> {
  const tag = unique("hostile");
  const rules = [
    { when: "gender = 'female'", value: HOSTILE },
    { when: "TRUE", value: "other" },
  ];
  const json = JSON.stringify({
    tag,
    kind: "category",
    display: { zh: HOSTILE, en: HOSTILE },
    rules,
  });
  await api(CatalogService).apply({ files: [{ name: "hostile.yaml", text: json }] });
  onTestFinished(async () => void (await api(TagService).delete({ name: tag })));
  await api(TagService).run({ names: [tag] });
  return tag;
}
