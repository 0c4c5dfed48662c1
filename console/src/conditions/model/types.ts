// The card model. Every value is plain JSON, and inputs are kept as typed, so a draft survives in a URL.

export type ValueType = "text" | "number" | "bool" | "date" | "timestamp";
export type TimeUnit = "hour" | "day" | "month" | "year";
export type CalendarUnit = "day" | "week" | "month" | "quarter" | "year";
export type SpanUnit = "second" | "minute" | "hour" | "day";
export type Junction = "and" | "or";

export type Operator =
  | "in"
  | "notIn"
  | "hasAny"
  | "hasAll"
  | "contains"
  | "startsWith"
  | "like"
  | "notLike"
  | "eq"
  | "ne"
  | "lt"
  | "le"
  | "gt"
  | "ge"
  | "between"
  | "notBetween"
  | "isTrue"
  | "isFalse"
  | "isSet"
  | "isNotSet"
  | "withinLast"
  | "withinNext"
  | "since"
  | "olderThan"
  | "past"
  | "upcoming"
  | "anniversaryToday"
  | "anniversaryWithin"
  | "anniversaryThisMonth"
  | "anniversaryNextMonth"
  | "yearBetween"
  | "quarterIn"
  | "monthIn"
  | "dayIn"
  | "weekdayIn"
  | "hourBetween";

/** A test of one value: a tag, a column or an aggregate. */
export interface Test {
  op: Operator;
  type: ValueType;
  values: string[];
  /** The unit of `values[0]` if it is a duration. */
  unit?: TimeUnit;
  /** Keeps `x IN (a)` and `x = TRUE`, whose normal forms differ from `x = a` and `x`. */
  longForm?: boolean;
}

/** A period that ends now. With `calendar`, N days are today and the N − 1 days before it. */
export interface RecentPeriod {
  amount: string;
  unit: TimeUnit;
  calendar?: boolean;
}

/** The period that rows must be in. Dates are `YYYY-MM-DD` and inclusive. */
export type TimeWindow =
  | { kind: "all" }
  | ({ kind: "last" } & RecentPeriod)
  | { kind: "ago"; from: string; to: string; unit: TimeUnit }
  | { kind: "this" | "previous"; unit: CalendarUnit }
  | { kind: "dates"; from: string; to: string };

export interface RowFilter {
  id: string;
  column: string;
  test: Test;
}

/** Rows of one table that have one of `events` (none: any row) and pass the filters. */
export interface RowSelection {
  table: string;
  events: string[];
  match: Junction;
  filters: RowFilter[];
}

export type Aggregate = "count" | "sum" | "avg" | "max" | "min" | "distinct" | "metric";

/** An aggregate over rows. `count` has no column, and that of `metric` is the metric's name. */
export interface Measure {
  aggregate: Aggregate;
  column: string;
}

export interface Span {
  amount: string;
  unit: SpanUnit;
}

export interface Portion {
  amount: string;
  unit: "people" | "percent";
}

interface NodeBase {
  /** Stays the same through edits and moves. */
  id: string;
  excluded?: boolean;
  disabled?: boolean;
}

export interface Group extends NodeBase {
  kind: "group";
  op: Junction;
  items: ConditionNode[];
}

export interface TagCard extends NodeBase {
  kind: "tag";
  tag: string;
  /** Reads the tag some versions back, or in a numbered version. Absent: its current value. */
  version?: { case: "back" | "version"; value: number };
  test: Test;
  /** With a negative operator: also match people who have no value. */
  includeMissing?: boolean;
}

export interface EventCard extends NodeBase {
  kind: "event";
  did: boolean;
  rows: RowSelection;
  window: TimeWindow;
  /** Absent: at least once. Ignored unless `did`. */
  having?: Measure & { test: Test };
}

export interface SequenceStep {
  id: string;
  rows: RowSelection;
}

export interface SequenceCard extends NodeBase {
  kind: "sequence";
  steps: SequenceStep[];
  window: TimeWindow;
  /** Maximum time from the first step to the last. Absent: no limit, and the options below do not apply. */
  within?: Span;
  gap?: Span;
  without?: RowSelection;
  /** `FunnelMode` numbers. */
  modes: number[];
  /** Absent: all steps. */
  reached?: { step: number; exactly: boolean };
}

export interface GrowthCard extends NodeBase {
  kind: "growth";
  rows: RowSelection;
  measure: Measure;
  period: RecentPeriod;
  against: "previous" | "lastYear";
  change: "upAtLeast" | "upMoreThan" | "downAtLeast" | "downMoreThan";
  percent: string;
  /** Counts any rise from a base of zero as unlimited growth. */
  fromZero: boolean;
}

export interface ReferenceCard extends NodeBase {
  kind: "segment" | "list";
  name: string;
}

export interface TopCard extends NodeBase {
  kind: "top";
  tag: string;
  portion: Portion;
  within: Group;
}

export interface SampleCard extends NodeBase {
  kind: "sample";
  seed: string;
  portion: Portion;
  within: Group;
}

export interface FormulaCard extends NodeBase {
  kind: "formula";
  /** What the user typed. Absent: the printed form of `tree`. */
  text?: string;
  /** The expression in base64. Absent: `text` is not parsed yet, or is invalid. */
  tree?: string;
}

export type Card =
  | TagCard
  | EventCard
  | SequenceCard
  | GrowthCard
  | ReferenceCard
  | TopCard
  | SampleCard
  | FormulaCard;
export type ConditionNode = Group | Card;

/** Why a card cannot become an expression yet. */
export type Gap =
  | "value"
  | "number"
  | "wholeNumber"
  | "date"
  | "range"
  | "tag"
  | "event"
  | "column"
  | "name"
  | "percent"
  | "decline"
  | "seed"
  | "formula"
  | "emptyGroup";
