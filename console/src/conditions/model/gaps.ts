// What a card still lacks before it can become an expression.
import { rowsGap } from "./rows";
import type { Card, Gap, Group, GrowthCard, Measure, Portion, SequenceCard, Span } from "./types";
import { readScaled, readWhole } from "./values";
import { testGap } from "./valueTest";
import { childGroup } from "./walk";
import { windowGap } from "./window";

/** Percentages have up to six decimals, as in `Amount.percent_millionths`. */
export const PERCENT_SCALE = 6;
export const HUNDRED_PERCENT = 100_000_000n;
export const SEED_MAX = 4_294_967_295;

const wholeGap = (typed: string, max?: number) =>
  readWhole(typed, 1, max) === undefined ? "wholeNumber" : undefined;
const spanGap = (span?: Span) => span && wholeGap(span.amount);
const measureGap = (measure: Measure) =>
  measure.aggregate !== "count" && !measure.column ? "column" : undefined;

export function portionGap({ amount, unit }: Portion): Gap | undefined {
  if (unit === "people") return wholeGap(amount, Number.MAX_SAFE_INTEGER);
  const share = readScaled(amount, PERCENT_SCALE);
  return share === undefined || share <= 0n || share > HUNDRED_PERCENT ? "percent" : undefined;
}

export function changeGap(card: GrowthCard): Gap | undefined {
  const change = readScaled(card.percent, PERCENT_SCALE);
  if (card.change.startsWith("up"))
    return change === undefined || change < 0n ? "number" : undefined;
  return change === undefined || change < 0n || change > HUNDRED_PERCENT ? "decline" : undefined;
}

function sequenceGap(card: SequenceCard): Gap | undefined {
  const steps = card.steps.length
    ? card.steps.map((step) => rowsGap(step.rows)).find(Boolean)
    : "event";
  const options =
    card.within &&
    (spanGap(card.within) ?? spanGap(card.gap) ?? (card.without && rowsGap(card.without)));
  return steps ?? windowGap(card.window) ?? options;
}

export function cardGap(card: Card): Gap | undefined {
  switch (card.kind) {
    case "tag":
      return card.tag ? testGap(card.test) : "tag";
    case "event": {
      const having = card.did ? card.having : undefined;
      return (
        rowsGap(card.rows) ??
        windowGap(card.window) ??
        (having && (measureGap(having) ?? testGap(having.test)))
      );
    }
    case "sequence":
      return sequenceGap(card);
    case "growth":
      return (
        rowsGap(card.rows) ??
        measureGap(card.measure) ??
        wholeGap(card.period.amount) ??
        changeGap(card)
      );
    case "top":
      return card.tag ? portionGap(card.portion) : "tag";
    case "sample":
      return (
        portionGap(card.portion) ??
        (readWhole(card.seed, 0, SEED_MAX) === undefined ? "seed" : undefined)
      );
    case "formula":
      return card.tree === undefined ? "formula" : undefined;
    default:
      return card.name ? undefined : "name";
  }
}

/** The ids of the enabled cards and groups that are incomplete, in written order. */
export function incompleteIds(group: Group): string[] {
  return group.items.flatMap((node) => {
    if (node.disabled) return [];
    const incomplete =
      node.kind === "group" ? node.items.length === 0 : cardGap(node) !== undefined;
    const inner = childGroup(node);
    return [...(incomplete ? [node.id] : []), ...(inner ? incompleteIds(inner) : [])];
  });
}

export const isComplete = (group: Group): boolean => incompleteIds(group).length === 0;

/** Whether the group has a card that is not disabled. */
export function hasConditions(group: Group): boolean {
  return group.items.some(
    (node) => !node.disabled && (node.kind !== "group" || hasConditions(node)),
  );
}
