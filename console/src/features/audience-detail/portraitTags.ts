// Which tags an audience's profile opens with, and how their numbers are binned.
import type { TagInfo } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { isNumeric } from "@/features/people-panel/groups";
import type { Trait } from "@/features/people-panel/traits";

const CHARTS = 6;
const AGE = /(^|[\s_])age([\s_]|$)|年龄/i;
const AGE_EDGES = [18, 25, 30, 35, 40, 50, 60];
const BINS = 5;
/** The bars of one chart. */
export const ROWS_MAX = 8;

/** Gender, age, city, level, spend and lifecycle. Within a topic, earlier patterns fit better. */
const TOPICS: RegExp[][] = [
  [/gender|(^|[\s_])sex([\s_]|$)|性别/i],
  [AGE],
  [/(^|[\s_])city(\s|$)|城市(\s|$)/i, /province|region|省|地区/i, /store|门店/i],
  [/(member|vip|loyalty).?(level|tier)|会员(等级|级别)|卡级/i, /level|tier|等级/i],
  [
    /ltv|lifetime.?value|total.?(spen|amount)|累计.?(消费|金额)|消费总/i,
    /spen[dt]|monetary|消费金额|金额/i,
  ],
  [/life.?cycle|生命周期(?!价值)/i, /rfm|stage|阶段|分层/i],
];

const wordsOf = (tag: TagInfo) => [tag.name, ...Object.values(tag.display)].join(" ");

/** One tag per topic. Other categories take the places of topics that have none. */
export function portraitTags(tags: TagInfo[], traits: Trait[]): TagInfo[] {
  const present = new Set(traits.filter(({ value }) => value.target > 0n).map(({ tag }) => tag));
  const usable = tags
    .filter((tag) => present.has(tag) && (tag.kind === "category" || isNumeric(tag.kind)))
    .toSorted((a, b) => a.name.length - b.name.length);
  const chosen: TagInfo[] = [];
  for (const patterns of TOPICS) {
    const free = usable.filter((tag) => !chosen.includes(tag));
    const fitting = patterns.flatMap((pattern) => free.filter((tag) => pattern.test(wordsOf(tag))));
    chosen.push(...fitting.slice(0, 1));
  }
  const others = usable.filter((tag) => tag.kind === "category" && !chosen.includes(tag));
  return [...chosen, ...others].slice(0, CHARTS);
}

/** The next number up or down with one significant digit. */
function rounded(value: number, round: (value: number) => number): number {
  const unit = 10 ** Math.floor(Math.log10(Math.abs(value) || 1));
  return Number((round(value / unit) * unit).toPrecision(1));
}

/** Round edges that cover every value; none for a tag whose values each fit a bar of their own. */
export function roundEdges(tag: TagInfo, traits: Trait[]): string[] | undefined {
  const groups = traits
    .filter((trait) => trait.tag.name === tag.name)
    .map(({ value }) => value.group?.values);
  const isAge = AGE.test(wordsOf(tag));
  // The server bins only numbers with many more values than a chart has bars.
  const binsValues = isNumeric(tag.kind) && (isAge || groups.length > ROWS_MAX);
  const bins = groups
    .flatMap((group): { low: string; high: string }[] => {
      if (group?.case === "bin") return [group.value];
      return group?.case === "value" && binsValues ? [{ low: group.value, high: group.value }] : [];
    })
    .toSorted((a, b) => Number(a.low) - Number(b.low));
  const [first, last] = [bins[0], bins.at(-1)];
  if (!first || !last) return undefined;
  const [min, max] = [Number(first.low), Number(last.high)];
  const [low, high] = isAge
    ? [Math.floor(min), Math.ceil(max)]
    : [min >= 0 ? 0 : rounded(min, Math.floor), rounded(max, Math.ceil)];
  const step = Math.ceil(bins.length / BINS);
  const quantiles = bins.filter((_, index) => index > 0 && index % step === 0);
  const inner = isAge ? AGE_EDGES : quantiles.map((bin) => rounded(Number(bin.low), Math.round));
  const edges = [...new Set([low, ...inner.filter((edge) => edge > low && edge < high), high])];
  const options = { useGrouping: false, maximumFractionDigits: 18 };
  return edges.length > 1 ? edges.map((edge) => edge.toLocaleString("en", options)) : undefined;
}
