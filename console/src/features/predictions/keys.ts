// The keys `predict`, `lifetime_value` and `uplift` of a tag document.
import type { RowKeys } from "../tags/document";

export const MODEL_METHODS = ["predict", "lifetime_value", "uplift"] as const;
export type ModelMethod = (typeof MODEL_METHODS)[number];

export const isModelMethod = (method: string): method is ModelMethod =>
  MODEL_METHODS.some((each) => each === method);

export const LIFETIME_VALUES = ["spend", "purchases", "active"] as const;
export const PURCHASE_MODELS = ["modified_bg_nbd", "bg_nbd"] as const;

/** Whom a model scores, and the columns that it reads. */
export interface InputKeys {
  eligible?: RowKeys;
  /** Each is `table.column`. */
  include?: string[];
  /** Each is a table or `table.column`. */
  exclude?: string[];
}

export interface PredictKeys extends RowKeys, InputKeys {
  horizon: number;
  negate?: boolean;
}

export interface LifetimeKeys extends RowKeys {
  value?: (typeof LIFETIME_VALUES)[number];
  amount?: string;
  horizon?: number;
  model?: (typeof PURCHASE_MODELS)[number];
}

/** It has either `campaign`, or `treated`, `control` and `start`. */
export interface UpliftKeys extends RowKeys, InputKeys {
  horizon: number;
  campaign?: string;
  treated?: string;
  control?: string;
  start?: string;
}

export interface ModelKeys {
  predict?: PredictKeys;
  lifetime_value?: LifetimeKeys;
  uplift?: UpliftKeys;
}
