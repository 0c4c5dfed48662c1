// The operators of a test: the input that each takes and the tree that it stands for.
import {
  Function as Builtin,
  CompareOperator,
  DatePart,
  DateUnit,
  type Literal,
  type Scalar,
} from "@/api/gen/tagma/segment/v1/expression_pb";
import {
  boolean,
  builtin,
  compare,
  constant,
  literal,
  now,
  number,
  scalar,
  shift,
  today,
} from "./tree";
import type { Operator, Test, ValueType } from "./types";
import { readDate, readNumber, readWhole } from "./values";

/** What the user enters after the operator. */
export type OperatorInput =
  "none" | "choices" | "pattern" | "value" | "range" | "duration" | "days" | "parts" | "partRange";

interface OperatorSpec {
  input: OperatorInput;
  /** The inclusive limits of a whole-number input. */
  limits?: readonly [number, number];
  /** Requires a test without a gap. */
  build(subject: Scalar, test: Test): Scalar;
}

const { EQ, NOT_EQ, LT, LT_EQ, GT, GT_EQ } = CompareOperator;

export const isTime = (type: ValueType) => type === "date" || type === "timestamp";

function literalOf(type: ValueType, typed = ""): Literal {
  if (type === "number") return literal({ case: "number", value: readNumber(typed) ?? "" });
  if (isTime(type)) return literal({ case: "dateDays", value: readDate(typed) ?? 0 });
  return literal({ case: "text", value: typed });
}

const operand = (test: Test, index: number) => constant(literalOf(test.type, test.values[index]));
const first = (test: Test) => test.values[0] ?? "";
const asNumbers = (test: Test): Test => ({ ...test, type: "number" });
const clock = (test: Test) => (test.type === "timestamp" ? now() : today());
const moved = (test: Test, sign: number) =>
  shift(clock(test), sign * (readWhole(first(test)) ?? 0), test.unit ?? "day");
const part = (value: DatePart, time: Scalar) => scalar({ case: "datePart", value }, time);
const daysToAnniversary = (time: Scalar) => builtin(Builtin.DAYS_UNTIL_ANNIVERSARY, time);
const range = (subject: Scalar, low: Scalar, high: Scalar, negated = false) =>
  scalar({ case: "between", value: { negated } }, subject, low, high);

/** Timestamps are compared with dates by their day, so that "until 30 June" includes that day. */
const byDay = (subject: Scalar, test: Test) =>
  test.type === "timestamp" ? scalar({ case: "dateTrunc", value: DateUnit.DAY }, subject) : subject;

function oneOf(subject: Scalar, test: Test, negated = false): Scalar {
  if (test.values.length === 1 && !test.longForm)
    return compare(negated ? NOT_EQ : EQ, subject, operand(test, 0));
  const literals = test.values.map((value) => literalOf(test.type, value));
  return scalar({ case: "inList", value: { literals, negated } }, subject);
}

const comparison = (op: CompareOperator): OperatorSpec => ({
  input: "value",
  build: (subject, test) => compare(op, byDay(subject, test), operand(test, 0)),
});
const between = (negated: boolean): OperatorSpec => ({
  input: "range",
  build: (subject, test) =>
    range(byDay(subject, test), operand(test, 0), operand(test, 1), negated),
});
const has = (all: boolean): OperatorSpec => ({
  input: "choices",
  build: (subject, test) =>
    scalar({ case: "hasTexts", value: { texts: test.values, all } }, subject),
});
const like = (negated: boolean): OperatorSpec => ({
  input: "pattern",
  build: (subject, test) =>
    scalar({ case: "like", value: { pattern: first(test), negated } }, subject),
});
const isNull = (negated: boolean): OperatorSpec => ({
  input: "none",
  build: (subject) => scalar({ case: "isNull", value: { negated } }, subject),
});
const partIn = (datePart: DatePart, max: number): OperatorSpec => ({
  input: "parts",
  limits: [1, max],
  build: (subject, test) => oneOf(part(datePart, subject), asNumbers(test)),
});
const partBetween = (datePart: DatePart, limits: [number, number]): OperatorSpec => ({
  input: "partRange",
  limits,
  build: (subject, test) =>
    range(part(datePart, subject), operand(asNumbers(test), 0), operand(asNumbers(test), 1)),
});
const sameMonth = (day: () => Scalar): OperatorSpec => ({
  input: "none",
  build: (subject) => compare(EQ, part(DatePart.MONTH, subject), part(DatePart.MONTH, day())),
});

