// Each screen's guide is a page in docs/, and is in Chinese wherever that page is translated.
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { GUIDES, guideOf } from "../src/app/guides";

/** The Markdown file from which the site builds this page. */
const sourceOf = (file: string) =>
  new URL(`../../docs/${file.replace(/\.html$/, ".md")}`, import.meta.url);

test.each(["en", "zh"])("every guide and its section exist (%s)", (language) => {
  for (const screen of Object.keys(GUIDES)) {
    const [file = "", section] = guideOf(`/${screen}`, language).split("#");
    const lines = readFileSync(sourceOf(file), "utf8").split(/\r?\n/);
    if (section) expect(lines, screen).toContain(`## ${section}`);
  }
});

test("Chinese readers get the translation of a guide, if there is one", () => {
  for (const screen of Object.keys(GUIDES)) {
    const english = guideOf(`/${screen}`, "en");
    expect(english, screen).not.toContain("zh-CN");
    const translation = english.replace(/\.html$/, ".zh-CN.html");
    if (existsSync(sourceOf(translation))) {
      expect(guideOf(`/${screen}`, "zh").split("#")[0], screen).toBe(translation);
    }
  }
});

test("otherwise they get a section of the Chinese console guide, or the English page", () => {
  expect(guideOf("/deliveries/7", "zh")).toBe("reference/console.zh-CN.html#触达人群");
  expect(guideOf("/sql", "zh")).toBe("reference/sql.html");
  expect(guideOf("/unknown", "zh")).toBe("index.html");
});
