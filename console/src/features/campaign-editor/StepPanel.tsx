// The panel that edits one step, and where its paths lead.
import { ActionIcon, Divider, Select, TextInput } from "@mantine/core";
import { ArrowDown, ArrowUp, Trash2 } from "lucide-react";
import { StepIcon } from "@/features/campaigns/canvas/Faces";
import { Panel } from "@/features/campaigns/canvas/Workspace";
import { END, edgesOf, type Journey, type LinkedStep } from "@/features/campaigns/graph";
import type { Step } from "@/features/campaigns/spec";
import { lookOf, useStepNames } from "@/features/campaigns/stepNames";
import { useT as useCampaignT } from "@/features/campaigns/texts";
import { ExpressionInput } from "@/features/delivery-form/ExpressionInput";
import { SpanInput } from "@/features/delivery-form/SpanInput";
import { redirect, replace, swap, swappable, targetsFor } from "./edits";
import { SendForm, TaskForm } from "./forms/MessageForms";
import { BranchForm, SplitForm } from "./forms/PathForms";
import { SetTagForm } from "./forms/SetTagForm";
import { WaitForForm, WaitUntilForm } from "./forms/WaitForms";
import { useT } from "./texts";

interface Props {
  step: LinkedStep;
  journey: Journey;
  checked: boolean;
  onSteps(steps: LinkedStep[]): void;
  onRemove(): void;
  onClose(): void;
}

function Form({ step, journey, checked, set }: Props & { set(part: Step): void }) {
  const t = useT();
  const { id, send, alert, task, set_tag, wait, wait_for, wait_until, branch, split } = step;
  const field = <K extends keyof Step, V extends Step[K]>(key: K, value: V) => ({
    journey,
    checked,
    value,
    onChange: (changed: V) => set({ [key]: changed }),
  });
  if (send) return <SendForm {...field("send", send)} toStaff={false} />;
  if (alert) return <SendForm {...field("alert", alert)} toStaff />;
  if (task) return <TaskForm {...field("task", task)} />;
  if (set_tag) return <SetTagForm {...field("set_tag", set_tag)} />;
  if (wait_for) return <WaitForForm {...field("wait_for", wait_for)} id={id} />;
  if (wait_until) return <WaitUntilForm {...field("wait_until", wait_until)} />;
  if (branch) return <BranchForm {...field("branch", branch)} next={step.next ?? END} />;
  if (split) return <SplitForm {...field("split", split)} />;
  if (wait !== undefined) return <SpanInput label={t("wait")} {...field("wait", wait)} />;
  return (
    <ExpressionInput
      label={t("condition")}
      description={t("condition.note")}
      placeholder={t("notSet")}
      error={checked && !step.condition && t("required")}
      value={step.condition}
      onChange={(condition = "") => set({ condition })}
    />
  );
}

function Targets({ step, journey, onSteps }: Props) {
  const [t, names, { steps }] = [useT(), useStepNames(journey), journey];
  return edgesOf(step).map((edge) => (
    <Select
      key={edge.index}
      label={names.edge(edge) ? t("target", { path: names.edge(edge) }) : t("target.next")}
      allowDeselect={false}
      data={[...targetsFor(steps, edge).map(({ id }) => id), END].map((id) => ({
        value: id,
        label: names.full(id),
      }))}
      value={edge.to}
      onChange={(to) => onSteps(redirect(steps, edge, to ?? END))}
    />
  ));
}

function Actions({ step, journey: { steps }, onSteps, onRemove }: Props) {
  const [t, pairs] = [useT(), swappable(steps)];
  const swapAt = (side: 0 | 1) => {
    const pair = pairs.find((each) => each[side].id === step.id);
    return pair && (() => onSteps(swap(steps, pair)));
  };
  const actions = [
    [t("step.up"), ArrowUp, swapAt(1)],
    [t("step.down"), ArrowDown, swapAt(0)],
    [t("step.remove"), Trash2, onRemove],
  ] as const;
  return actions.map(
    ([label, Icon, act]) =>
      act && (
        <ActionIcon key={label} aria-label={label} title={label} onClick={act}>
          <Icon size={16} />
        </ActionIcon>
      ),
  );
}

export function StepPanel(props: Props) {
  const { step, journey, onSteps, onClose } = props;
  const [t, kinds, names] = [useT(), useCampaignT(), useStepNames(journey)];
  const set = (part: Step) => onSteps(replace(journey.steps, { ...step, ...part }));
  // A condition of its own says who continues, and a split has no path for those who skip it.
  const canSkip = step.if !== undefined || !(step.split || step.branch || "condition" in step);
  return (
    <Panel
      icon={<StepIcon look={lookOf(step)} />}
      title={names.full(step.id)}
      actions={<Actions {...props} />}
      onClose={onClose}
    >
      <Form {...props} set={set} />
      <Divider />
      <TextInput
        label={t("step.title")}
        placeholder={kinds(`step.${lookOf(step)}`)}
        value={step.title ?? ""}
        onChange={({ target }) => set({ title: target.value || undefined })}
      />
      {canSkip && (
        <ExpressionInput
          label={t("if")}
          description={step.if && t("if.note")}
          placeholder={t("if.none")}
          value={step.if}
          onChange={(expression) => set({ if: expression })}
        />
      )}
      <Targets {...props} />
    </Panel>
  );
}
