// The retention form, and its saved view. It is plain JSON, so that it fits in the URL.
import { DateUnit } from "@/api/gen/tagma/segment/v1/expression_pb";
import { textOf, treeOf } from "@/api/people";
import { emptyGroup } from "@/conditions/model/fromTree";
import { isComplete } from "@/conditions/model/gaps";
import { readGroup } from "@/conditions/model/read";
import { emptyRows, rowsComplete } from "@/conditions/model/rows";
import type { Group } from "@/conditions/model/types";
import { readWhole } from "@/conditions/model/values";
import { type Analysis, audienceOfText, audienceText } from "@/features/analysis/analysis";
import { type EventRows, existsOf, isEventRows, rowsOfExists } from "@/features/analysis/rows";
import { isWeekStart, type WeekStart } from "@/features/analysis/weekStart";

export const UNITS = { day: DateUnit.DAY, week: DateUnit.WEEK, month: DateUnit.MONTH };
export const PERIODS = { min: 2, max: 31 };

export type Unit = keyof typeof UNITS;

export interface RetentionForm {
  first: EventRows;
  /** Absent: the same as `first`. */
  again?: EventRows;
  unit: Unit;
  /** Absent: Monday. */
  weekStart?: WeekStart;
  /** The number of periods, as typed. */
  periods: string;
  audience: Group;
}

const isUnit = (unit: unknown): unit is Unit =>
  typeof unit === "string" && Object.hasOwn(UNITS, unit);

export const periodsOf = (form: RetentionForm) => readWhole(form.periods, PERIODS.min, PERIODS.max);

export const retention: Analysis<RetentionForm> = {
  kind: "retention",
  initial: { first: emptyRows(), unit: "week", periods: "8", audience: emptyGroup() },
  isForm(value) {
    const { first, again, unit, weekStart, periods, audience } = Object(value) as RetentionForm;
    return (
      isEventRows(first) &&
      (again === undefined || isEventRows(again)) &&
      isUnit(unit) &&
      isWeekStart(weekStart) &&
      typeof periods === "string" &&
      readGroup(audience) !== undefined
    );
  },
  isComplete: (form) =>
    rowsComplete(form.first) &&
    rowsComplete(form.again ?? form.first) &&
    periodsOf(form) !== undefined &&
    isComplete(form.audience),
  async fromView({ retention: saved, audience }) {
    const rowsOf = async (expr: string) => rowsOfExists(await treeOf({ expr }));
    return {
      first: await rowsOf(saved?.first ?? ""),
      again: saved?.again ? await rowsOf(saved.again) : undefined,
      unit: isUnit(saved?.period) ? saved.period : "week",
      weekStart: saved?.week_start,
      periods: String(saved?.periods),
      audience: await audienceOfText(audience),
    };
  },
  async toView(form) {
    const text = (rows: EventRows) => textOf({ tree: existsOf(rows) });
    return {
      retention: {
        first: await text(form.first),
        again: form.again && (await text(form.again)),
        period: form.unit,
        periods: periodsOf(form) ?? 0,
        week_start: form.weekStart,
      },
      audience: await audienceText(form.audience),
    };
  },
};
