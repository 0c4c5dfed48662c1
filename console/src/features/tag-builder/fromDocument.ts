// The form of a stored document.

import { NET_AMOUNT } from "@/api/businessEvents";
import { fromExpression } from "@/conditions/model/fromTree";
import { nodeId } from "@/conditions/model/ids";
import { emptyRows, rowConjuncts, rowsFromConjuncts } from "@/conditions/model/rows";
import { conjuncts } from "@/conditions/model/tree";
import { printScaled, readScaled } from "@/conditions/model/values";
import { lastDays, splitWindow } from "@/conditions/model/window";
import { readModel } from "../predictions/document";
import { isModelMethod } from "../predictions/keys";
import { recommendFields } from "../recommend-tag/keys";
import {
  DEFAULT_RFM_CLASSES,
  type RowKeys,
  type TagDocument,
  type TestKeys,
} from "../tags/document";
import { readSchedule } from "../tags/schedule";
import {
  type Events,
  emptyForm,
  MEAN,
  newBin,
  newTest,
  type TagForm,
  type TestForm,
  type Threshold,
} from "./form";
import { PERCENT_DECIMALS } from "./gaps";
import { typedValue } from "./layerValue";
import type { Syntax } from "./syntax";

export async function readEvents(
  { table, event = [], where, days }: RowKeys,
  syntax: Syntax,
): Promise<Events> {
  const selected = { ...emptyRows(table), events: event };
  const stored: Events = {
    rows: selected,
    window: days ? lastDays(days) : { kind: "all" },
    formula: where ?? "",
  };
  const condition = where ? await syntax.parseRow(where) : undefined;
  if (!condition) return stored;
  const parts = conjuncts(condition);
  const split = splitWindow(parts);
  // The form saves "last N days" as `days`, which also excludes future rows. `where` does not.
  const isDays = split.window.kind === "last" && split.window.unit === "day";
  const { rest, window } = days || isDays ? { rest: parts, window: stored.window } : split;
  const rows = rowsFromConjuncts(table, [...rowConjuncts(selected), ...rest]);
  return rows ? { rows, window, formula: "" } : stored;
}

export function readThreshold(key = "mean"): Threshold {
  if (key === "mean" || key === "median") return { ...MEAN, mode: key };
  return key.startsWith("p")
    ? { ...MEAN, mode: "percentile", percentile: key.slice(1) }
    : { ...MEAN, mode: "fixed", fixed: key };
}

export function readTest(test: TestKeys): TestForm {
  if ("accepted" in test) return { ...newTest("accepted"), values: test.accepted.map(String) };
  if ("drift" in test) return { ...newTest("drift"), max: String(test.drift.psi_max) };
  const [type, { min = "", max = "" }] =
    "range" in test
      ? (["range", test.range] as const)
      : "rows" in test
        ? (["rows", test.rows] as const)
        : (["coverage", test.coverage] as const);
  function typed(bound: unknown): string {
    const millionths =
      type === "coverage" ? readScaled(String(bound), PERCENT_DECIMALS + 2) : undefined;
    return millionths === undefined ? String(bound) : printScaled(millionths, PERCENT_DECIMALS);
  }
  return { ...newTest(type), min: typed(min), max: typed(max) };
}

async function readRules(
  rules: NonNullable<TagDocument["rules"]>,
  syntax: Syntax,
): Promise<TagForm["rules"]> {
  const last = rules.at(-1);
  const otherwise = last?.when.trim().toUpperCase() === "TRUE" ? typedValue(last.value) : "";
  const layers = await Promise.all(
    (otherwise ? rules.slice(0, -1) : rules).map(async ({ when, value }) => ({
      id: nodeId(),
      value: typedValue(value),
      condition: fromExpression(await syntax.parse(when)),
    })),
  );
  return { layers, otherwise };
}

