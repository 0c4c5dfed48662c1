// What a step does, in one sentence.
import type { ReactNode } from "react";
import { ExpressionWords } from "@/conditions";
import { columnName, tagName, useVocabulary } from "@/conditions/vocabulary";
import { GoalRows } from "@/features/deliveries/MessageView";
import { useChannel } from "@/features/deliveries/queries";
import { useWords } from "@/features/deliveries/words";
import type { Journey } from "./graph";
import type { Branch, SetTag, Step, StepMessage, WaitFor, WaitUntil } from "./spec";
import { useStepNames } from "./stepNames";
import { useT } from "./texts";

function MessageWords({ message: { channel, variants = [], fallback } }: { message: StepMessage }) {
  const t = useT();
  const [first, second] = [useChannel(channel), useChannel(fallback?.channel ?? "")];
  if (!channel) return t("notSet");
  return [
    first.title,
    variants.length > 0 && t("variants", { count: variants.length }),
    second.title && t("orElse", { title: second.title }),
  ]
    .filter(Boolean)
    .join(" · ");
}

function WaitForWords({ wait, journey }: { wait: WaitFor; journey: Journey }) {
  const [t, v, words, names] = [useT(), useVocabulary(), useWords(), useStepNames(journey)];
  const { table, where, key, click } = wait;
  const span = words.span(wait.timeout);
  if (click) return t("summary.click", { number: names.number(click), span });
  if (!table) return t("notSet");
  return t.rich(key ? "summary.eventWithKey" : "summary.event", {
    rows: <GoalRows goal={{ table, where }} />,
    key: key && columnName(v, table, key),
    span,
  });
}

function WaitUntilWords({ wait, table = "" }: { wait: WaitUntil; table?: string }) {
  const { time, tag, event, before, after, yearly } = wait;
  const [t, v, words] = [useT(), useVocabulary(), useWords()];
  const date = event ? columnName(v, table, event) : tag && tagName(v, tag);
  if (!date)
    return (tag ?? event) === undefined && time ? t("summary.time", { time }) : t("notSet");
  const values = { tag: date, span: words.span(before ?? after ?? "") };
  const day = t(`summary.${before ? "before" : after ? "after" : "onDate"}`, values);
  return [day, time, yearly && t("summary.yearly")].filter(Boolean).join(" · ");
}

function SetTagWords({ change: { tag, value } }: { change: SetTag }) {
  const [t, v] = [useT(), useVocabulary()];
  if (!tag) return t("notSet");
  if (value === null || value === undefined) return t("summary.clear", { tag: tagName(v, tag) });
  return t("summary.set", {
    tag: tagName(v, tag),
    value: v.values.text(tag, String(value)) || "…",
  });
}

export function BranchWords({ branch, journey }: { branch: Branch; journey: Journey }) {
  const [t, table] = [useT(), journey.start.event?.table ?? ""];
  const person = branch.if && <ExpressionWords text={branch.if} />;
  const event = branch.event && <GoalRows goal={{ table, where: branch.event }} />;
  return person && event ? t.rich("both", { person, event }) : person || event || t("notSet");
}

export function StepSummary({ step, journey }: { step: Step; journey: Journey }): ReactNode {
  const [t, v, words] = [useT(), useVocabulary(), useWords()];
  const { task, branch, split, condition, wait } = step;
  const message = step.send ?? step.alert;
  if (message) return <MessageWords message={message} />;
  if (step.wait_for) return <WaitForWords wait={step.wait_for} journey={journey} />;
  if (step.wait_until)
    return <WaitUntilWords wait={step.wait_until} table={journey.start.event?.table} />;
  if (step.set_tag) return <SetTagWords change={step.set_tag} />;
  if (task?.assignee) {
    const assigned = t("assignedTo", { tag: tagName(v, task.assignee) });
    return task.due ? `${assigned} · ${t("due", { span: words.span(task.due) })}` : assigned;
  }
  if (branch?.[0] && branch.length === 1)
    return <BranchWords branch={branch[0]} journey={journey} />;
  if (branch) return t("summary.branch", { count: branch.length });
  if (split) return t("summary.split", { count: split.length });
  if (condition) return t.rich("continueIf", { condition: <ExpressionWords text={condition} /> });
  return wait ? words.span(wait) : t("notSet");
}
