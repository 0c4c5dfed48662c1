// Checks a draft from the URL before it is used as a form.
import { readGroup, readRows, readWindow } from "@/conditions/model/read";
import { emptyModel, isModelDraft } from "../predictions/fields";
import {
  AGGREGATE_FUNCTIONS,
  DEFAULT_RFM_CLASSES,
  DIALECTS,
  LEVELS,
  RFM_MEASURES,
  SENSITIVITIES,
} from "../tags/document";
import { REPEATS } from "../tags/schedule";
import {
  emptyForm,
  FIRST_LAST_VALUES,
  METHODS,
  newBin,
  newTest,
  type TagForm,
  TEST_TYPES,
  THRESHOLD_MODES,
} from "./form";

/** Whether `value` has every key of `model`, with the same types. List elements are not checked. */
function hasShape(model: unknown, value: unknown): boolean {
  if (Array.isArray(model)) return Array.isArray(value);
  if (typeof model !== "object" || model === null) return typeof model === typeof value;
  if (typeof value !== "object" || value === null) return false;
  return Object.entries(model).every(([key, part]) => hasShape(part, Reflect.get(value, key)));
}

const areStrings = (values: unknown[]) => values.every((value) => typeof value === "string");
const oneOf = (allowed: readonly string[], value: string) => allowed.includes(value);

function isForm(value: unknown): value is TagForm {
  if (!hasShape(emptyForm(), value)) return false;
  const { recommend, dialect } = value as TagForm;
  const { method, revision, rules, events, aggregate, firstLast, rfm, settings } = value as TagForm;
  return (
    oneOf(METHODS, method) &&
    /^\d*$/.test(revision) &&
    rules.layers.every(
      (layer) => hasShape({ id: "", value: "" }, layer) && readGroup(layer.condition),
    ) &&
    Boolean(readRows(events.rows) && readWindow(events.window)) &&
    oneOf(AGGREGATE_FUNCTIONS, aggregate.function) &&
    aggregate.bins.every((bin) => hasShape(newBin(), bin)) &&
    oneOf(["first", "last"], firstLast.end) &&
    oneOf(FIRST_LAST_VALUES, firstLast.value) &&
    RFM_MEASURES.every((measure) => oneOf(THRESHOLD_MODES, rfm[measure].mode)) &&
    rfm.classes.length === DEFAULT_RFM_CLASSES.length &&
    isModelDraft((value as TagForm).model) &&
    areStrings([...recommend.tags, ...recommend.only]) &&
    areStrings((value as TagForm).manual.values) &&
    areStrings([...rfm.classes, ...Object.values(settings.display)]) &&
    areStrings([aggregate, rfm].flatMap(({ order = "", refunds = "" }) => [order, refunds])) &&
    (dialect === undefined || oneOf(DIALECTS, dialect)) &&
    oneOf(["", "on_load", "manual"], settings.refresh ?? "") &&
    oneOf(["", "name", "code"], settings.text ?? "") &&
    (settings.values ?? []).every(({ value, display = {} }) =>
      areStrings([value, ...Object.values(display)]),
    ) &&
    oneOf(LEVELS, settings.level) &&
    oneOf(SENSITIVITIES, settings.sensitivity) &&
    oneOf(REPEATS, settings.schedule.repeat) &&
    settings.tests.every(
      (test) =>
        hasShape(newTest("rows"), test) && oneOf(TEST_TYPES, test.type) && areStrings(test.values),
    )
  );
}

/** Undefined for a link that is truncated or was edited by hand. */
export function readDraft(text: string | undefined): TagForm | undefined {
  try {
    // Links from before predicted tags have no `model`.
    const value: unknown = { model: emptyModel(), ...JSON.parse(text ?? "") };
    return isForm(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
