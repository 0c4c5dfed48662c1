// A TGI response as rows: which come first, and how long their bars are.
import type { TagInfo, TgiResponse, ValueTgi } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { groupStart, isNumeric, isOrdered } from "./groups";

/** With fewer people, an index says more about chance than about the audience. */
export const PEOPLE_MIN = 30n;
/** A value is tested for significance if at least this many people have it. */
export const SUPPORT_MIN = 20n;
const FALSE_DISCOVERY_RATE = 0.05;
/** A value that fewer members have, and are expected to have, gets an extreme index by chance. */
const OCCURRENCES_MIN = 5;
/** A bar has its full length at this many times the baseline's share, or its reciprocal. */
export const FULL_SCALE = 10;

/** One value or bin of one tag. */
export interface Trait {
  key: string;
  tag: TagInfo;
  value: ValueTgi;
}

export type Direction = "above" | "below";

export function traitsOf(response: TgiResponse): Trait[] {
  const tags = new Map(response.tags.map((tag) => [tag.name, tag]));
  return response.values.flatMap((value) => {
    const tag = tags.get(value.tag);
    return tag ? [{ key: `${tag.name} ${groupStart(value.group)}`, tag, value }] : [];
  });
}

const ratio = (part: bigint, whole: bigint) => (whole ? Number(part) / Number(whole) : 0);

/** Shares are among the people who have a value for the tag, as in the TGI. */
export const targetShare = (value: ValueTgi) => ratio(value.target, value.targetWithValue);
export const baselineShare = (value: ValueTgi) => ratio(value.baseline, value.baselineWithValue);
export const difference = (value: ValueTgi) => targetShare(value) - baselineShare(value);

/** Whether the test applies: it overstates the significance of a rare value. */
export const isTested = (value: ValueTgi) => value.q !== undefined && !isRare(value);

export const isSignificant = (value: ValueTgi) =>
  isTested(value) && (value.q ?? 1) < FALSE_DISCOVERY_RATE;

/** Whether both shares are based on enough people to be compared. */
export const isComparable = (value: ValueTgi) =>
  value.targetWithValue >= PEOPLE_MIN && value.baselineWithValue >= PEOPLE_MIN;

const isRare = (value: ValueTgi) =>
  Math.max(Number(value.target), baselineShare(value) * Number(value.targetWithValue)) <
  OCCURRENCES_MIN;

/** The signed length of a TGI bar, from -1 to 1, on a logarithmic scale around 100. */
export function barLength(tgi: number): number {
  return Math.max(-1, Math.min(1, Math.log(tgi / 100) / Math.log(FULL_SCALE)));
}

function descending(traits: Trait[], ...keys: ((value: ValueTgi) => number | boolean)[]): Trait[] {
  return traits.toSorted((a, b) => {
    for (const key of keys) {
      const order = Number(key(b.value)) - Number(key(a.value));
      if (order) return order;
    }
    return 0;
  });
}

/** The traits on one side of 100, by their distance from it: significant ones first, rare last. */
export function byIndex(traits: Trait[], direction: Direction): Trait[] {
  const distance = ({ tgi = 100 }: ValueTgi) => (direction === "above" ? tgi - 100 : 100 - tgi);
  const onSide = traits.filter(({ value }) =>
    value.tgi === undefined
      ? direction === "above" && value.target > 0n
      : distance(value) > 0 || (value.tgi === 100 && direction === "above"),
  );
  return descending(
    onSide,
    isSignificant,
    (value) => !isRare(value),
    distance,
    (value) => Number(value.target),
  );
}

export function byPeople(traits: Trait[]): Trait[] {
  const present = traits.filter(({ value }) => value.target > 0n);
  return descending(present, (value) => Number(value.target));
}

export function byDifference(traits: Trait[]): Trait[] {
  return descending(traits, isComparable, (value) => Math.abs(difference(value)));
}

/** All values of one tag: numbers and times in ascending order, others by size. */
export function valuesOfTag(traits: Trait[], name: string): Trait[] {
  const own = traits.filter(({ tag }) => tag.name === name);
  const kind = own[0]?.tag.kind ?? "";
  if (!isOrdered(kind)) return descending(own, targetShare, baselineShare);
  const position = (value: ValueTgi) =>
    (isNumeric(kind) ? Number : Date.parse)(groupStart(value.group));
  return descending(own, (value) => -position(value));
}
