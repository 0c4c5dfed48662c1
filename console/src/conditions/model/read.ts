// Checks JSON from a URL or a saved view before it is used as a model.
import { OPERATORS } from "./operators";
import { AGGREGATES, CHANGES, SPAN_SECONDS } from "./toTree";
import { unpackTree } from "./tree";
import type { Group, RowSelection, TimeWindow } from "./types";
import { TIME_UNITS } from "./valueTest";
import { allNodes, childGroup } from "./walk";
import { CALENDAR_UNITS } from "./window";

type Check = (value: unknown) => boolean;

const string: Check = (value) => typeof value === "string";
const boolean: Check = (value) => typeof value === "boolean";
const integer: Check = Number.isInteger;
const oneOf =
  (allowed: readonly unknown[]): Check =>
  (value) =>
    allowed.includes(value);
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
const listOf =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check);
const shape =
  (fields: Record<string, Check>): Check =>
  (value) =>
    typeof value === "object" &&
    value !== null &&
    Object.entries(fields).every(([key, check]) => check(Reflect.get(value, key)));
const byKind =
  (kinds: Record<string, Record<string, Check>>): Check =>
  (value) =>
    Object.entries(kinds).some(([kind, fields]) =>
      shape({ kind: oneOf([kind]), ...fields })(value),
    );

const flag = optional(boolean);
const junction = oneOf(["and", "or"]);
const timeUnit = oneOf(TIME_UNITS);
const test = shape({
  op: oneOf(Object.keys(OPERATORS)),
  type: oneOf(["text", "number", "bool", "date", "timestamp"]),
  values: listOf(string),
  unit: optional(timeUnit),
  longForm: flag,
});
const window = byKind({
  all: {},
  last: { amount: string, unit: timeUnit, calendar: flag },
  ago: { from: string, to: string, unit: timeUnit },
  this: { unit: oneOf(CALENDAR_UNITS) },
  previous: { unit: oneOf(CALENDAR_UNITS) },
  dates: { from: string, to: string },
});
const rows = shape({
  table: string,
  events: listOf(string),
  match: junction,
  filters: listOf(shape({ id: string, column: string, test })),
});
const measure = { aggregate: oneOf(Object.keys(AGGREGATES)), column: string };
const span = optional(shape({ amount: string, unit: oneOf(Object.keys(SPAN_SECONDS)) }));
const portion = shape({ amount: string, unit: oneOf(["people", "percent"]) });
const common = shape({ id: string, excluded: flag, disabled: flag });

const node: Check = (value) => group(value) || (common(value) && card(value));
const group: Check = (value) =>
  common(value) && byKind({ group: { op: junction, items: listOf(node) } })(value);
const card = byKind({
  tag: {
    tag: string,
    test,
    version: optional(shape({ case: oneOf(["back", "version"]), value: integer })),
    includeMissing: flag,
  },
  event: { did: boolean, rows, window, having: optional(shape({ ...measure, test })) },
  sequence: {
    steps: listOf(shape({ id: string, rows })),
    window,
    within: span,
    gap: span,
    without: optional(rows),
    modes: listOf(integer),
    reached: optional(shape({ step: integer, exactly: boolean })),
  },
  growth: {
    rows,
    measure: shape(measure),
    period: shape({ amount: string, unit: timeUnit, calendar: flag }),
    against: oneOf(["previous", "lastYear"]),
    change: oneOf(Object.keys(CHANGES)),
    percent: string,
    fromZero: boolean,
  },
  segment: { name: string },
  list: { name: string },
  top: { tag: string, portion, within: group },
  sample: { seed: string, portion, within: group },
  formula: {
    text: optional(string),
    tree: optional((value) => typeof value === "string" && !!unpackTree(value)),
  },
});

/** The group, or undefined if the value is not one or its ids are not unique. */
export function readGroup(value: unknown): Group | undefined {
  if (!group(value)) return undefined;
  const root = value as Group;
  const ids = [root, ...allNodes(root)].flatMap((each) => [
    ...new Set([each.id, childGroup(each)?.id ?? each.id]),
  ]);
  return new Set(ids).size === ids.length ? root : undefined;
}

export const readRows = (value: unknown) => (rows(value) ? (value as RowSelection) : undefined);
export const readWindow = (value: unknown) => (window(value) ? (value as TimeWindow) : undefined);
