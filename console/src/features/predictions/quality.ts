// What the figures of a model's report mean.
import type { Estimate, Evaluation } from "@/api/gen/tagma/tag/v1/model_service_pb";

export function strength(auc: number) {
  if (auc >= 0.8) return "strong";
  return auc >= 0.65 ? "useful" : "weak";
}

/** A difference counts only if the baseline is outside the model's interval. */
export function againstBaseline({ low, high }: Pick<Estimate, "low" | "high">, baseline: number) {
  if (baseline < low) return "better";
  return baseline > high ? "worse" : "same";
}

/** The share of all people with the outcome who are in the first `count` deciles. */
export function captured({ deciles }: Pick<Evaluation, "deciles">, count: number): number {
  return deciles.slice(0, count).reduce((sum, { lift }) => sum + lift, 0) / deciles.length;
}

/** A change of a probability in percentage points, with its sign. */
export const points = (change: number, decimals = 2) =>
  `${change > 0 ? "+" : ""}${(100 * change).toFixed(decimals)}`;
