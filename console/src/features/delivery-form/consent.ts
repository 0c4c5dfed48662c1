// Recognizes the tags that record marketing consent, and their values that mean "do not contact".

export type Medium = "email" | "sms" | "call" | "wechat" | "push";

interface NamedTag {
  name: string;
  kind: string;
  display: Record<string, string>;
}

export interface ConsentTag {
  name: string;
  kind: string;
  /** What "yes" means: `in` for "Accepts marketing", and `out` for "Unsubscribed". */
  polarity: "in" | "out";
  /** Empty if the tag applies to every medium. */
  media: Medium[];
}

const MEDIA: [Medium, RegExp][] = [
  ["email", /\b(e ?mails?|edm|newsletters?)\b|邮件|邮箱/],
  ["sms", /\b(sms|texts?|phone)\b|短信|手机/],
  ["call", /\b(calls?|phone)\b|电话|外呼|手机/],
  ["wechat", /\b(wechat|wecom)\b|微信|企微|公众号|小程序/],
  ["push", /\bpush\b|app ?推送/],
];

const MARKETING =
  /\b(marketing|promos?|promotions?|promotional|offers|contact(ed)?)\b|营销|推广|促销|广告|推送|触达|联系/;
/** Facts about a consent other than its state, and consents to other things. */
const UNRELATED =
  /\b(count|date|time|at|reason|source|level|cookies?|tracking)\b|次数|时间|日期|原因|来源|退订单/;
const OPT_OUT =
  /\b(unsub(scribed?)?|opt(ed)? ?out|dnc|dnd|no marketing|(do not|don ?t) (contact|e ?mail|mail|call|text|sms|disturb|market))\b|退订(?!金)|取消订阅|免打扰|勿扰/;
const OPT_IN =
  /\b(opt(ed)? ?in|contactable|marketable)\b|^(is |has )?(consent(ed)?|subscribed|newsletter|(e ?mail |sms )?marketing)( status| given)?$|^(是否)?已?订阅(状态)?$/;
/** These two count only beside a word for marketing or for a medium. */
const AGREES =
  /\b(consent(ed)?|accepts?|agreed?|allow(s|ed)?|permission|subscribed?|subscriber|subscription|ok|can|receives?)\b|授权|同意|接受|接收|允许|许可|愿意|订阅|可(?=联系|触达|营销)/;
const REFUSES = /\b(refuse[ds]?|decline[ds]?|reject(s|ed)?)\b|拒收|拒绝|禁止/;
const NEGATED = /\b(not|no|never)\b|未|不|撤回|取消/;

const YES = /^(true|yes|y|t|1|是|是的|有)$/;
const NO = /^(false|no|n|f|0|否|不|不是|无)$/;
/** Values that mean the same under either polarity. */
const OPTED_OUT =
  /^(unsubscribed?|(not|never|non) subscribed|opt(ed)? ?out|not opted in|no consent|do not contact|已?(退订|取消订阅|拒收)|未(订阅|授权|同意))$/;
const NOT_AGREED =
  /^(declined|denied|refused|rejected|revoked|withdrawn|disagreed?|已?(拒绝|撤回|取消)|不(同意|接受|接收|允许|愿意|授权|订阅))$/;

function words(text: string): string {
  return text
    .replace(/([a-z])([A-Z])/g, "$1 $2")
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]+/gu, " ")
    .trim();
}

const mediaIn = (label: string) =>
  MEDIA.filter(([, word]) => word.test(label)).map(([medium]) => medium);

function polarityOf(label: string): ConsentTag["polarity"] | undefined {
  if (UNRELATED.test(label)) return undefined;
  if (OPT_OUT.test(label)) return NEGATED.test(label.replace(OPT_OUT, "")) ? "in" : "out";
  const isMarketing = MARKETING.test(label) || mediaIn(label).length > 0;
  if (isMarketing && REFUSES.test(label)) return "out";
  if (!OPT_IN.test(label) && !(isMarketing && AGREES.test(label))) return undefined;
  return NEGATED.test(label) ? "out" : "in";
}

/** The consent tags that apply to any of `media`. An unknown medium is subject to all of them. */
export function consentTags(
  tags: readonly NamedTag[],
  media: readonly (Medium | undefined)[],
): ConsentTag[] {
  return tags.flatMap(({ name, kind, display }) => {
    if (!["bool", "category", "int"].includes(kind)) return [];
    const labels = [...Object.values(display), name].map(words);
    const polarity = labels.map(polarityOf).find(Boolean);
    if (!polarity) return [];
    const own = [...new Set(labels.flatMap(mediaIn))];
    const applies = media.some((one) => !one || own.length === 0 || own.includes(one));
    return applies ? [{ name, kind, polarity, media: own }] : [];
  });
}

/** Whether a person with this value has not agreed to marketing. */
export function isRefusal({ polarity }: Pick<ConsentTag, "polarity">, value: string): boolean {
  const text = words(value);
  if (OPTED_OUT.test(text)) return true;
  return polarity === "out" ? YES.test(text) : NO.test(text) || NOT_AGREED.test(text);
}

/** Unknown for a webhook, the sandbox and a sync, which can lead to any medium. */
export function mediumOf(
  kind: { name: string; mode: string; addressType: string } | undefined,
): Medium | undefined {
  if (kind?.mode !== "send") return undefined;
  if (kind.addressType === "email") return "email";
  if (kind.addressType === "phone") return "sms";
  if (kind.name === "jpush") return "push";
  return /^(wechat|wecom|miniprogram)_/.test(kind.name) ? "wechat" : undefined;
}
