// The document that a complete form describes.
import { cardGap } from "@/conditions/model/gaps";
import { toExpression } from "@/conditions/model/toTree";
import { printScaled, readNumber, readScaled, readWhole } from "@/conditions/model/values";
import { modelKeys } from "../predictions/document";
import { isModelMethod } from "../predictions/keys";
import { recommendKeys } from "../recommend-tag/keys";
import { folderParts } from "../tags/catalogue";
import {
  DEFAULT_RFM_CLASSES,
  type MethodKeys,
  type TagDocument,
  type TestKeys,
  type ValueKeys,
} from "../tags/document";
import { cronOf } from "../tags/schedule";
import {
  canBeZero,
  dependsOnOrders,
  type Layer,
  needsColumn,
  type TagForm,
  type TestForm,
  type Threshold,
} from "./form";
import { isBlank, methodGaps, PERCENT_DECIMALS } from "./gaps";
import { ruleValue } from "./layerValue";
import { nameOf } from "./names";
import { rowKeys } from "./rowKeys";
import type { Syntax } from "./syntax";

/** `JSON.stringify` omits keys that are undefined. */
const optional = (typed: string) => typed.trim() || undefined;

function thresholdKey({ mode, fixed, percentile }: Threshold): string | undefined {
  if (mode === "fixed") return readNumber(fixed);
  return mode === "percentile" ? `p${readWhole(percentile)}` : mode;
}

async function ruleKeys(
  { rules: { layers, otherwise }, kind }: TagForm,
  syntax: Syntax,
): Promise<MethodKeys> {
  const rules = await Promise.all(
    layers
      .filter((layer) => !isBlank(layer))
      .map(async ({ condition, value }) => ({
        when: await syntax.print(toExpression(condition)),
        value: ruleValue(kind, value),
      })),
  );
  return {
    rules: otherwise.trim()
      ? [...rules, { when: "TRUE", value: ruleValue(kind, otherwise) }]
      : rules,
  };
}

async function methodKeys(form: TagForm, syntax: Syntax): Promise<MethodKeys> {
  const { method, aggregate, firstLast, preference, rfm, source } = form;
  if (method === "rules") return ruleKeys(form, syntax);
  if (isModelMethod(method)) return modelKeys(method, form, syntax);
  if (method === "source") return { source: `${source.table}.${source.column}` };
  if (method === "sql") return { sql: form.sql, dialect: form.dialect };
  if (method === "manual") {
    const { values, days } = form.manual;
    return { manual: { values: values.length > 0 ? values : undefined, days: readWhole(days) } };
  }
  const rows = await rowKeys(form.events, syntax);
  if (method === "aggregate") {
    const bins = aggregate.bins.map(({ below, value }, index) => ({
      below: index < aggregate.bins.length - 1 ? readNumber(below) : undefined,
      value: value.trim(),
    }));
    return {
      aggregate: {
        ...rows,
        function: aggregate.function,
        column: needsColumn(aggregate.function) ? aggregate.column : undefined,
        order: dependsOnOrders(aggregate.function) ? aggregate.order : undefined,
        refunds: optional(aggregate.refunds ?? ""),
        include_zero: canBeZero(aggregate.function) ? aggregate.includeZero : undefined,
        bins: bins.length > 0 ? bins : undefined,
      },
    };
  }
  if (method === "firstLast") {
    const { end, value, column, skipBlanks } = firstLast;
    const result = value === "column" ? { column, skip_blanks: skipBlanks } : { value };
    return { [end]: { ...rows, ...result } };
  }
  if (method === "recommend") return { recommend: { ...rows, ...recommendKeys(form.recommend) } };
  if (method === "preference") {
    const { column, top, byAmount, amount } = preference;
    return {
      preference: { ...rows, column, top: readWhole(top), amount: byAmount ? amount : undefined },
    };
  }
  const classes = rfm.classes.map((name) => name.trim());
  return {
    rfm: {
      ...rows,
      amount: rfm.amount,
      order: rfm.countDays ? undefined : rfm.order,
      refunds: optional(rfm.refunds ?? ""),
      recency: thresholdKey(rfm.recency),
      frequency: thresholdKey(rfm.frequency),
      monetary: thresholdKey(rfm.monetary),
      count: rfm.countDays ? "days" : undefined,
      classes: classes.some((name, index) => name !== DEFAULT_RFM_CLASSES[index])
        ? classes
        : undefined,
      non_buyers: optional(rfm.nonBuyers),
    },
  };
}

