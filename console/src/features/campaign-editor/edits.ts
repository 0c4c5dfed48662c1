// New steps, edits that affect several steps, and what a campaign still lacks.
import type { ChannelField } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import {
  type CampaignSpec,
  type Step,
  type StepKind,
  type StepMessage,
  startKind,
} from "@/features/campaigns/spec";
import { isSpan, type Message } from "@/features/deliveries/spec";
import {
  isMeasurementComplete,
  isMessageComplete,
  withoutLayers,
} from "@/features/delivery-form/edits";
import { isName } from "@/features/tag-builder/names";

export const NEW_STEPS: Record<StepKind, Step> = {
  send: { send: { channel: "" } },
  wait: { wait: "3d" },
  condition: { condition: "" },
  task: { task: { assignee: "", reason: "", due: "2d" } },
  alert: { alert: { channel: "" } },
};

export function withLayer(spec: CampaignSpec, layer: string | undefined): CampaignSpec {
  const reset = (message?: StepMessage) =>
    message && {
      ...withoutLayers(message),
      fallback: message.fallback && withoutLayers(message.fallback),
    };
  const steps = spec.steps.map((step) => ({
    ...step,
    send: reset(step.send),
    alert: reset(step.alert),
  }));
  return { ...spec, layer, steps };
}

/** The content fields of a channel, or undefined if there is no such channel. */
type FieldsOf = (channel: string) => readonly ChannelField[] | undefined;

function isStepComplete({ send, alert, wait, condition, task }: Step, fieldsOf: FieldsOf): boolean {
  function complete(message: Message): boolean {
    const fields = fieldsOf(message.channel);
    return fields !== undefined && isMessageComplete(message, fields);
  }
  const message = send ?? alert;
  if (message) return complete(message) && (!message.fallback || complete(message.fallback));
  if (task) return Boolean(task.assignee && task.reason.trim()) && isSpan(task.due ?? "1d");
  return wait === undefined ? Boolean(condition) : isSpan(wait);
}

export type Gap = "name" | "start" | "audience" | "steps" | "goal" | "reentry";

/** The incomplete parts, and the numbers of the incomplete steps. */
export function gapsOf(spec: CampaignSpec, fieldsOf: FieldsOf): (Gap | number)[] {
  const { start, steps, reentry = "never" } = spec;
  const checks: [Gap | number, boolean][] = [
    ["name", isName(spec.campaign)],
    ["start", Boolean(start[startKind(start)])],
    ["audience", Boolean(spec.audience) || startKind(start) === "enters"],
    ["steps", steps.length > 0],
    ...steps.map((step, index): [number, boolean] => [index + 1, isStepComplete(step, fieldsOf)]),
    ["goal", isMeasurementComplete(spec)],
    ["reentry", reentry === "never" || isSpan(reentry)],
  ];
  return checks.flatMap(([gap, complete]) => (complete ? [] : [gap]));
}
