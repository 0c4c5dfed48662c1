// What a form still lacks before it can be previewed or published.
import { hasConditions, isComplete } from "@/conditions/model/gaps";
import { rowsComplete } from "@/conditions/model/rows";
import { isReversed, readNumber, readScaled, readWhole } from "@/conditions/model/values";
import { windowComplete } from "@/conditions/model/window";
import { type ModelGapId, modelGaps } from "../predictions/fields";
import { hasValidReasons } from "../recommend-tag/keys";
import { RFM_MEASURES } from "../tags/document";
import { cronOf } from "../tags/schedule";
import {
  type Bin,
  dependsOnOrders,
  type Events,
  type Layer,
  needsColumn,
  type TagForm,
  type TestForm,
  type Threshold,
} from "./form";
import { isName, nameOf } from "./names";

export const TOP_MAX = 100;
/** Coverage is stored in millionths, which are four decimals of a percent. */
export const PERCENT_DECIMALS = 4;
const ROWS_MAX = 4_294_967_295;

export type GapId =
  | ModelGapId
  | "event"
  | "filter"
  | "window"
  | "column"
  | "amount"
  | "order"
  | "top"
  | "reasons"
  | "expiry"
  | "source"
  | "sql"
  | "noLayer"
  | "layerValue"
  | "layerCondition"
  | "layerIncomplete"
  | "binValue"
  | "binBoundary"
  | "binOrder"
  | "threshold"
  | "percentile"
  | "className"
  | "title"
  | "name"
  | "nameInUse"
  | "schedule"
  | "history"
  | "testBounds"
  | "testPercent"
  | "testWhole"
  | "testOrder"
  | "testValues"
  | "testDrift";

/** `position` counts layers, bins or tests from 1. */
export interface Gap {
  id: GapId;
  position?: number;
}

const unless = (present: unknown, id: GapId): Gap[] => (present ? [] : [{ id }]);

function each<T>(items: T[], gapOf: (item: T, index: number) => GapId | undefined): Gap[] {
  return items.flatMap((item, index) => {
    const id = gapOf(item, index);
    return id ? [{ id, position: index + 1 }] : [];
  });
}

/** A layer with neither a value nor a card is an unused row of the form, not a mistake. */
export const isBlank = ({ value, condition }: Layer) =>
  !value.trim() && condition.items.length === 0;

export function layerGap(layer: Layer): GapId | undefined {
  if (isBlank(layer)) return undefined;
  if (!hasConditions(layer.condition)) return "layerCondition";
  if (!isComplete(layer.condition)) return "layerIncomplete";
  return layer.value.trim() ? undefined : "layerValue";
}

export function boundaryGap(bins: Bin[], index: number): GapId | undefined {
  if (index === bins.length - 1) return undefined;
  const below = readNumber(bins[index]?.below ?? "");
  const previous = readNumber(bins[index - 1]?.below ?? "");
  if (below === undefined) return "binBoundary";
  return previous === undefined || isReversed(below, previous) ? undefined : "binOrder";
}

export function thresholdGap({ mode, fixed, percentile }: Threshold): GapId | undefined {
  if (mode === "fixed") return readNumber(fixed) === undefined ? "threshold" : undefined;
  return mode === "percentile" && readWhole(percentile, 1, 99) === undefined
    ? "percentile"
    : undefined;
}

function isPercent(typed: string): boolean {
  const scaled = readScaled(typed, PERCENT_DECIMALS);
  return scaled !== undefined && scaled >= 0n && scaled <= 1_000_000n;
}

