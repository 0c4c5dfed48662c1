// Constructors and searches for `Scalar` and `Expression` trees.
import { create, equals, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { base64Decode, base64Encode } from "@bufbuild/protobuf/wire";
import {
  Function as Builtin,
  type CompareOperator,
  type Expression,
  ExpressionSchema,
  type Literal,
  LiteralSchema,
  LogicOperator,
  type Scalar,
  ScalarSchema,
} from "@/api/gen/tagma/segment/v1/expression_pb";
import type { TimeUnit } from "./types";

type ScalarKind = MessageInitShape<typeof ScalarSchema>["kind"];
type ExpressionKind = MessageInitShape<typeof ExpressionSchema>["kind"];
type LiteralValue = MessageInitShape<typeof LiteralSchema>["value"];

const HOUR_US = 3_600_000_000n;

export const scalar = (kind: ScalarKind, ...operands: Scalar[]): Scalar =>
  create(ScalarSchema, { kind, operands });
export const expression = (kind: ExpressionKind, ...operands: Expression[]): Expression =>
  create(ExpressionSchema, { kind, operands });
export const leaf = (value: Scalar): Expression => expression({ case: "leaf", value });
export const literal = (value: LiteralValue): Literal => create(LiteralSchema, { value });
export const constant = (value: Literal): Scalar => scalar({ case: "literal", value });
export const text = (value: string): Scalar => constant(literal({ case: "text", value }));
export const number = (value: string): Scalar => constant(literal({ case: "number", value }));
export const boolean = (value: boolean): Scalar => constant(literal({ case: "boolean", value }));
export const date = (days: number): Scalar => constant(literal({ case: "dateDays", value: days }));
export const tagRef = (value: string): Scalar => scalar({ case: "tag", value });
export const column = (name: string): Scalar => scalar({ case: "column", value: { name } });
export const builtin = (value: Builtin, ...operands: Scalar[]): Scalar =>
  scalar({ case: "function", value }, ...operands);
export const now = (): Scalar => builtin(Builtin.NOW);
export const today = (): Scalar => builtin(Builtin.TODAY);
export const compare = (value: CompareOperator, left: Scalar, right: Scalar): Scalar =>
  scalar({ case: "compare", value }, left, right);

/** `time` moved by a signed number of units. */
export function shift(time: Scalar, amount: number, unit: TimeUnit): Scalar {
  const intervals = {
    hour: () => ({ microseconds: BigInt(amount) * HOUR_US }),
    day: () => ({ days: amount }),
    month: () => ({ months: amount }),
    year: () => ({ months: amount * 12 }),
  };
  return scalar({ case: "shift", value: intervals[unit]() }, time);
}

/** The lengths of the intervals in a tree, in written order, expressed in `unit`. */
export function shiftAmounts(root: Scalar, unit: TimeUnit): string[] {
  return descendants(root).flatMap(({ kind }) => {
    if (kind.case !== "shift") return [];
    const { months, days, microseconds } = kind.value;
    const amounts = {
      hour: Number(microseconds / HOUR_US),
      day: days,
      month: months,
      year: months / 12,
    };
    return [String(Math.abs(amounts[unit]))];
  });
}

function chain(value: LogicOperator, operands: Scalar[]): Scalar | undefined {
  return operands.length > 1 ? scalar({ case: "logic", value }, ...operands) : operands[0];
}

/** The conjunction of the operands, or undefined if there are none. */
export const scalarAnd = (operands: Scalar[]) => chain(LogicOperator.AND, operands);
/** The disjunction of the operands, or undefined if there are none. */
export const scalarOr = (operands: Scalar[]) => chain(LogicOperator.OR, operands);

/** The operands of a top-level `AND`; any other condition is its only conjunct. */
export function conjuncts(condition: Scalar | undefined): Scalar[] {
  if (!condition) return [];
  const isAnd = condition.kind.case === "logic" && condition.kind.value === LogicOperator.AND;
  return isAnd ? condition.operands : [condition];
}

/** A node and everything below it, in written order. */
export function descendants(root: Scalar): Scalar[] {
  return [root, ...root.operands.flatMap(descendants)];
}

export function sameScalar(a: Scalar | undefined, b: Scalar | undefined): boolean {
  return a && b ? equals(ScalarSchema, a, b) : a === b;
}

export const sameExpression = (a: Expression, b: Expression): boolean =>
  equals(ExpressionSchema, a, b);

/** A tree as a string, for JSON and cache keys. */
export const packTree = (tree: Expression): string =>
  base64Encode(toBinary(ExpressionSchema, tree), "url");

/** The inverse of `packTree`, or undefined if the string is corrupt. */
export function unpackTree(packed: string): Expression | undefined {
  try {
    return fromBinary(ExpressionSchema, base64Decode(packed));
  } catch {
    return undefined;
  }
}
