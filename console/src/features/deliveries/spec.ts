// The JSON document of a delivery, and checks of one that comes from a URL.

/** Templates by field name. A `map` field holds one template for each of its keys. */
export type Content = Record<string, FieldValue | undefined>;
export type FieldValue = string | number | boolean | Record<string, string>;

export interface Variant {
  name: string;
  layer?: string;
  weight?: number;
  content?: Content;
}

export interface Goal {
  table: string;
  where?: string;
  value?: string;
  within?: string;
}

export const PURPOSES = ["marketing", "service", "operations"] as const;
export type Purpose = (typeof PURPOSES)[number];

export const purposeOf = ({ purpose, service }: Message): Purpose =>
  purpose ?? (service ? "service" : "marketing");

/** The keys that change with the purpose. Only marketing has a topic. */
export const forPurpose = ({ topic }: Message, purpose: Purpose | undefined) => ({
  purpose,
  service: undefined,
  topic: (purpose ?? "marketing") === "marketing" ? topic : undefined,
});

export interface Message {
  expires?: string;
  channel: string;
  purpose?: Purpose;
  /** Short for the purpose `service`. */
  service?: boolean;
  topic?: string;
  content?: Content;
  variants?: Variant[];
}

export interface Measurement {
  holdout?: number;
  goal?: Goal;
}

export interface DeliverySpec extends Message, Measurement {
  title?: string;
  audience?: string;
  layer?: string;
  send_at?: string;
  skip_converted?: boolean;
  set?: string;
  every?: string;
  tags?: string[];
}

export const DEFAULT_HOLDOUT = 10;
export const DEFAULT_WEIGHT = 50;
export const DEFAULT_WINDOW = "7d";

export type Check = (value: unknown) => boolean;

export const text: Check = (value) => typeof value === "string";
const number: Check = (value) => typeof value === "number";
export const listOf =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check);

/** An object with the `required` keys, whose `optional` keys are absent or valid. */
export const shape =
  (required: Record<string, Check>, optional: Record<string, Check> = {}): Check =>
  (value) =>
    typeof value === "object" &&
    value !== null &&
    Object.entries(required).every(([key, check]) => check(Reflect.get(value, key))) &&
    Object.entries(optional).every(
      ([key, check]) => !(key in value) || check(Reflect.get(value, key)),
    );

const content = shape({});
const variant = shape({ name: text }, { layer: text, weight: number, content });
const goal = shape({ table: text }, { where: text, value: text, within: text });

export const isMessage = shape(
  { channel: text },
  { content, topic: text, variants: listOf(variant) },
);
export const SHARED_KEYS = { title: text, audience: text, layer: text, holdout: number, goal };
export const isDelivery: Check = (value) =>
  isMessage(value) &&
  shape(
    {},
    { ...SHARED_KEYS, send_at: text, set: text, every: text, expires: text, tags: listOf(text) },
  )(value);

export const UNITS = ["d", "h", "m", "s"] as const;

/** Splits a length of time such as `7d`. The amount is empty while it is being typed. */
export function readSpan(span: string): { amount: string; unit: (typeof UNITS)[number] } {
  const unit = UNITS.find((each) => span.endsWith(each)) ?? "d";
  return { amount: /^\d*/.exec(span)?.[0] ?? "", unit };
}

export const isSpan = (span: string) => /^0*[1-9]\d*[dhms]$/.test(span);

export type TemplatePart =
  | { text: string }
  | { tag: string; fallback?: string }
  /** `name` is that of a pool or of a column, or a URL. */
  | { input: "coupon" | "link" | "event"; name: string };

const INPUT =
  /\{\{\s*(?:(coupon|link)\(\s*(["'])([^"'\\]+)\2|event\.([\p{Alphabetic}\p{N}_]+))[^{}]*\}\}/gu;

const PLACEHOLDER =
  /\{\{\s*([\p{Alphabetic}\p{N}_]+)\s*(?:\|\s*label\(["'\w]*\)\s*)?(?:\|\s*default\((?:"([^"\\]*)"|'([^'\\]*)')\)\s*)?\}\}/gu;

/** Finds the plain placeholders of a template. Any other syntax stays text. */
export function templateParts(template: string): TemplatePart[] {
  const parts: TemplatePart[] = [];
  let end = 0;
  for (const { 0: whole, 1: call, 3: argument, 4: column, index } of template.matchAll(INPUT)) {
    const input = call === "coupon" || call === "link" ? call : "event";
    parts.push(...tagParts(template.slice(end, index)), { input, name: argument ?? column ?? "" });
    end = index + whole.length;
  }
  return [...parts, ...tagParts(template.slice(end))];
}

function tagParts(template: string): TemplatePart[] {
  const parts: TemplatePart[] = [];
  let end = 0;
  for (const { 0: whole, 1: tag = "", 2: double, 3: single, index } of template.matchAll(
    PLACEHOLDER,
  )) {
    parts.push({ text: template.slice(end, index) }, { tag, fallback: double ?? single });
    end = index + whole.length;
  }
  return [...parts, { text: template.slice(end) }];
}

/** With a `language`, it shows the label of the tag's value. */
export function placeholder(tag: string, fallback: string, language?: string): string {
  const value = language ? `${tag} | label("${language}")` : tag;
  return fallback ? `{{ ${value} | default(${JSON.stringify(fallback)}) }}` : `{{ ${value} }}`;
}
