// The fields that the three kinds of predicted tag add to the builder's form.
import { emptyGroup } from "@/conditions/model/fromTree";
import { hasConditions, isComplete } from "@/conditions/model/gaps";
import { readGroup, readRows } from "@/conditions/model/read";
import { emptyRows, rowsComplete } from "@/conditions/model/rows";
import type { Group, RowSelection } from "@/conditions/model/types";
import { readDate, readWhole } from "@/conditions/model/values";
import { LIFETIME_VALUES, type ModelMethod, PURCHASE_MODELS } from "./keys";

export const EXPERIMENTS = ["campaign", "groups"] as const;

const HORIZON_DAYS_MAX = { predict: 365, lifetime_value: 3650, uplift: 365 };

export interface ModelFields {
  /** In days. */
  horizons: Record<ModelMethod, string>;
  negate: boolean;
  /** False: `eligible` is ignored. */
  restricted: boolean;
  /** Empty `days`: at any time. `formula` is a stored condition that the filters cannot show. */
  eligible: { rows: RowSelection; days: string; formula: string };
  include: string[];
  exclude: string[];
  value: (typeof LIFETIME_VALUES)[number];
  amount: string;
  purchaseModel: (typeof PURCHASE_MODELS)[number];
  experiment: (typeof EXPERIMENTS)[number];
  campaign: string;
  treated: Group;
  control: Group;
  start: string;
}

export function emptyModel(): ModelFields {
  return {
    horizons: { predict: "30", lifetime_value: "365", uplift: "14" },
    negate: false,
    restricted: false,
    eligible: { rows: emptyRows(), days: "180", formula: "" },
    include: [],
    exclude: [],
    value: "spend",
    amount: "",
    purchaseModel: "modified_bg_nbd",
    experiment: "campaign",
    campaign: "",
    treated: emptyGroup(),
    control: emptyGroup(),
    start: "",
  };
}

/** Checks the lists and choices of a draft that has the keys and types of `emptyModel`. */
export function isModelDraft(model: ModelFields): boolean {
  return (
    LIFETIME_VALUES.includes(model.value) &&
    PURCHASE_MODELS.includes(model.purchaseModel) &&
    EXPERIMENTS.includes(model.experiment) &&
    [...model.include, ...model.exclude].every((name) => typeof name === "string") &&
    Boolean(readRows(model.eligible.rows) && readGroup(model.treated) && readGroup(model.control))
  );
}

export const horizonOf = (method: ModelMethod, { horizons }: ModelFields) =>
  readWhole(horizons[method], 1, HORIZON_DAYS_MAX[method]);

export type ModelGapId =
  | "horizon"
  | "longHorizon"
  | "amount"
  | "eligible"
  | "eligibleDays"
  | "campaign"
  | "treated"
  | "control"
  | "start";

const unless = (present: unknown, id: ModelGapId) => (present ? [] : [id]);

function experimentGaps({ experiment, campaign, treated, control, start }: ModelFields) {
  if (experiment === "campaign") return unless(campaign, "campaign");
  return [
    ...unless(hasConditions(treated) && isComplete(treated), "treated"),
    ...unless(hasConditions(control) && isComplete(control), "control"),
    ...unless(readDate(start) !== undefined, "start"),
  ];
}

/** What the fields still lack, apart from the event. */
export function modelGaps(method: ModelMethod, model: ModelFields): ModelGapId[] {
  const { value, amount, restricted, eligible } = model;
  const horizon = horizonOf(method, model);
  if (method === "lifetime_value")
    return [
      ...unless(amount || value !== "spend", "amount"),
      ...unless(horizon || value === "active", "longHorizon"),
    ];
  return [
    ...unless(horizon, "horizon"),
    ...(method === "uplift" ? experimentGaps(model) : []),
    ...unless(!restricted || rowsComplete(eligible.rows), "eligible"),
    ...unless(!restricted || !eligible.days.trim() || readWhole(eligible.days), "eligibleDays"),
  ];
}
