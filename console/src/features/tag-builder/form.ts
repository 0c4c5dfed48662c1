// The builder's form. It is plain JSON with inputs kept as typed, so a draft survives in the URL.

import { hasAmounts, NET_AMOUNT } from "@/api/businessEvents";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { emptyGroup } from "@/conditions/model/fromTree";
import { nodeId } from "@/conditions/model/ids";
import { emptyRows } from "@/conditions/model/rows";
import type { Group, RowSelection, TimeWindow } from "@/conditions/model/types";
import { emptyModel, type ModelFields } from "../predictions/fields";
import { isModelMethod, MODEL_METHODS } from "../predictions/keys";
import { type RecommendFields, recommendFields } from "../recommend-tag/keys";
import {
  type AggregateFunction,
  DEFAULT_RFM_CLASSES,
  type Dialect,
  type RfmMeasureName,
  type TagDocument,
  type ValueKeys,
} from "../tags/document";
import { cronOf, DAILY, type Schedule } from "../tags/schedule";

export const METHODS = [
  "rules",
  "aggregate",
  "firstLast",
  "preference",
  "rfm",
  "recommend",
  ...MODEL_METHODS,
  "manual",
  "source",
  "sql",
] as const;
export type Method = (typeof METHODS)[number];

export const FIRST_LAST_VALUES = ["days_since", "date", "time", "column"] as const;
export const THRESHOLD_MODES = ["mean", "median", "percentile", "fixed"] as const;
export const TEST_TYPES = ["coverage", "rows", "range", "accepted", "drift"] as const;

export interface Layer {
  id: string;
  value: string;
  condition: Group;
}

/** The last bin has no upper boundary, so its `below` is ignored. */
export interface Bin {
  id: string;
  below: string;
  value: string;
}

export interface Threshold {
  mode: (typeof THRESHOLD_MODES)[number];
  fixed: string;
  percentile: string;
}

/** Coverage is in percent. The limit of a drift test is `max`. */
export interface TestForm {
  id: string;
  type: (typeof TEST_TYPES)[number];
  min: string;
  max: string;
  values: string[];
}

/** The rows that a method reads. Methods share them, so switching keeps the choice. */
export interface Events {
  rows: RowSelection;
  window: TimeWindow;
  /** A stored row condition that the filters cannot show. */
  formula: string;
}

/** Optional, so that drafts without these keys stay valid. */
export interface OrderLines {
  /** Undefined: every row is an order. Empty: the column is not chosen yet. */
  order?: string;
  refunds?: string;
}

export interface Settings {
  /** Display names by language. */
  display: Record<string, string>;
  /** Empty: derived from the display name. */
  name: string;
  category: string;
  description: string;
  owner: string;
  level: string;
  sensitivity: string;
  timezone: string;
  history: string;
  keepLast: boolean;
  live: boolean;
  schedule: Schedule;
  tests: TestForm[];
  refresh?: TagDocument["refresh"];
  text?: TagDocument["text"];
  values?: ValueKeys[];
}

export interface TagForm {
  method: Method;
  /** Empty: inferred. */
  kind: string;
  /** The revision of the stored tag that is being edited. Empty for a new tag. */
  revision: string;
  rules: { layers: Layer[]; otherwise: string };
  events: Events;
  aggregate: OrderLines & {
    function: AggregateFunction;
    column: string;
    /** Unset: the default of the function. */
    includeZero?: boolean;
    bins: Bin[];
  };
  firstLast: {
    end: "first" | "last";
    value: (typeof FIRST_LAST_VALUES)[number];
    column: string;
    skipBlanks?: boolean;
  };
  preference: { column: string; top: string; byAmount: boolean; amount: string };
  recommend: RecommendFields;
  model: ModelFields;
  manual: { values: string[]; days: string };
  rfm: OrderLines &
    Record<RfmMeasureName, Threshold> & {
      amount: string;
      countDays: boolean;
      classes: string[];
      nonBuyers: string;
    };
  source: { table: string; column: string };
  sql: string;
  dialect?: Dialect;
  settings: Settings;
}

export const newLayer = (value = ""): Layer => ({ id: nodeId(), value, condition: emptyGroup() });
export const newBin = (value = "", below = ""): Bin => ({ id: nodeId(), below, value });
export const MEAN: Threshold = { mode: "mean", fixed: "", percentile: "80" };

