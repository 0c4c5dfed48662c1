// The audience builder's text: completion, errors, and conversion to and from cards.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Expression } from "../src/api/gen/tagma/segment/v1/expression_pb";
import { SegmentService } from "../src/api/gen/tagma/segment/v1/segment_service_pb";
import { paths } from "../src/app/paths";
import { fromExpression } from "../src/conditions/model/fromTree";
import { randomTrees } from "../src/conditions/model/randomTrees";
import { toExpression } from "../src/conditions/model/toTree";
import { breakLines } from "../src/features/audience-builder/tokens";
import { api, count, open } from "./harness";
import { builderOf } from "./harness/builder";

test("1,000 random trees keep their normal form through cards and text", async () => {
  const segments = api(SegmentService);
  async function throughText(tree: Expression) {
    const expr = breakLines((await segments.print({ tree })).expr);
    const { outcome, normalized } = await segments.parse({ expr });
    if (outcome.case !== "tree") throw new Error(`${expr}: ${outcome.value?.message}`);
    return { tree: outcome.value, normalized };
  }
  const throughCards = (tree: Expression) => toExpression(fromExpression(tree));
  const property = fc.asyncProperty(randomTrees, async (tree) => {
    const [normal, once] = await Promise.all([throughText(tree), throughText(throughCards(tree))]);
    const twice = await throughText(throughCards(once.tree));
    expect([once.normalized, twice.normalized]).toEqual([normal.normalized, normal.normalized]);
    expect(twice.tree).toEqual(normal.tree);
  });
  await fc.assert(property, { numRuns: 1000 });
});

test("text is completed, its errors are underlined, and it becomes cards", async () => {
  const tab = await open({ user: "marketer", path: paths.audienceBuilder() });
  const { page } = tab;
  const { t, c, cards, switchTo, total } = builderOf(page, "zh");
  const editor = page.getByRole("textbox", { name: t("text.label") });
  const underlined = () => page.locator(".cm-lintRange-error").allTextContents();
  await switchTo("text");
  await editor.pressSequentially("czcs");
  await page.getByRole("option", { name: "常驻城市" }).click();
  await page.keyboard.type(" = '");
  await page.getByRole("option", { name: "上海" }).click();
  await expect.poll(total).toBe(await count("city = '上海'"));

  await editor.fill("city = '上海' AND recency == 3");
  await expect.poll(underlined).toEqual(["=="]);
  await switchTo("cards");
  await page.getByText(t("text.fixFirst")).waitFor();
  await editor.fill("city = '上海' AND gendr = 'f'");
  await expect.poll(underlined).toEqual(["gendr"]);
  await page.getByRole("alert").getByText("标签“gendr”不存在").waitFor();
  await page.keyboard.press("Escape");
  expect(await tab.axe()).toEqual([]);

  const text = "CITY='上海' /* 华东 */ and projects_tried / visit_days > 0.5";
  await editor.fill(text);
  await switchTo("cards");
  await expect
    .poll(() => cards.getByRole("textbox", { name: c("field.formula") }).inputValue())
    .toBe("projects_tried / visit_days > 0.5");
  await page.getByText(t("comments")).waitFor();
  await expect.poll(total).toBe(await count(text));
  await cards
    .first()
    .getByRole("button", { name: c("remove"), exact: true })
    .click();
  await page.getByRole("button", { name: t("undo") }).click();
  await switchTo("text");
  await expect.poll(() => editor.textContent()).toBe(text);
});
