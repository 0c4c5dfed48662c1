// The `recommend` key of a tag document, and the same as fields of the builder's form.
import { readWhole } from "@/conditions/model/values";

export const REASONS = ["purchase", "tag", "default"] as const;

export interface RecommendKeys {
  column: string;
  top?: number;
  tags?: string[];
  only?: string[];
  include_bought?: boolean;
  separator?: string;
  reasons?: { purchase: string; tag?: string; default: string };
}

export function recommendFields({
  column,
  top = 1,
  tags = [],
  only = [],
  include_bought = false,
  separator,
  reasons,
}: RecommendKeys) {
  return {
    column,
    top: String(top),
    tags,
    only,
    includeBought: include_bought,
    // The form does not show it, but keeps it.
    ...(separator === undefined ? {} : { separator }),
    withReasons: reasons !== undefined,
    reasons: { purchase: "", tag: "", default: "", ...reasons },
  };
}

export type RecommendFields = ReturnType<typeof recommendFields>;

export function recommendKeys({
  column,
  top,
  tags,
  only,
  includeBought,
  separator,
  withReasons,
  reasons,
}: RecommendFields): RecommendKeys {
  return {
    column,
    top: readWhole(top),
    tags: tags.length > 0 ? tags : undefined,
    only: only.length > 0 ? only : undefined,
    include_bought: includeBought || undefined,
    separator,
    reasons: withReasons ? { ...reasons, tag: reasons.tag.trim() || undefined } : undefined,
  };
}

/** Whether the required sentences are there, each with only the placeholders that it can have. */
export function hasValidReasons({ withReasons, reasons }: RecommendFields): boolean {
  const rest =
    reasons.purchase.replace(/\{(item|because)\}/g, "") +
    reasons.tag.replace(/\{(item|because|tag)\}/g, "") +
    reasons.default.replaceAll("{item}", "");
  return (
    !withReasons ||
    (Boolean(reasons.purchase.trim() && reasons.default.trim()) && !/[{}]/.test(rest))
  );
}
