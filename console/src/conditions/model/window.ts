// Time windows over a table's time column.
import { CompareOperator, DateUnit, type Scalar } from "@/api/gen/tagma/segment/v1/expression_pb";
import {
  column,
  compare,
  date,
  descendants,
  now,
  sameScalar,
  scalar,
  scalarAnd,
  shift,
  shiftAmounts,
  today,
} from "./tree";
import type { CalendarUnit, Gap, RecentPeriod, TimeUnit, TimeWindow } from "./types";
import { printDate, readDate, readWhole } from "./values";
import { TIME_UNITS } from "./valueTest";

const CALENDAR: Record<CalendarUnit, { start: DateUnit; length: [number, TimeUnit] }> = {
  day: { start: DateUnit.DAY, length: [1, "day"] },
  week: { start: DateUnit.WEEK, length: [7, "day"] },
  month: { start: DateUnit.MONTH, length: [1, "month"] },
  quarter: { start: DateUnit.QUARTER, length: [3, "month"] },
  year: { start: DateUnit.YEAR, length: [1, "year"] },
};

export const CALENDAR_UNITS = Object.keys(CALENDAR) as CalendarUnit[];

export const lastDays = (days: number): TimeWindow => ({
  kind: "last",
  amount: String(days),
  unit: "day",
});

export const fromTime = (time: Scalar) => compare(CompareOperator.GT_EQ, column("ts"), time);
export const beforeTime = (time: Scalar) => compare(CompareOperator.LT, column("ts"), time);

/** The start of the day that is `offset` days after today. */
export function midnight(offset: number): Scalar {
  return offset === 0 ? today() : shift(today(), offset, "day");
}

export const inCalendarDays = ({ calendar, unit }: RecentPeriod) =>
  Boolean(calendar) && unit === "day";

export function windowGap(window: TimeWindow): Gap | undefined {
  if (window.kind === "last")
    return readWhole(window.amount) === undefined ? "wholeNumber" : undefined;
  if (window.kind === "ago") {
    const [from, to] = [readWhole(window.from), readWhole(window.to)];
    if (from === undefined || to === undefined) return "wholeNumber";
    return from <= to ? "range" : undefined;
  }
  if (window.kind === "dates") {
    const [from, to] = [readDate(window.from), readDate(window.to)];
    if (from === undefined || to === undefined) return "date";
    return from > to ? "range" : undefined;
  }
  return undefined;
}

export const windowComplete = (window: TimeWindow): boolean => !windowGap(window);

/** The window's bounds on `ts`; none if it is incomplete. */
export function windowBounds(window: TimeWindow): Scalar[] {
  if (windowGap(window)) return [];
  const ago = (typed: string, unit: TimeUnit) => shift(now(), -(readWhole(typed) ?? 0), unit);
  switch (window.kind) {
    case "all":
      return [];
    case "last":
      return inCalendarDays(window)
        ? [fromTime(midnight(1 - (readWhole(window.amount) ?? 1))), beforeTime(midnight(1))]
        : [fromTime(ago(window.amount, window.unit))];
    case "ago":
      return [fromTime(ago(window.from, window.unit)), beforeTime(ago(window.to, window.unit))];
    case "dates":
      return [
        fromTime(date(readDate(window.from) ?? 0)),
        beforeTime(date((readDate(window.to) ?? 0) + 1)),
      ];
    default: {
      const { start: value, length } = CALENDAR[window.unit];
      const start = scalar({ case: "dateTrunc", value }, now());
      return window.kind === "this"
        ? [fromTime(start), beforeTime(shift(start, ...length))]
        : [fromTime(shift(start, -length[0], length[1])), beforeTime(start)];
    }
  }
}

export const windowToScalar = (window: TimeWindow): Scalar | undefined =>
  scalarAnd(windowBounds(window));

function candidates(bounds: Scalar): TimeWindow[] {
  const [from = NaN, end = NaN] = descendants(bounds).flatMap(({ kind }) =>
    kind.case === "literal" && kind.value.value.case === "dateDays" ? [kind.value.value.value] : [],
  );
  const shifts = shiftAmounts(bounds, "day");
  const days = shifts.length > 1 ? String(Number(shifts[0]) + 1) : "1";
  return [
    { kind: "dates", from: printDate(from), to: printDate(end - 1) },
    ...CALENDAR_UNITS.flatMap((unit): TimeWindow[] => [
      { kind: "this", unit },
      { kind: "previous", unit },
    ]),
    { kind: "last", amount: days, unit: "day", calendar: true },
    ...TIME_UNITS.flatMap((unit): TimeWindow[] => {
      const [first = "", second = ""] = shiftAmounts(bounds, unit);
      return [
        { kind: "last", amount: first, unit },
        { kind: "ago", from: first, to: second, unit },
      ];
    }),
  ];
}

/** Separates the window that ends a list of conjuncts from the conjuncts before it. */
export function splitWindow(parts: Scalar[]): { rest: Scalar[]; window: TimeWindow } {
  for (const length of [2, 1]) {
    const bounds = scalarAnd(parts.slice(-length));
    const window =
      bounds &&
      candidates(bounds).find((candidate) => sameScalar(windowToScalar(candidate), bounds));
    if (window) return { rest: parts.slice(0, -length), window };
  }
  return { rest: parts, window: { kind: "all" } };
}
