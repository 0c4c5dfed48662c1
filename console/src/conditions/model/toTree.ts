// Cards to expression trees.
import {
  AggregateFunction,
  CompareOperator,
  type Expression,
  type Scalar,
  SetOperator,
} from "@/api/gen/tagma/segment/v1/expression_pb";
import { cardGap, HUNDRED_PERCENT, PERCENT_SCALE, SEED_MAX } from "./gaps";
import { POSITIVE } from "./operators";
import { rowConjuncts, rowsToScalar } from "./rows";
import {
  boolean,
  column,
  compare,
  expression,
  leaf,
  now,
  number,
  scalar,
  scalarAnd,
  shift,
  tagRef,
  unpackTree,
} from "./tree";
import type {
  Aggregate,
  Card,
  ConditionNode,
  EventCard,
  Group,
  GrowthCard,
  Junction,
  Measure,
  Portion,
  RowSelection,
  SequenceCard,
  Span,
  SpanUnit,
  TagCard,
} from "./types";
import { printScaled, readScaled, readWhole } from "./values";
import { testToScalar } from "./valueTest";
import {
  beforeTime,
  fromTime,
  inCalendarDays,
  midnight,
  windowBounds,
  windowToScalar,
} from "./window";

export const AGGREGATES: Record<Aggregate, AggregateFunction> = {
  count: AggregateFunction.COUNT_ROWS,
  sum: AggregateFunction.SUM,
  avg: AggregateFunction.AVG,
  max: AggregateFunction.MAX,
  min: AggregateFunction.MIN,
  distinct: AggregateFunction.COUNT_DISTINCT,
  metric: AggregateFunction.METRIC,
};

export const CHANGES: Record<GrowthCard["change"], CompareOperator> = {
  upAtLeast: CompareOperator.GT_EQ,
  upMoreThan: CompareOperator.GT,
  downAtLeast: CompareOperator.LT_EQ,
  downMoreThan: CompareOperator.LT,
};

export const SPAN_SECONDS: Record<SpanUnit, number> = {
  day: 86_400,
  hour: 3_600,
  minute: 60,
  second: 1,
};

const setOperation = (value: SetOperator, ...operands: Expression[]) =>
  expression({ case: "operator", value }, ...operands);
const complement = (set: Expression) => setOperation(SetOperator.NOT, set);
const present = <T>(value: T | undefined): T[] => (value === undefined ? [] : [value]);

/** The sets joined by `op`, or undefined if there are none. */
export function join(op: Junction, sets: Expression[]): Expression | undefined {
  return sets.length > 1
    ? setOperation(op === "and" ? SetOperator.AND : SetOperator.OR, ...sets)
    : sets[0];
}

/** The value that a tag card tests. */
export function tagSubject({ tag, version }: Pick<TagCard, "tag" | "version">): Scalar {
  if (!version) return tagRef(tag);
  const choice = { case: version.case, value: BigInt(version.value) };
  return scalar({ case: "versionedTag", value: { tag, choice } });
}

function tagTree({ test, includeMissing, ...card }: TagCard): Expression {
  const positive = includeMissing && POSITIVE[test.op];
  const condition = leaf(
    testToScalar(tagSubject(card), positive ? { ...test, op: positive } : test),
  );
  return positive ? complement(condition) : condition;
}

/** A built-in metric is written like a column of its event. */
function argumentOf(measure: Measure): Scalar {
  const [table, name] = measure.column.split(".");
  return measure.aggregate === "metric" && name
    ? scalar({ case: "column", value: { table, name } })
    : column(measure.column);
}

function subquery(table: string, measure: Measure, filter: Scalar | undefined): Scalar {
  const argument = measure.aggregate === "count" ? [] : [argumentOf(measure)];
  const value = { aggregate: AGGREGATES[measure.aggregate], rows: { table } };
  return scalar({ case: "subquery", value }, ...argument, ...present(filter));
}

function eventTree({ did, rows, window, having }: EventCard): Expression {
  const filter = rowsToScalar(rows, window);
  if (did && having) return leaf(testToScalar(subquery(rows.table, having, filter), having.test));
  const exists = leaf(scalar({ case: "exists", value: { table: rows.table } }, ...present(filter)));
  return did ? exists : complement(exists);
}

