// What a campaign still lacks before it can be saved.
import type { ChannelField } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { ENTRY, type Journey, type LinkedStep } from "@/features/campaigns/graph";
import {
  DEFAULT_MAX_AGE,
  isTriggered,
  type Step,
  startKind,
  type WaitFor,
} from "@/features/campaigns/spec";
import { isSpan, type Message } from "@/features/deliveries/spec";
import { isMeasurementComplete, isMessageComplete } from "@/features/delivery-form/edits";
import { isName } from "@/features/tag-builder/names";
import { messagesBefore } from "./edits";

/** The content fields of a channel, or undefined if there is no such channel. */
type FieldsOf = (channel: string) => readonly ChannelField[] | undefined;

export type Gap =
  | "name"
  | "start"
  | "audience"
  | "span"
  | "channel"
  | "message"
  | "task"
  | "tag"
  | "event"
  | "click"
  | "link"
  | "key"
  | "time"
  | "names"
  | "branch"
  | "startEvent"
  | "weight"
  | "condition";

/** The first check that fails. */
const firstOf = (...checks: [Gap, unknown][]) => checks.find(([, passes]) => !passes)?.[0];

export const hasLink = ({ send }: Step) =>
  /\{[{%][^}]*\blink\s*\(/.test(JSON.stringify(send ?? ""));

/** `next` is the name of the edge for everyone else. */
export const isPathName = (name: string, all: readonly { name: string }[]) =>
  name.trim() !== "" && name !== "next" && all.filter((each) => each.name === name).length === 1;

function messageGap(message: Message | undefined, fieldsOf: FieldsOf): Gap | undefined {
  if (!message) return undefined;
  const fields = fieldsOf(message.channel);
  if (!fields) return "channel";
  return firstOf(["message", isMessageComplete(message, fields)]);
}

function waitGap(wait: WaitFor, id: string, { steps, start }: Journey): Gap | undefined {
  const span: [Gap, boolean] = ["span", isSpan(wait.timeout)];
  if (wait.click === undefined)
    return firstOf(["event", wait.table], ["key", !wait.key || start.event?.key], span);
  const message = messagesBefore(steps, id).find((each) => each.id === wait.click);
  return firstOf(["click", message], ["link", message && hasLink(message)], span);
}

function stepGap(step: LinkedStep, journey: Journey, fieldsOf: FieldsOf): Gap | undefined {
  const { task, set_tag, wait, wait_for, wait_until, branch = [], split = [] } = step;
  const message = step.send ?? step.alert;
  if (message) return messageGap(message, fieldsOf) ?? messageGap(message.fallback, fieldsOf);
  if (task)
    return firstOf(
      ["task", task.assignee && task.reason.trim()],
      ["span", isSpan(task.due ?? "1d")],
    );
  if (set_tag) return firstOf(["tag", set_tag.tag && String(set_tag.value) !== ""]);
  if (wait !== undefined) return firstOf(["span", isSpan(wait)]);
  if (wait_for) return waitGap(wait_for, step.id, journey);
  if (wait_until) {
    const { tag, event, time, before, after } = wait_until;
    return firstOf(
      ["time", tag ?? event ?? time],
      ["startEvent", !event || journey.start.event],
      ["span", isSpan(before ?? after ?? "1d")],
    );
  }
  const paths = [...branch, ...split];
  if (paths.length === 0) return firstOf(["condition", step.condition]);
  return firstOf(
    ["names", paths.every(({ name }) => isPathName(name, paths))],
    ["branch", branch.every((each) => each.if || each.event)],
    ["startEvent", journey.start.event || branch.every(({ event }) => !event)],
    ["weight", split.every(({ weight }) => weight !== 0)],
  );
}

function entryGap({ campaign, start, audience }: Journey): Gap | undefined {
  return firstOf(
    ["name", isName(campaign)],
    ["start", start.event ? start.event.table : start[startKind(start)]],
    ["audience", audience || isTriggered(start)],
    ["span", isSpan(start.event?.max_age ?? DEFAULT_MAX_AGE)],
  );
}

export interface Gaps {
  /** By the ID of the step or `ENTRY`, from top to bottom. */
  cards: Map<string, Gap>;
  others: ("steps" | "rules")[];
}

export function gapsOf(journey: Journey, fieldsOf: FieldsOf): Gaps {
  const cards = new Map<string, Gap>();
  for (const step of [undefined, ...journey.steps]) {
    const gap = step ? stepGap(step, journey, fieldsOf) : entryGap(journey);
    if (gap) cards.set(step?.id ?? ENTRY, gap);
  }
  const { reentry = "never" } = journey;
  const hasRules = isMeasurementComplete(journey) && (reentry === "never" || isSpan(reentry));
  const others = [
    journey.steps.length === 0 && ("steps" as const),
    !hasRules && ("rules" as const),
  ];
  return { cards, others: others.filter((each) => each !== false) };
}
