// The columns and hints of the list of people.
import { expect, test } from "vitest";
import { listedTags, noMatchHint, phoneText } from "./search";

test("the list shows usual attributes, and nothing unique, sensitive or unpublished", () => {
  const tag = (name: string, rest = {}) => ({
    name,
    kind: "category",
    text: "",
    sensitivity: "internal",
    newest: {} as unknown,
    ...rest,
  });
  const tags = [
    tag("channel"),
    tag("city_tier"),
    tag("city"),
    tag("diagnosis", { sensitivity: "sensitive" }),
    tag("gender", { newest: undefined }),
    tag("orders", { kind: "int" }),
    tag("姓名", { text: "name" }),
    tag("会员等级"),
  ];
  expect(listedTags(tags).map(({ name }) => name)).toEqual([
    "city",
    "会员等级",
    "channel",
    "city_tier",
  ]);
});

test.each([
  ["+86138****8000", "138 **** 8000"],
  ["+8613800138000", "138 0013 8000"],
  ["+14155550100", "+14155550100"],
  ["", ""],
])("the number %j is shown as %j", (phone, text) => {
  expect(phoneText(phone)).toBe(text);
});

test("a search without a match says what is missing", () => {
  const stored = { nameTags: ["name"], phoneTypes: ["phone"] };
  const hints = ["800", "8000", "８０００", "38000", "138 0013 8000", "王"].map((text) =>
    noMatchHint(text, stored),
  );
  expect(hints).toEqual(["digits", "phone", "phone", "digits", "phone", "name"]);
  expect(noMatchHint("8000", { ...stored, phoneTypes: [] })).toBe("noPhones");
  expect(noMatchHint("王", { ...stored, nameTags: [] })).toBe("noNames");
});