function sequenceTree(card: SequenceCard): Expression {
  const condition = (rows: RowSelection) => rowsToScalar(rows) ?? boolean(true);
  const seconds = (span: Span) => BigInt((readWhole(span.amount) ?? 0) * SPAN_SECONDS[span.unit]);
  const table = card.steps[0]?.rows.table;
  const steps = card.steps.map((step) => condition(step.rows));
  const where = present(windowToScalar(card.window));
  const hasWhere = where.length > 0;
  if (!card.within) {
    const pattern = steps.map((_, index) => `(?${index + 1})`).join(".*");
    return leaf(
      scalar({ case: "sequence", value: { pattern, table, hasWhere } }, ...steps, ...where),
    );
  }
  const exclude = present(card.without).map(condition);
  const value = {
    table,
    windowS: seconds(card.within),
    gapS: card.gap && seconds(card.gap),
    modes: card.modes,
    hasExclude: exclude.length > 0,
    hasWhere,
  };
  const reached = scalar({ case: "funnelStep", value }, ...steps, ...exclude, ...where);
  const op = card.reached?.exactly ? CompareOperator.EQ : CompareOperator.GT_EQ;
  return leaf(compare(op, reached, number(String(card.reached?.step ?? steps.length))));
}

function growthTree(card: GrowthCard): Expression {
  const { unit } = card.period;
  const length = readWhole(card.period.amount) ?? 0;
  const over = (...bounds: Scalar[]) =>
    subquery(card.rows.table, card.measure, scalarAnd([...rowConjuncts(card.rows), ...bounds]));
  const isCalendar = inCalendarDays(card.period);
  const ago = (units: number) => (isCalendar ? midnight(1 - units) : shift(now(), -units, unit));
  const start = ago(length);
  const end = isCalendar ? midnight(1) : now();
  const base =
    card.against === "previous"
      ? over(fromTime(ago(2 * length)), beforeTime(start))
      : over(fromTime(shift(start, -1, "year")), beforeTime(shift(end, -1, "year")));
  const change = readScaled(card.percent, PERCENT_SCALE) ?? 0n;
  const ratio = HUNDRED_PERCENT + (card.change.startsWith("up") ? change : -change);
  const growth = scalar(
    { case: "growth", value: { infinite: card.fromZero } },
    over(...windowBounds({ kind: "last", ...card.period })),
    base,
  );
  return leaf(compare(CHANGES[card.change], growth, number(printScaled(ratio, PERCENT_SCALE + 2))));
}

function amountOf({ amount, unit }: Portion) {
  return unit === "people"
    ? { kind: { case: "people" as const, value: readScaled(amount, 0) ?? 0n } }
    : {
        kind: {
          case: "percentMillionths" as const,
          value: Number(readScaled(amount, PERCENT_SCALE)),
        },
      };
}

/** The people that a card describes, before `excluded` and `disabled`. Undefined: it is incomplete. */
export function cardTree(card: Card): Expression | undefined {
  if (cardGap(card)) return undefined;
  switch (card.kind) {
    case "tag":
      return tagTree(card);
    case "event":
      return eventTree(card);
    case "sequence":
      return sequenceTree(card);
    case "growth":
      return growthTree(card);
    case "top": {
      const value = { metric: tagRef(card.tag), amount: amountOf(card.portion) };
      return expression({ case: "top", value }, ...present(nodeTree(card.within)));
    }
    case "sample": {
      const value = { amount: amountOf(card.portion), seed: readWhole(card.seed, 0, SEED_MAX) };
      return expression({ case: "sample", value }, ...present(nodeTree(card.within)));
    }
    case "formula":
      return unpackTree(card.tree ?? "");
    default:
      return expression({ case: card.kind, value: card.name });
  }
}

const built = new WeakMap<ConditionNode, Expression | undefined>();

/** The people that a node describes, before its own `excluded` and `disabled`. Nodes are immutable, so this is cached. */
export function ownTree(node: ConditionNode): Expression | undefined {
  if (!built.has(node)) {
    const items = (group: Group) => group.items.flatMap((item) => present(nodeTree(item)));
    built.set(node, node.kind === "group" ? join(node.op, items(node)) : cardTree(node));
  }
  return built.get(node);
}

/** What a node contributes to its group. Undefined: nothing, because it is disabled or incomplete. */
export function nodeTree(node: ConditionNode): Expression | undefined {
  const own = node.disabled ? undefined : ownTree(node);
  return own && node.excluded ? complement(own) : own;
}

/** The group as an expression, without its disabled and incomplete cards. No cards: all people. */
export function toExpression(group: Group): Expression {
  return nodeTree(group) ?? setOperation(SetOperator.ALL);
}
