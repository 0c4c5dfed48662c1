// Tests of one value: creating, checking, and converting to and from trees.
import type { Literal, Scalar } from "@/api/gen/tagma/segment/v1/expression_pb";
import { type FieldKind, isTime, MENUS, OPERATORS, valueType } from "./operators";
import { descendants, sameScalar, shiftAmounts } from "./tree";
import type { Gap, Operator, Test, TimeUnit, ValueType } from "./types";
import { isReversed, printDate, readDate, readNumber, readWhole } from "./values";

/** Years come before months, so that 12 months are shown as a year. */
export const TIME_UNITS: readonly TimeUnit[] = ["day", "year", "month", "hour"];

export function defaultTest(kind: FieldKind): Test {
  const op = Object.values(MENUS[kind])[0]?.[0] ?? "isSet";
  return withOperator({ op: "isSet", type: valueType(kind), values: [] }, op, valueType(kind));
}

/** The test with another operator. Values are kept where they mean the same. */
export function withOperator(test: Test, op: Operator, type: ValueType): Test {
  const [before, after] = [OPERATORS[test.op].input, OPERATORS[op].input];
  const isBound = (input: string) => input === "value" || input === "range";
  const isPart = after === "parts" || after === "partRange";
  const sameValues = test.type === type || (isTime(test.type) && isTime(type));
  const keep = sameValues && !isPart && (before === after || (isBound(before) && isBound(after)));
  if (after === "duration") {
    const unit = keep && !(test.unit === "hour" && type === "date") ? test.unit : "day";
    return { op, type, values: keep ? test.values : ["30"], unit };
  }
  if (after === "days") return { op, type, values: keep ? test.values : ["7"] };
  return { op, type, values: keep ? test.values.slice(0, after === "value" ? 1 : undefined) : [] };
}

function valueGap(test: Test, typed: string): Gap | undefined {
  const { input, limits } = OPERATORS[test.op];
  // The empty string is a value that can be chosen from a list, but not one that can be typed.
  if (input === "choices" && test.type === "text") return undefined;
  if (typed === "") return "value";
  if (limits || input === "duration")
    return readWhole(typed, ...(limits ?? [])) === undefined ? "wholeNumber" : undefined;
  if (test.type === "number") return readNumber(typed) === undefined ? "number" : undefined;
  return isTime(test.type) && readDate(typed) === undefined ? "date" : undefined;
}

export function testGap(test: Test): Gap | undefined {
  const { input } = OPERATORS[test.op];
  if (input === "none") return undefined;
  const [low = "", high = ""] = test.values;
  const isList = input === "choices" || input === "parts";
  const isRange = input === "range" || input === "partRange";
  if (isList && test.values.length === 0) return "value";
  const typed = isList ? test.values : isRange ? [low, high] : [low];
  const gap = typed.map((value) => valueGap(test, value)).find(Boolean);
  if (gap || !isRange) return gap;
  if (input === "partRange" || test.type === "number")
    return isReversed(low, high) ? "range" : undefined;
  return isTime(test.type) && low > high ? "range" : undefined;
}

/** Requires a test without a gap. */
export const testToScalar = (subject: Scalar, test: Test): Scalar =>
  OPERATORS[test.op].build(subject, test);

function literalText({ value }: Literal): string[] {
  if (value.case === "dateDays") return [printDate(value.value)];
  return value.case === "text" || value.case === "number" ? [value.value] : [];
}

/** The constants of a condition in written order, except those inside `subject`. */
function constants(condition: Scalar, subject: Scalar): string[] {
  const inside = new Set(descendants(subject));
  return descendants(condition).flatMap((node) => {
    const { kind } = node;
    if (inside.has(node)) return [];
    if (kind.case === "literal") return literalText(kind.value);
    if (kind.case === "inList") return kind.value.literals.flatMap(literalText);
    if (kind.case === "hasTexts") return kind.value.texts;
    if (kind.case === "like") return [kind.value.pattern];
    return kind.case === "prefix" || kind.case === "contains" ? [kind.value] : [];
  });
}

/** Every operator with the types that it applies to. Those offered in the menus come first. */
const SHAPES: [Operator, ValueType][] = [
  ...(["text", "set", "number", "bool", "date", "timestamp"] as const).flatMap((kind) =>
    Object.values(MENUS[kind])
      .flat()
      .map((op): [Operator, ValueType] => [op, valueType(kind)]),
  ),
  ["in", "number"],
  ["notIn", "number"],
  ["ne", "date"],
  ["notBetween", "date"],
  ...(["lt", "le", "gt", "ge", "between"] as const).map((op): [Operator, ValueType] => [
    op,
    "text",
  ]),
];

/**
 * The test of `subject` (a node of `condition`) that stands for exactly this condition. It tries
 * each operator with the condition's constants and compares the trees, so it cannot be lossy.
 */
export function testFromScalar(condition: Scalar, subject: Scalar): Test | undefined {
  const values = constants(condition, subject);
  for (const longForm of [false, true]) {
    for (const [op, type] of SHAPES) {
      const { input } = OPERATORS[op];
      const candidates: Test[] =
        input === "duration"
          ? TIME_UNITS.map((unit) => ({ op, type, unit, values: shiftAmounts(condition, unit) }))
          : [{ op, type, values: input === "none" ? [] : values, ...(longForm && { longForm }) }];
      const found = candidates.find(
        (test) => !testGap(test) && sameScalar(testToScalar(subject, test), condition),
      );
      if (found) return found;
    }
  }
  return undefined;
}