export function testGap({ type, min, max, values }: TestForm): GapId | undefined {
  if (type === "accepted") return values.length > 0 ? undefined : "testValues";
  if (type === "drift") return Number(readNumber(max)) >= 0 ? undefined : "testDrift";
  const bounds = [min, max].filter((bound) => bound.trim());
  if (bounds.length === 0) return "testBounds";
  if (type === "coverage" && !bounds.every(isPercent)) return "testPercent";
  if (type === "rows" && bounds.some((bound) => readWhole(bound, 0, ROWS_MAX) === undefined))
    return "testWhole";
  const [low, high] = [readNumber(min), readNumber(max)];
  return low !== undefined && high !== undefined && isReversed(low, high) ? "testOrder" : undefined;
}

export function eventGaps({ rows, window }: Events): Gap[] {
  if (!rows.table) return [{ id: "event" }];
  return [...unless(rowsComplete(rows), "filter"), ...unless(windowComplete(window), "window")];
}

/** The gaps in how the values are computed. */
export function methodGaps(form: TagForm): Gap[] {
  const { rules, aggregate, firstLast, preference, rfm } = form;
  switch (form.method) {
    case "rules":
      return [
        ...unless(!rules.layers.every(isBlank) || rules.otherwise.trim(), "noLayer"),
        ...each(rules.layers, layerGap),
      ];
    case "aggregate":
      return [
        ...eventGaps(form.events),
        ...unless(aggregate.column || !needsColumn(aggregate.function), "column"),
        ...unless(aggregate.order !== "" || !dependsOnOrders(aggregate.function), "order"),
        ...each(
          aggregate.bins,
          (bin, index) =>
            boundaryGap(aggregate.bins, index) ?? (bin.value.trim() ? undefined : "binValue"),
        ),
      ];
    case "firstLast":
      return [
        ...eventGaps(form.events),
        ...unless(firstLast.column || firstLast.value !== "column", "column"),
      ];
    case "preference":
      return [
        ...eventGaps(form.events),
        ...unless(preference.column, "column"),
        ...unless(readWhole(preference.top, 1, TOP_MAX), "top"),
        ...unless(preference.amount || !preference.byAmount, "amount"),
      ];
    case "recommend":
      return [
        ...eventGaps(form.events),
        ...unless(form.recommend.column, "column"),
        ...unless(readWhole(form.recommend.top, 1, TOP_MAX), "top"),
        ...unless(hasValidReasons(form.recommend), "reasons"),
      ];
    case "rfm":
      return [
        ...eventGaps(form.events),
        ...unless(rfm.amount, "amount"),
        ...unless(rfm.order !== "" || rfm.countDays, "order"),
        ...each([...RFM_MEASURES], (measure) => thresholdGap(rfm[measure])),
        ...unless(
          rfm.classes.every((name) => name.trim()),
          "className",
        ),
      ];
    case "predict":
    case "lifetime_value":
    case "uplift":
      return [
        ...eventGaps({ ...form.events, window: { kind: "all" } }),
        ...modelGaps(form.method, form.model).map((id) => ({ id })),
      ];
    case "manual":
      return unless(!form.manual.days.trim() || readWhole(form.manual.days), "expiry");
    case "source":
      return unless(form.source.table && form.source.column, "source");
    default:
      return unless(form.sql.trim(), "sql");
  }
}

export function nameGap(
  form: TagForm,
  language: string,
  taken: ReadonlySet<string>,
): GapId | undefined {
  if (form.revision) return undefined;
  const name = nameOf(form.settings, language);
  if (!name)
    return Object.values(form.settings.display).some((title) => title.trim()) ? "name" : "title";
  if (!isName(name)) return "name";
  return taken.has(name) ? "nameInUse" : undefined;
}

/** Everything that blocks publishing. `taken` has the names of the existing tags. */
export function allGaps(form: TagForm, language: string, taken: ReadonlySet<string>): Gap[] {
  const { schedule, history, tests } = form.settings;
  const id = nameGap(form, language, taken);
  return [
    ...methodGaps(form),
    ...(id ? [{ id }] : []),
    ...unless(cronOf(schedule) !== undefined, "schedule"),
    ...unless(!history.trim() || readWhole(history), "history"),
    ...each(tests, testGap),
  ];
}