export const OPERATORS: Record<Operator, OperatorSpec> = {
  in: { input: "choices", build: (subject, test) => oneOf(subject, test) },
  notIn: { input: "choices", build: (subject, test) => oneOf(subject, test, true) },
  hasAny: has(false),
  hasAll: has(true),
  contains: {
    input: "pattern",
    build: (subject, test) => scalar({ case: "contains", value: first(test) }, subject),
  },
  startsWith: {
    input: "pattern",
    build: (subject, test) => scalar({ case: "prefix", value: first(test) }, subject),
  },
  like: like(false),
  notLike: like(true),
  eq: comparison(EQ),
  ne: comparison(NOT_EQ),
  lt: comparison(LT),
  le: comparison(LT_EQ),
  gt: comparison(GT),
  ge: comparison(GT_EQ),
  between: between(false),
  notBetween: between(true),
  isTrue: {
    input: "none",
    build: (subject, test) => (test.longForm ? compare(EQ, subject, boolean(true)) : subject),
  },
  isFalse: { input: "none", build: (subject) => compare(EQ, subject, boolean(false)) },
  isSet: isNull(true),
  isNotSet: isNull(false),
  withinLast: {
    input: "duration",
    build: (subject, test) => range(subject, moved(test, -1), clock(test)),
  },
  withinNext: {
    input: "duration",
    build: (subject, test) => range(subject, clock(test), moved(test, 1)),
  },
  since: { input: "duration", build: (subject, test) => compare(GT_EQ, subject, moved(test, -1)) },
  olderThan: { input: "duration", build: (subject, test) => compare(LT, subject, moved(test, -1)) },
  past: { input: "none", build: (subject, test) => compare(LT, subject, clock(test)) },
  upcoming: { input: "none", build: (subject, test) => compare(GT_EQ, subject, clock(test)) },
  anniversaryToday: {
    input: "none",
    build: (subject) => compare(EQ, daysToAnniversary(subject), number("0")),
  },
  anniversaryWithin: {
    input: "days",
    limits: [0, 365],
    build: (subject, test) =>
      compare(LT_EQ, daysToAnniversary(subject), operand(asNumbers(test), 0)),
  },
  anniversaryThisMonth: sameMonth(today),
  anniversaryNextMonth: sameMonth(() => shift(today(), 1, "month")),
  yearBetween: partBetween(DatePart.YEAR, [1, 9999]),
  quarterIn: partIn(DatePart.QUARTER, 4),
  monthIn: partIn(DatePart.MONTH, 12),
  dayIn: partIn(DatePart.DAY, 31),
  weekdayIn: partIn(DatePart.DAY_OF_WEEK, 7),
  hourBetween: partBetween(DatePart.HOUR, [0, 23]),
};

/** What a tag or column holds. Unlike `ValueType`, it tells categories, sets and free text apart. */
export type FieldKind = ValueType | "category" | "set";

export type OperatorSection =
  "compare" | "relative" | "fixed" | "anniversary" | "parts" | "presence";
type Menu = Partial<Record<OperatorSection, Operator[]>>;

const presence: Operator[] = ["isSet", "isNotSet"];
const strings: Menu = {
  compare: ["in", "notIn", "contains", "startsWith", "like", "notLike"],
  presence,
};
const dateParts: Operator[] = ["yearBetween", "quarterIn", "monthIn", "dayIn", "weekdayIn"];
const times = (parts: Operator[]): Menu => ({
  relative: ["withinLast", "olderThan", "withinNext", "since", "past", "upcoming"],
  anniversary: [
    "anniversaryToday",
    "anniversaryWithin",
    "anniversaryThisMonth",
    "anniversaryNextMonth",
  ],
  fixed: ["between", "eq", "ge", "le", "gt", "lt"],
  parts,
  presence,
});

/** The operators offered for each kind. The first is the default. */
export const MENUS: Record<FieldKind, Menu> = {
  category: strings,
  text: strings,
  set: { compare: ["hasAny", "hasAll"], presence },
  bool: { compare: ["isTrue", "isFalse"], presence },
  number: { compare: ["ge", "gt", "le", "lt", "between", "notBetween", "eq", "ne"], presence },
  date: times(dateParts),
  timestamp: times([...dateParts, "hourBetween"]),
};

/** The kind of a tag's `kind` or a column's `type`. */
export function fieldKind(declared: string): FieldKind {
  if (declared === "int" || declared === "float" || declared.startsWith("decimal")) return "number";
  return Object.hasOwn(MENUS, declared) ? (declared as FieldKind) : "text";
}

export const valueType = (kind: FieldKind): ValueType =>
  kind === "category" || kind === "set" ? "text" : kind;

/** Operators that skip people without a value although they sound inclusive, with their opposites. */
export const POSITIVE: Partial<Record<Operator, Operator>> = {
  notIn: "in",
  notLike: "like",
  ne: "eq",
  notBetween: "between",
  isFalse: "isTrue",
};
