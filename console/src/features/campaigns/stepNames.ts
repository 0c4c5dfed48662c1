// The names by which users know the steps and edges of a journey.

import { useWords } from "@/features/deliveries/words";
import { shareOf } from "@/features/delivery-form/edits";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { type Edge, END, ENTRY, type Journey } from "./graph";
import { hasDate, type Step, type StepKind, stepKind } from "./spec";
import { useT } from "./texts";

/** The kinds of step that users choose from. Waiting for a click is one of its own. */
export type Look = StepKind | "click";

export const lookOf = (step: Step): Look =>
  step.wait_for?.click === undefined ? stepKind(step) : "click";

export function useStepNames({ steps }: Journey) {
  const [t, f, words] = [useT(), useFormat(), useWords()];
  const find = (id: string) => steps.find((step) => step.id === id);
  const number = (id: string) => steps.findIndex((step) => step.id === id) + 1;
  function title(id: string): string {
    const step = find(id);
    if (step) return inOneLanguage(step.title) || t(`step.${lookOf(step)}`);
    return id === END ? t("end") : id === ENTRY ? t("start") : id;
  }
  /** Tells two steps with the same title apart. */
  const full = (id: string) =>
    find(id) ? t("step.numbered", { number: number(id), title: title(id) }) : title(id);
  /** Empty for a step's only edge. */
  function edge({ from, index, name }: Edge): string {
    const { branch, split = [], wait_for, wait_until } = find(from) ?? {};
    const arm = split[index];
    if (arm) return `${name} · ${f.percent(shareOf(arm, split))}`;
    if (branch) return index < branch.length ? name || "…" : t("edge.otherwise");
    if (hasDate(wait_until)) return t(name === "next" ? "edge.date" : "edge.missing");
    if (!wait_for) return "";
    const what = wait_for.click === undefined ? "event" : "click";
    const span = words.span(wait_for.timeout);
    return name === "then" ? t(`edge.${what}`) : t(`edge.no_${what}`, { span });
  }
  function tone({ from, index, name }: Edge): "yes" | "named" | undefined {
    const { branch, split, wait_for } = find(from) ?? {};
    if ((branch ?? split)?.[index]) return "named";
    return wait_for && name === "then" ? "yes" : undefined;
  }
  /** An edge with the step that it leaves. */
  const fullEdge = (each: Edge) => [full(each.from), edge(each)].filter(Boolean).join(" · ");
  return { number, title, full, edge, fullEdge, tone };
}