function testKeys({ type, min, max, values }: TestForm): TestKeys {
  const bounds = (read: (typed: string) => string | undefined) => ({
    min: read(min),
    max: read(max),
  });
  const fraction = (percent: string) => {
    const millionths = readScaled(percent, PERCENT_DECIMALS);
    return millionths === undefined ? undefined : printScaled(millionths, PERCENT_DECIMALS + 2);
  };
  if (type === "coverage") return { coverage: bounds(fraction) };
  if (type === "rows") return { rows: bounds(readNumber) };
  if (type === "range") return { range: bounds((typed) => readNumber(typed) ?? optional(typed)) };
  return type === "drift" ? { drift: { psi_max: readNumber(max) ?? max } } : { accepted: values };
}

function byLanguage(typed: Record<string, string> = {}): Record<string, string> | undefined {
  const names = Object.entries(typed).flatMap(([code, name]) =>
    name.trim() ? [[code, name.trim()]] : [],
  );
  return names.length > 0 ? Object.fromEntries(names) : undefined;
}

function valueKeys(typed: ValueKeys[] = []): TagDocument["values"] {
  const values = typed.map(({ value, display }) => ({ value, display: byLanguage(display) }));
  if (values.length === 0) return undefined;
  return values.some(({ display }) => display) ? values : values.map(({ value }) => value);
}

const kindKey = ({ kind, method }: TagForm) =>
  kind || (method === "rules" ? "category" : undefined);

/** The form must have no gaps. A new SQL tag may still lack its `kind`, which a preview infers. */
export async function toDocument(
  form: TagForm,
  language: string,
  syntax: Syntax,
): Promise<TagDocument> {
  const { settings } = form;
  const isAlwaysCurrent = settings.live || form.method === "manual";
  return {
    tag: nameOf(settings, language),
    kind: kindKey(form),
    display: byLanguage(settings.display),
    category: optional(folderParts(settings.category).join("/")),
    owner: optional(settings.owner),
    description: optional(settings.description),
    level: settings.level,
    sensitivity: settings.sensitivity,
    timezone: optional(settings.timezone),
    schedule: optional(cronOf(settings.schedule) ?? ""),
    history: readWhole(settings.history),
    on_missing: settings.keepLast && !isModelMethod(form.method) ? "keep_last" : undefined,
    live: settings.live || undefined,
    refresh: isAlwaysCurrent ? undefined : settings.refresh,
    text: settings.text,
    values: valueKeys(settings.values),
    tests: settings.tests.length > 0 ? settings.tests.map(testKeys) : undefined,
    ...(await methodKeys(form, syntax)),
    ...(form.method === "manual" && { schedule: undefined, on_missing: undefined }),
  };
}

/** Stands in for the value of a layer that has none yet. It is valid for the kind. */
function placeholderValue(kind: string): string {
  if (kind === "bool") return "true";
  return /^(date|timestamp)/.test(kind) ? "2000-01-01" : "0";
}

/**
 * The part of the form that a preview depends on, or undefined while it is incomplete. Layers are
 * previewed as soon as they have a complete card. The value for all other people is left out, so
 * that it does not overlap every layer.
 */
export function previewForm(form: TagForm): TagForm | undefined {
  if (form.method === "manual" || isModelMethod(form.method)) return undefined;
  if (form.method !== "rules") return methodGaps(form).length > 0 ? undefined : form;
  const layers = form.rules.layers
    .filter(({ condition }) => hasCompleteCard(condition))
    .map((layer) =>
      layer.value.trim() ? layer : { ...layer, value: placeholderValue(form.kind) },
    );
  return layers.length > 0 ? { ...form, rules: { layers, otherwise: "" } } : undefined;
}

function hasCompleteCard(group: Layer["condition"]): boolean {
  return group.items.some(
    (node) =>
      !node.disabled &&
      (node.kind === "group" ? hasCompleteCard(node) : cardGap(node) === undefined),
  );
}

/** The keys that decide the values. Renaming a tag does not change them. */
export async function toPreviewDocument(form: TagForm, syntax: Syntax): Promise<TagDocument> {
  return {
    kind: kindKey(form),
    timezone: optional(form.settings.timezone),
    // A live tag has a clock of its own, which also ticks on its schedule.
    ...(form.settings.live && {
      live: true,
      schedule: optional(cronOf(form.settings.schedule) ?? ""),
    }),
    ...(await methodKeys(form, syntax)),
  };
}