async function readMethod(document: TagDocument, syntax: Syntax): Promise<Partial<TagForm>> {
  const { rules, aggregate, first, last, preference, rfm, source, sql = "" } = document;
  if (rules) return { method: "rules", rules: await readRules(rules, syntax) };
  const predicted = await readModel(document, syntax);
  if (predicted) return predicted;
  if (document.manual) {
    const { values = [], days } = document.manual === true ? {} : document.manual;
    return { method: "manual", manual: { values, days: String(days ?? "") } };
  }
  if (aggregate) {
    const { column = "", include_zero: includeZero, bins = [] } = aggregate;
    return {
      method: "aggregate",
      events: await readEvents(aggregate, syntax),
      aggregate: {
        function: aggregate.function,
        column,
        includeZero,
        order: aggregate.order,
        refunds: aggregate.refunds,
        bins: bins.map(({ value, below }) => newBin(value, below)),
      },
    };
  }
  const end = first ?? last;
  if (end) {
    const { column = "", value = "time", skip_blanks: skipBlanks } = end;
    return {
      method: "firstLast",
      events: await readEvents(end, syntax),
      firstLast: {
        end: first ? "first" : "last",
        value: column ? "column" : value,
        column,
        skipBlanks,
      },
    };
  }
  if (document.recommend) {
    const events = await readEvents(document.recommend, syntax);
    return { method: "recommend", events, recommend: recommendFields(document.recommend) };
  }
  if (preference) {
    const { column, top = 1, amount = "" } = preference;
    return {
      method: "preference",
      events: await readEvents(preference, syntax),
      preference: { column, top: String(top), byAmount: amount !== "", amount },
    };
  }
  if (rfm) {
    return {
      method: "rfm",
      events: await readEvents(rfm, syntax),
      rfm: {
        amount: rfm.amount ?? NET_AMOUNT,
        order: rfm.order,
        refunds: rfm.refunds,
        countDays: rfm.count === "days",
        recency: readThreshold(rfm.recency),
        frequency: readThreshold(rfm.frequency),
        monetary: readThreshold(rfm.monetary),
        classes: rfm.classes ?? DEFAULT_RFM_CLASSES,
        nonBuyers: rfm.non_buyers ?? "",
      },
    };
  }
  const [table = "", column = ""] = source?.split(".") ?? [];
  if (source) return { method: "source", source: { table, column } };
  return { method: "sql", sql, dialect: document.dialect };
}

export async function fromDocument(
  document: TagDocument,
  revision: bigint,
  syntax: Syntax,
): Promise<TagForm> {
  const form = emptyForm();
  return {
    ...form,
    ...(await readMethod(document, syntax)),
    kind: document.kind ?? "",
    revision: String(revision),
    settings: {
      display: document.display ?? {},
      name: document.tag ?? "",
      category: document.category ?? "",
      description: document.description ?? "",
      owner: document.owner ?? "",
      level: document.level ?? form.settings.level,
      sensitivity: document.sensitivity ?? form.settings.sensitivity,
      timezone: document.timezone ?? "",
      history: String(document.history ?? ""),
      keepLast: document.on_missing === "keep_last",
      live: document.live ?? false,
      schedule: readSchedule(document.schedule),
      tests: (document.tests ?? []).map(readTest),
      refresh: document.refresh,
      text: document.text,
      values: document.values?.map((each) => (typeof each === "string" ? { value: each } : each)),
    },
  };
}

/** A new tag with the same definition. `title` names the copy in each language. */
export function asCopy(
  form: TagForm,
  title: (original: string, language: string) => string,
): TagForm {
  const titles = Object.entries(form.settings.display).map(([code, text]) => [
    code,
    title(text, code),
  ]);
  const keepsKind = ["rules", "manual", "source", "sql"].includes(form.method);
  return {
    ...form,
    revision: "",
    kind: keepsKind ? form.kind : "",
    settings: {
      ...form.settings,
      name: "",
      display: Object.fromEntries(titles),
      refresh: form.settings.refresh ?? (isModelMethod(form.method) ? undefined : "on_load"),
    },
  };
}
