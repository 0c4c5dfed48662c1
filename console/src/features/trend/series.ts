// The lines of a trend. What was not recorded is a gap, never zero.
import type { TrendPoint } from "@/api/gen/tagma/insight/v1/history_service_pb";

/** One for each series colour. */
const LINES_MAX = 8;
const DAY_MS = 86_400_000;

/** Each day from the first point to the last. */
export function everyDay(points: TrendPoint[]): { day: string; point?: TrendPoint }[] {
  const byDay = new Map(points.map((point) => [point.day, point]));
  const first = Date.parse(points[0]?.day ?? "");
  const length = (Date.parse(points.at(-1)?.day ?? "") - first) / DAY_MS + 1;
  return Array.from({ length }, (_, index) => {
    const day = new Date(first + index * DAY_MS).toISOString().slice(0, 10);
    return { day, point: byDay.get(day) };
  });
}

/** The most common values of the period. None if a day has bins, whose boundaries move. */
export function leadingValues(points: TrendPoint[]): string[] {
  const totals = new Map<string, number>();
  for (const { group, count } of points.flatMap(({ groups }) => groups)) {
    if (group?.values.case !== "value") return [];
    totals.set(group.values.value, (totals.get(group.values.value) ?? 0) + Number(count));
  }
  return [...totals]
    .sort((a, b) => b[1] - a[1])
    .slice(0, LINES_MAX)
    .map(([value]) => value);
}

export function countOf(point: TrendPoint, value: string): number | undefined {
  const found = point.groups.find(({ group }) => group?.values.value === value);
  return found || !point.truncated ? Number(found?.count ?? 0) : undefined;
}
