// The people behind the numbers of a rule-based preview.
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { allOf, anyOf, not } from "@/api/people";

export const unmatchedPeople = (conditions: Expression[]) => not(anyOf(...conditions));

/** The people who match the condition at `index` and none before it. */
export function assignedPeople(conditions: Expression[], index: number): Expression {
  return allOf(
    ...conditions.slice(index, index + 1),
    ...conditions.slice(0, index).map((earlier) => not(earlier)),
  );
}

/** The people who match the condition at `index`, but get the value of an earlier one. */
export function shadowedPeople(conditions: Expression[], index: number): Expression {
  return allOf(...conditions.slice(index, index + 1), anyOf(...conditions.slice(0, index)));
}

export function overlappingPeople(conditions: Expression[]): Expression {
  return anyOf(...conditions.map((_, index) => shadowedPeople(conditions, index)).slice(1));
}
