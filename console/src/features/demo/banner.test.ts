// The banner of the demo's background steps, in both languages.
import { createElement } from "react";
import { renderToStaticMarkup } from "react-dom/server";
import { expect, test } from "vitest";
import type { DemoStep } from "@/features/sign-in/server";
import type { Language } from "@/i18n";
import { DemoBanner } from "./DemoBanner";
import { useT } from "./texts";

function render(language: Language, steps: DemoStep[]): string {
  const props = { steps, t: useT.in(language), onDismiss: () => undefined };
  return renderToStaticMarkup(createElement(DemoBanner, props));
}

test("the banner names the running step and its position", () => {
  const steps: DemoStep[] = [
    { name: "campaigns", state: "done" },
    { name: "history", state: "running" },
    { name: "models", state: "waiting" },
  ];
  expect(render("en", steps)).toContain("Adding the trends of past weeks (2 of 3)");
  expect(render("zh", steps)).toContain("正在后台生成历史趋势（第 2 步，共 3 步）");
  expect(render("en", steps)).toContain('value="1" max="3"');
  expect(render("en", steps)).not.toContain("<button");
});

test("a failure is shown with its cause, while later steps run and afterwards", () => {
  for (const state of ["running", "done"] as const) {
    const html = render("en", [
      { name: "history", state: "failed", error: "no space left" },
      { name: "models", state },
    ]);
    expect(html).toContain("Restart the server to retry. no space left");
    expect(html.includes("Adding predictions (2 of 2)")).toBe(state === "running");
    expect(html).not.toContain("complete");
  }
});

test("a finished installation can be dismissed", () => {
  const complete = render("zh", [{ name: "change", state: "done" }]);
  expect(complete).toContain("示例已全部就绪");
  expect(complete).toContain("<button");
  const skipped = render("zh", [{ name: "campaigns", state: "skipped", error: "paused" }]);
  expect(skipped).toContain("已跳过活动和触达记录：paused");
  expect(skipped).not.toContain("<progress");
});
