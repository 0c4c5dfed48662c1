// A predicted tag's definition in words.
import { ExpressionWords } from "@/conditions";
import { columnName, useVocabulary } from "@/conditions/vocabulary";
import { useExperiments } from "./campaigns";
import { MODEL_METHODS, type ModelKeys } from "./keys";
import { meaning } from "./meaning";
import { inputName, useRowsWords } from "./names";
import { useT } from "./texts";

/** What the tag's value means. Undefined for a tag that is not predicted. */
export function useMeaning(document: ModelKeys): string | undefined {
  const method = MODEL_METHODS.find((each) => document[each]);
  const keys = method && document[method];
  const [t, rowsWords] = [useT(), useRowsWords(keys ? [keys] : [])];
  return method && keys && meaning(t, method, keys, rowsWords(keys));
}

export function useModelFacts(document: ModelKeys) {
  const { predict, lifetime_value: lifetime, uplift } = document;
  const [keys, inputs] = [predict ?? lifetime ?? uplift, predict ?? uplift];
  const { eligible, include = [], exclude = [] } = inputs ?? {};
  const rowsWords = useRowsWords(eligible ? [eligible] : []);
  const [t, v, { titleOf }] = [useT(), useVocabulary(), useExperiments(Boolean(uplift?.campaign))];
  const value = useMeaning(document);
  if (!keys) return [];
  const names = (all: string[]) => v.f.list(all.map((name) => inputName(v, name)));
  const period = eligible?.days ? t("period.days", { count: eligible.days }) : t("period.ever");
  const people = eligible
    ? t("eligible.words", { rows: rowsWords(eligible), period })
    : t("eligible.all");
  return [
    { label: t("value"), value },
    { label: t("amount"), value: lifetime?.amount && columnName(v, keys.table, lifetime.amount) },
    { label: t("purchaseModel"), value: lifetime && t(lifetime.model ?? "modified_bg_nbd") },
    { label: t("campaign"), value: uplift?.campaign && titleOf(uplift.campaign) },
    { label: t("treated"), value: uplift?.treated && <ExpressionWords text={uplift.treated} /> },
    { label: t("control"), value: uplift?.control && <ExpressionWords text={uplift.control} /> },
    { label: t("start"), value: uplift?.start },
    { label: t("eligible"), value: inputs && people },
    { label: t("include"), value: names(include) },
    { label: t("exclude"), value: names(exclude) },
  ].filter((fact) => fact.value);
}
