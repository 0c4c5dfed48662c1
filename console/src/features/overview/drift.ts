// The differences from the previous file that are worth a place on the overview.

interface Difference {
  rule: string;
  before: string;
  now: string;
}

/** A follow-up export has only the latest records. The table's page still lists its size. */
export function unusualDrift<D extends Difference>(drift: readonly D[]): D[] {
  return drift.filter(({ rule, before, now }) => {
    return !(rule === "rows" && Number(now) > 0 && Number(now) < Number(before));
  });
}