export function newTest(type: TestForm["type"]): TestForm {
  return { id: nodeId(), type, min: "", max: type === "drift" ? "0.25" : "", values: [] };
}

export function emptyForm(): TagForm {
  return {
    method: "rules",
    kind: "",
    revision: "",
    rules: { layers: [newLayer(), newLayer()], otherwise: "" },
    events: { rows: emptyRows(), window: { kind: "all" }, formula: "" },
    aggregate: { function: "count", column: "", bins: [] },
    firstLast: { end: "last", value: "days_since", column: "" },
    preference: { column: "", top: "3", byAmount: false, amount: "" },
    recommend: recommendFields({ column: "" }),
    model: emptyModel(),
    manual: { values: [], days: "" },
    rfm: {
      amount: "",
      countDays: false,
      recency: MEAN,
      frequency: MEAN,
      monetary: MEAN,
      classes: DEFAULT_RFM_CLASSES,
      nonBuyers: "",
    },
    source: { table: "", column: "" },
    sql: "",
    settings: {
      display: {},
      name: "",
      category: "",
      description: "",
      owner: "",
      level: "derived",
      sensitivity: "internal",
      timezone: "",
      history: "",
      keepLast: false,
      live: false,
      schedule: { ...DAILY, repeat: "manual" },
      tests: [],
    },
  };
}

export const needsColumn = (aggregate: AggregateFunction) =>
  aggregate !== "count" && aggregate !== "count_days";
export const canBeZero = (aggregate: AggregateFunction) =>
  aggregate === "sum" || aggregate.startsWith("count");

export const dependsOnOrders = (aggregate: AggregateFunction) =>
  ["count", "avg", "min", "max"].includes(aggregate);

export const canBeLive = (method: Method) =>
  method !== "recommend" && method !== "manual" && !isModelMethod(method);

/** Columns belong to a table, so choosing another table clears them. */
export function withRows(form: TagForm, rows: RowSelection): TagForm {
  if (rows.table === form.events.rows.table) return { ...form, events: { ...form.events, rows } };
  const lines = { order: undefined, refunds: undefined };
  return {
    ...form,
    events: { ...form.events, rows, formula: "" },
    aggregate: { ...form.aggregate, ...lines, column: "" },
    firstLast: { ...form.firstLast, column: "" },
    preference: { ...form.preference, column: "", amount: "" },
    recommend: { ...form.recommend, column: "" },
    model: { ...form.model, amount: "" },
    rfm: { ...form.rfm, ...lines, amount: "" },
  };
}

/** Chooses rows of `source`. A newly chosen business event brings its net amount. */
export function withSource(
  form: TagForm,
  source: Table | undefined,
  rows = emptyRows(source?.name),
): TagForm {
  const next = withRows(form, rows);
  if (rows.table === form.events.rows.table || !hasAmounts(source)) return next;
  const amount = NET_AMOUNT;
  return {
    ...next,
    aggregate: { ...next.aggregate, column: amount },
    preference: { ...next.preference, amount },
    model: { ...next.model, amount },
    rfm: { ...next.rfm, amount },
  };
}

/** Every run of a predicted tag trains a model, so a new one runs daily and not after each load. */
function defaultUpdates({ revision, method, settings }: TagForm, next: Method): Partial<Settings> {
  if (revision || isModelMethod(method) === isModelMethod(next)) return {};
  const { schedule } = settings;
  if (isModelMethod(next))
    return { refresh: "manual", schedule: schedule.repeat === "manual" ? DAILY : schedule };
  const isDefault = cronOf(schedule) === cronOf(DAILY);
  return { refresh: "on_load", schedule: isDefault ? { ...DAILY, repeat: "manual" } : schedule };
}

/** The kind of a stored tag cannot change. That of a new tag is inferred again. */
export function withMethod(form: TagForm, method: Method): TagForm {
  const shown = form.revision ? {} : { text: undefined, values: undefined };
  const live = form.settings.live && canBeLive(method);
  const settings = { ...form.settings, ...shown, ...defaultUpdates(form, method), live };
  return { ...form, method, kind: form.revision ? form.kind : "", settings };
}
