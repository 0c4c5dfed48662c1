// The short browser suite: the binary serves every screen, and its counts equal the CLI's.
import { expect, test } from "vitest";
import { useT } from "../src/app/texts";
import { count, oneidIn, open } from "./harness";
import { builderOf } from "./harness/builder";
import { AUDIENCE, screens } from "./harness/screens";

test("every screen opens without an error", async () => {
  const tab = await open();
  await tab.settled();
  for (const [name, path] of Object.entries(screens(await oneidIn("recency > 0")))) {
    await tab.visit(path);
    const directory = process.env.TAGMA_SCREENSHOTS;
    if (directory) await tab.page.screenshot({ path: `${directory}/${name}.png` });
    expect(await tab.page.getByRole("alert").allInnerTexts(), name).toEqual([]);
    expect(tab.errors, name).toEqual([]);
  }
});

test("a marketer's draft is counted as the CLI counts it, and survives a reload", async () => {
  const tab = await open({ user: "marketer" });
  const builder = builderOf(tab.page, "zh");
  await tab.page.getByRole("link", { name: useT.in("zh")("newAudience") }).click();
  await expect.poll(builder.total).toBe(await count("TRUE"));
  await tab.visit("/");
  await tab.visit(screens("0")["audience-builder"] ?? "");
  const expected = await count(AUDIENCE);
  expect(expected).toBeGreaterThan(0);
  await expect.poll(builder.total).toBe(expected);
  await tab.page.reload();
  await expect.poll(builder.total).toBe(expected);
  expect(await tab.axe()).toEqual([]);
});
