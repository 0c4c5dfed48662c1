// A recommendation tag's definition in words.
import { useTags } from "@/api/catalog";
import { useFormat } from "@/i18n/format";
import { REASONS, type RecommendKeys } from "./keys";
import { useT } from "./texts";

export function useRecommendFacts(keys: RecommendKeys | undefined, columnName: string) {
  const [t, f, known] = [useT(), useFormat(), useTags().data?.tags];
  if (!keys) return [];
  const tags = keys.tags?.map((name) =>
    f.name(known?.find((tag) => tag.name === name) ?? { name }),
  );
  return [
    { label: t("column"), value: columnName },
    { label: t("top"), value: f.number(keys.top ?? 1) },
    { label: t("tags"), value: f.list(tags ?? []) },
    { label: t("only"), value: f.list(keys.only ?? []) },
    { label: t("value"), value: keys.include_bought && t("includeBought") },
    ...REASONS.map((key) => ({ label: t(`reason.${key}`), value: keys.reasons?.[key] })),
  ].filter(({ value }) => value);
}
