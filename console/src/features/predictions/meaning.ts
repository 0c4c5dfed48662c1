// What the value of a predicted tag means, as a sentence.
import type { LifetimeKeys, ModelMethod, PredictKeys } from "./keys";
import type { T } from "./texts";

type Keys = Pick<PredictKeys, "negate"> & Pick<LifetimeKeys, "value" | "horizon">;

/** `rows` is the event in words. */
export function meaning(t: T, method: ModelMethod, keys: Keys, rows: string): string {
  const { negate, value = "spend", horizon = 365 } = keys;
  const kind =
    method === "lifetime_value" ? value : method === "predict" && negate ? "negated" : method;
  return t(`meaning.${kind}`, { rows, horizon: t("days", { count: horizon }) });
}
