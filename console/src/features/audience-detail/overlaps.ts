// Reads the overlaps of a `Compare` response, and names the people in each.
import type { CompareResponse, Overlap } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { allOf, not } from "@/api/people";

export const AUDIENCES_MAX = 16;
/** The server counts every combination for up to this many audiences, and pairs for more. */
export const COMBINED_MAX = 6;

type Counts = Pick<CompareResponse, "counts" | "overlaps">;

/** The number of people in both audiences, whichever form the overlaps have. */
export function inBoth({ counts, overlaps }: Counts, a: number, b: number): bigint {
  if (a === b) return counts[a] ?? 0n;
  return overlaps
    .filter(({ audiences }) => audiences.includes(a) && audiences.includes(b))
    .reduce((sum, { count }) => sum + count, 0n);
}

/** The combinations of at least one audience that have people, largest first. */
export function combinations({ overlaps }: Counts): Overlap[] {
  return overlaps
    .filter(({ exactly, audiences, count }) => exactly && audiences.length > 0 && count > 0n)
    .toSorted((a, b) => Number(b.count - a.count));
}

/** The people who are in the audiences at these positions, and in no other. */
export function exactlyIn(trees: Expression[], positions: number[]): Expression {
  const inside = trees.filter((_, index) => positions.includes(index));
  const outside = trees.filter((_, index) => !positions.includes(index));
  return allOf(...inside, ...outside.map(not));
}

/** A, B, C, … */
export const letterOf = (position: number) => String.fromCharCode(65 + position);
