// Converts between a predicted tag's keys and the builder's form.
import { fromExpression } from "@/conditions/model/fromTree";
import { toExpression } from "@/conditions/model/toTree";
import { readWhole } from "@/conditions/model/values";
import type { TagForm } from "../tag-builder/form";
import { readRowKeys, rowKeys } from "../tag-builder/rowKeys";
import type { Syntax } from "../tag-builder/syntax";
import { emptyModel, horizonOf, type ModelFields } from "./fields";
import {
  type InputKeys,
  MODEL_METHODS,
  type ModelKeys,
  type ModelMethod,
  type UpliftKeys,
} from "./keys";

/** The horizon is the only period of a model's event. */
const ANY_TIME = { kind: "all" } as const;

async function inputKeys(model: ModelFields, syntax: Syntax): Promise<InputKeys> {
  const { restricted, eligible, include, exclude } = model;
  const rows = restricted && (await rowKeys({ ...eligible, window: ANY_TIME }, syntax));
  return {
    eligible: rows ? { ...rows, days: readWhole(eligible.days) } : undefined,
    include: include.length > 0 ? include : undefined,
    exclude: exclude.length > 0 ? exclude : undefined,
  };
}

/** The form must have no gaps. */
export async function modelKeys(
  method: ModelMethod,
  { events, model }: TagForm,
  syntax: Syntax,
): Promise<ModelKeys> {
  const rows = await rowKeys({ ...events, window: ANY_TIME }, syntax);
  const horizon = horizonOf(method, model);
  if (method === "lifetime_value") {
    const { value, purchaseModel } = model;
    const amount = value === "spend" ? model.amount : undefined;
    return { lifetime_value: { ...rows, value, amount, horizon, model: purchaseModel } };
  }
  const shared = { ...rows, horizon: horizon ?? 0, ...(await inputKeys(model, syntax)) };
  if (method === "predict") return { predict: { ...shared, negate: model.negate || undefined } };
  if (model.experiment === "campaign") return { uplift: { ...shared, campaign: model.campaign } };
  const treated = await syntax.print(toExpression(model.treated));
  const control = await syntax.print(toExpression(model.control));
  return { uplift: { ...shared, treated, control, start: model.start } };
}

async function readInputs(
  { eligible, include = [], exclude = [] }: InputKeys,
  syntax: Syntax,
): Promise<Partial<ModelFields>> {
  if (!eligible) return { include, exclude };
  const rows = { ...(await readRowKeys(eligible, syntax)), days: String(eligible.days ?? "") };
  return { include, exclude, restricted: true, eligible: rows };
}

async function readExperiment(
  { campaign = "", treated, control, start = "" }: UpliftKeys,
  syntax: Syntax,
): Promise<Partial<ModelFields>> {
  if (!treated || !control) return { campaign };
  return {
    experiment: "groups",
    treated: fromExpression(await syntax.parse(treated)),
    control: fromExpression(await syntax.parse(control)),
    start,
  };
}

/** Undefined for a tag that is not predicted. */
export async function readModel(
  document: ModelKeys,
  syntax: Syntax,
): Promise<Pick<TagForm, "method" | "events" | "model"> | undefined> {
  const method = MODEL_METHODS.find((each) => document[each]);
  const keys = method && document[method];
  if (!method || !keys) return undefined;
  const { predict, lifetime_value: lifetime, uplift } = document;
  const empty = emptyModel();
  const model: ModelFields = {
    ...empty,
    horizons: { ...empty.horizons, [method]: String(keys.horizon ?? empty.horizons[method]) },
    negate: predict?.negate ?? false,
    value: lifetime?.value ?? empty.value,
    amount: lifetime?.amount ?? "",
    purchaseModel: lifetime?.model ?? empty.purchaseModel,
    ...(await readInputs(predict ?? uplift ?? {}, syntax)),
    ...(uplift && (await readExperiment(uplift, syntax))),
  };
  return { method, events: { ...(await readRowKeys(keys, syntax)), window: ANY_TIME }, model };
}
