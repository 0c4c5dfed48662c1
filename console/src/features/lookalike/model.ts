// The options of a lookalike, and how its results read.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type {
  LookalikeFeature,
  LookalikeSpecSchema,
} from "@/api/gen/tagma/insight/v1/lookalike_service_pb";
import type { Formats } from "@/i18n/format";
import type { TagValues } from "../tags/values";

export type Spec = MessageInitShape<typeof LookalikeSpecSchema>;

/** The `lookalike` key of a tag document. */
export interface LookalikeKeys {
  source: string;
  tags: string[];
  model?: string;
  include_source?: boolean;
}

export const MODELS = ["naive_bayes", "boosted"] as const;
export const OMISSIONS = [
  "defines_source",
  "derived_from_source",
  "too_many_values",
  "no_values",
] as const;

export const modelOf = (name?: string) => MODELS.find((each) => each === name) ?? MODELS[0];

export function verdict(auc: number, warnings: readonly { id: string }[]) {
  if (warnings.some(({ id }) => id === "lookalike_leakage")) return "suspect";
  if (auc >= 0.75) return "strong";
  return auc >= 0.58 ? "some" : "none";
}

export function featureValue(f: Formats, { text }: TagValues, feature: LookalikeFeature) {
  const { tag, value, above, atMost } = feature;
  if (value !== undefined) return text(tag, value);
  const ends = [above && `> ${text(tag, above)}`, atMost && `≤ ${text(tag, atMost)}`];
  return f.list(ends.filter((end): end is string => Boolean(end)));
}
