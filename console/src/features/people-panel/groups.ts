// The people and the label of one tag value or bin in an insight response.
import type { Group } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { CompareOperator, type Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { allOf, tagIs } from "@/api/people";
import { compare, leaf, number, tagRef, text } from "@/conditions/model/tree";
import { printDate, readDate } from "@/conditions/model/values";
import type { Formats } from "@/i18n/format";

interface TagOfKind {
  name: string;
  kind: string;
}

export const isNumeric = (kind: string) => /^(int|float|decimal)/.test(kind);

/** Whether the values of this kind have a natural order. */
export const isOrdered = (kind: string) =>
  isNumeric(kind) || kind === "date" || kind === "timestamp";

export function groupExpression(tag: TagOfKind, group: Group | undefined): Expression {
  if (group?.values.case !== "bin") return tagIs(tag, group?.values.value ?? "");
  const { low, high, closed } = group.values.value;
  const bound = (operator: CompareOperator, value: string) =>
    leaf(compare(operator, tagRef(tag.name), isNumeric(tag.kind) ? number(value) : text(value)));
  return allOf(
    bound(CompareOperator.GT_EQ, low),
    bound(closed ? CompareOperator.LT_EQ : CompareOperator.LT, high),
  );
}

/** The last value before `high`, for kinds that have one. */
function lastBefore(kind: string, high: string): string | undefined {
  if (kind === "int" && /^-?\d+$/.test(high)) return String(BigInt(high) - 1n);
  const days = kind === "date" ? readDate(high) : undefined;
  return days === undefined ? undefined : printDate(days - 1);
}

/** `10 – 20` includes its upper boundary, and `10.0 – <20.0` excludes it. */
export function groupLabel(f: Formats, kind: string, group: Group | undefined): string {
  if (group?.values.case !== "bin") return f.value(kind, group?.values.value) || '""';
  const { low, high, closed } = group.values.value;
  const last = closed ? high : lastBefore(kind, high);
  if (last === low) return f.value(kind, low);
  return `${f.value(kind, low)} – ${last ? f.value(kind, last) : `<${f.value(kind, high)}`}`;
}

/** The value, or the lower boundary of the bin. */
export function groupStart(group: Group | undefined): string {
  return group?.values.case === "bin" ? group.values.value.low : (group?.values.value ?? "");
}
