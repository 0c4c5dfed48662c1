// A funnel that reads a business event counts its period in calendar days.
import { isBusinessEvent } from "@/api/businessEvents";
import { windowFor } from "@/conditions";
import { useVocabulary } from "@/conditions/vocabulary";
import { type FunnelForm, tablesOf } from "./form";

export function useFitPeriod(): (form: FunnelForm) => FunnelForm {
  const { tables } = useVocabulary();
  return (form) => {
    const sources = tablesOf(form).map((name) => tables.get(name));
    return { ...form, period: windowFor(sources.find(isBusinessEvent), form.period) };
  };
}
