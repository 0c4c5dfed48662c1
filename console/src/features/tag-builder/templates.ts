// The forms that a new tag starts from.
import { lastDays } from "@/conditions/model/window";
import type { Language } from "@/i18n";
import { TEMPLATES } from "../tags/document";
import { useT as useTagsT } from "../tags/texts";
import { emptyForm, newBin, newLayer, type TagForm } from "./form";
import { nameFromTitle } from "./names";
import { type T, useT } from "./texts";

const CLASSES = [1, 2, 3, 4, 5, 6, 7, 8] as const;
const STAGES = ["new", "active", "dormant", "churned"] as const;

export const threeBins = (t: T) => [
  newBin(t("bin.low")),
  newBin(t("bin.medium")),
  newBin(t("bin.high")),
];

/** Numbers the title of a template if a tag already has its name. */
export function withFreeName(form: TagForm, language: Language, taken: string[]): TagForm {
  const title = form.settings.display[language];
  let free = title;
  for (let number = 2; free && taken.includes(nameFromTitle(free)); number += 1)
    free = `${title} ${number}`;
  return free ? { ...form, settings: { ...form.settings, display: { [language]: free } } } : form;
}

/** An unknown template gives the empty form. */
export function newForm(language: Language, template?: string): TagForm {
  const t = useT.in(language);
  const empty = emptyForm();
  const form = {
    ...empty,
    settings: { ...empty.settings, refresh: "on_load" as const },
    rfm: { ...empty.rfm, classes: CLASSES.map((each) => t(`class.${each}`)) },
  };
  const name = TEMPLATES.find((each) => each === template);
  if (!name) return form;
  const within = (days: number) => ({ ...form.events, window: lastDays(days) });
  const parts: Record<typeof name, Partial<TagForm>> = {
    rfm: { method: "rfm", events: within(365) },
    favourites: { method: "preference" },
    recency: { method: "firstLast" },
    spend: {
      method: "aggregate",
      events: within(365),
      aggregate: { ...form.aggregate, function: "sum", bins: threeBins(t) },
    },
    frequency: {
      method: "aggregate",
      events: within(90),
      aggregate: form.aggregate,
    },
    lifecycle: {
      rules: { layers: STAGES.map((stage) => newLayer(t(`stage.${stage}`))), otherwise: "" },
    },
  };
  const display = { [language]: useTagsT.in(language)(`template.${name}`) };
  return { ...form, ...parts[name], settings: { ...form.settings, display } };
}
