// The period that filters a dashboard, and what it means for each kind of tile.
import { printDate, readDate, readWhole } from "@/conditions/model/values";
import type { WeekStart } from "@/features/analysis/weekStart";
import { PERIODS, type Unit } from "@/features/retention/form";

/** Calendar days in the cluster's time zone, as `YYYY-MM-DD`. Both are included. */
export interface Period {
  from: string;
  to: string;
}

const TREND_DAYS_MAX = 400;
/** 1970-01-01 was a Thursday: this many days after the start of its week. */
const WEEKDAY_OF_EPOCH = { monday: 3, sunday: 4 };

const dayOf = (date: string) => readDate(date) ?? Number.NaN;

/** Reads `30` (the last days), `this_month`, `last_month` or `FROM..TO`; undefined if invalid. */
export function readPeriod(text: string, today: string): Period | undefined {
  const firstOfMonth = (date: string) => `${date.slice(0, 8)}01`;
  if (text === "this_month") return { from: firstOfMonth(today), to: today };
  if (text === "last_month") {
    const to = printDate(dayOf(firstOfMonth(today)) - 1);
    return { from: firstOfMonth(to), to };
  }
  const days = readWhole(text, 1, 3660);
  if (days) return { from: printDate(dayOf(today) - days + 1), to: today };
  const [from = "", to = ""] = text.split("..");
  return dayOf(from) <= dayOf(to) ? { from, to } : undefined;
}

/** The days that a trend must reach back; undefined if the period is outside the recorded ones. */
export function trendDays({ from }: Period, today: string): number | undefined {
  const days = dayOf(today) - dayOf(from) + 1;
  return days >= 1 && days <= TREND_DAYS_MAX ? days : undefined;
}

/**
 * The number of cohorts that cover the period. Undefined if a retention table cannot have them: its
 * last cohort is always the current one.
 */
export function cohortsIn(
  { from, to }: Period,
  today: string,
  unit: Unit,
  weekStart: WeekStart = "monday",
): number | undefined {
  const index = (date: string) => {
    if (unit === "month") return Number(date.slice(0, 4)) * 12 + Number(date.slice(5, 7));
    return unit === "week"
      ? Math.floor((dayOf(date) + WEEKDAY_OF_EPOCH[weekStart]) / 7)
      : dayOf(date);
  };
  const cohorts = index(today) - index(from) + 1;
  return to >= today && cohorts >= PERIODS.min && cohorts <= PERIODS.max ? cohorts : undefined;
}
