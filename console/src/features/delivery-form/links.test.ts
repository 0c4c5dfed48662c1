// Typed addresses become links that a template can quote and show.
import { expect, test } from "vitest";
import { templateParts } from "@/features/deliveries/spec";
import { linkTarget, linkTemplate } from "./links";

test("an address is completed and quoted, or rejected", () => {
  expect(linkTarget(" shop.example.com/a?b='c' ")).toBe("https://shop.example.com/a?b=%27c%27");
  expect(linkTarget("http://shop.example.com/it's")).toBe("http://shop.example.com/it%27s");
  for (const wrong of ["", "shop", "ftp://shop.example.com", "a.com/{{ id }}", "javascript:a.b"])
    expect(linkTarget(wrong), wrong).toBeUndefined();
});

test("coupons, links and event details are recognized in a template", () => {
  const url = "https://shop.example.com/a";
  const text = `{{ event.store }}{{ coupon("spring") }}${linkTemplate(url, true)}{{ link('${url}', id=event.id) }}`;
  expect(templateParts(text).filter((part) => !("text" in part))).toEqual([
    { input: "event", name: "store" },
    { input: "coupon", name: "spring" },
    { input: "link", name: url },
    { input: "link", name: url },
  ]);
});
