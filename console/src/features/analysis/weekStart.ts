// The days on which the weeks of an analysis can start.
export const WEEK_STARTS = ["monday", "sunday"] as const;
export type WeekStart = (typeof WEEK_STARTS)[number];

/** Absent means Monday. */
export const isWeekStart = (value: unknown = "monday") => WEEK_STARTS.some((day) => day === value);
