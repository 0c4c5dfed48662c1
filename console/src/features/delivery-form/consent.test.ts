// Which tags count as marketing consent, and which of their values as a refusal.
import { expect, test } from "vitest";
import { consentTags, isRefusal, type Medium, mediumOf } from "./consent";

const titled = (title: string, kind = "category") => ({ name: "x", kind, display: { en: title } });
const polarity = (title: string) => consentTags([titled(title)], [undefined])[0]?.polarity;

test.each([
  "Accepts Email Marketing",
  "acceptsMarketing",
  "marketing_consent",
  "Consent",
  "SMS opt-in",
  "Subscribed",
  "Email subscription status",
  "Not unsubscribed",
  "营销授权",
  "是否同意接收短信",
  "是否订阅",
  "未退订",
])("yes in %s is an agreement", (title) => expect(polarity(title)).toBe("in"));

test.each([
  "Unsubscribed",
  "email_opt_out",
  "Do not contact",
  "No marketing",
  "Not opted in",
  "是否退订",
  "取消订阅",
  "拒收短信",
  "不接收营销信息",
  "免打扰",
])("yes in %s is a refusal", (title) => expect(polarity(title)).toBe("out"));

test.each([
  "Subscription plan",
  "Cookie consent",
  "Surgery consent",
  "Unsubscribe reason",
  "Marketing channel",
  "Has email",
  "退订次数",
  "是否退订金",
  "授权门店",
  "会员等级",
])("%s is not about marketing consent", (title) => expect(polarity(title)).toBeUndefined());

test("a tag is found by its name too, and only if its kind can hold an answer", () => {
  const tags = [{ name: "opted_out", kind: "bool", display: {} }, titled("Unsubscribed", "date")];
  expect(consentTags(tags, ["sms"])).toEqual([
    { name: "opted_out", kind: "bool", polarity: "out", media: [] },
  ]);
});

test("a tag for one medium does not apply to another", () => {
  const applies = (...media: (Medium | undefined)[]) =>
    consentTags([titled("Accepts Email Marketing")], media).length > 0;
  expect([applies("email"), applies("sms", "email"), applies(undefined)]).not.toContain(false);
  expect([applies("sms"), applies("wechat"), applies()]).not.toContain(true);
  const kinds = [
    { name: "email", mode: "send", addressType: "email" },
    { name: "aliyun_sms", mode: "send", addressType: "phone" },
    { name: "wechat_mass", mode: "send", addressType: "service_id" },
    { name: "webhook", mode: "send", addressType: "any" },
    { name: "tencent_ads", mode: "sync", addressType: "phone" },
  ];
  expect(kinds.map(mediumOf)).toEqual(["email", "sms", "wechat", undefined, undefined]);
});

test("yes and no follow the polarity, and a value that names the state does not", () => {
  const values = ["Yes", "no", "true", "false", "1", "0", "是", "否", "未退订", "subscribed", ""];
  const named = ["Unsubscribed", "NOT_SUBSCRIBED", "opted-out", "已退订", "未授权"];
  const refusals = (polarity: "in" | "out") =>
    [...values, ...named].filter((value) => isRefusal({ polarity }, value));
  expect(refusals("in")).toEqual(["no", "false", "0", "否", ...named]);
  expect(refusals("out")).toEqual(["Yes", "true", "1", "是", ...named]);
});
