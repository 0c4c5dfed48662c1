// The bars of a small distribution.
import type { GroupCounts } from "@/api/gen/tagma/insight/v1/insight_service_pb";

/**
 * Heights from 0 to 1. Bins hold about equally many people, so their counts would look flat:
 * they show people per unit of the value.
 */
export function sparkHeights(groups: GroupCounts[], kind: string): number[] {
  const position = kind === "date" || kind === "timestamp" ? Date.parse : Number;
  const widths = groups.map(({ group }) =>
    group?.values.case === "bin"
      ? position(group.values.value.high) - position(group.values.value.low)
      : 1,
  );
  const narrowest = Math.min(...widths.filter((width) => width > 0));
  const heights = groups.map(
    ({ counts }, index) => Number(counts[0]) / (widths[index] || narrowest),
  );
  const tallest = Math.max(...heights);
  return heights.map((height) => height / tallest || 0);
}
