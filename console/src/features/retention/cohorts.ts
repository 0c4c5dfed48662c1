// The cells of a retention table. The last period contains the present, so it is unfinished.
import type { Cohort } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import type { People } from "@/api/people";

export interface Cell {
  count: bigint;
  share: number;
  people: People;
  unfinished: boolean;
}

/** The people of cohort `row` who returned `later` periods on; undefined for a future period. */
export function cellOf(cohorts: Cohort[], row: number, later: number): Cell | undefined {
  const [cohort, period] = [cohorts[row], cohorts[row + later]];
  const count = cohort?.returned[later];
  if (!cohort || !period || count === undefined) return undefined;
  return {
    count,
    share: Number(count) / Number(cohort.count),
    people: { expr: `(${cohort.segment}) AND (${period.again})` },
    unfinished: row + later === cohorts.length - 1,
  };
}

/** The share who returned, weighted by cohort size. An unfinished period would lower it, so it is omitted. */
export function average(cohorts: Cohort[], later: number): number | undefined {
  const finished = cohorts.slice(0, Math.max(0, cohorts.length - 1 - later));
  const people = finished.reduce((sum, { count }) => sum + count, 0n);
  const returned = finished.reduce((sum, cohort) => sum + (cohort.returned[later] ?? 0n), 0n);
  return people ? Number(returned) / Number(people) : undefined;
}

/** The share that gets the strongest tint. A cohort's own period would outshine all others. */
export function fullHeat(cohorts: Cohort[]): number {
  const shares = cohorts.flatMap(({ count, returned }) =>
    count ? returned.slice(1).map((people) => Number(people) / Number(count)) : [],
  );
  return Math.max(0, ...shares) || 1;
}
