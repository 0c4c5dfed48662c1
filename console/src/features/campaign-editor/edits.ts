// Edits of a journey. Each keeps its graph valid, and drops the steps that it cuts off.
import {
  allEdges,
  type Edge,
  END,
  ENTRY,
  edgeKey,
  edgesOf,
  entryEdge,
  type Journey,
  type LinkedStep,
  leadsTo,
  reachable,
  type Steps,
  withTargets,
} from "@/features/campaigns/graph";
import type { Step, StepMessage } from "@/features/campaigns/spec";
import type { Look } from "@/features/campaigns/stepNames";
import { withoutLayers } from "@/features/delivery-form/edits";

export const STEPS_MAX = 50;

interface ChannelOption {
  value: string;
  mode: string;
  kind?: { addressType: string };
}

/** The channels for a message. An alert can go to a webhook, but never to a customer's address. */
export function channelsFor<C extends ChannelOption>(channels: C[], toStaff: boolean): C[] {
  return channels.filter(
    ({ mode, kind }) =>
      mode === "send" &&
      (toStaff
        ? ["staff", "any"].includes(kind?.addressType ?? "")
        : kind?.addressType !== "staff"),
  );
}

/**
 * `branchName` names the first branch in the user's language. A message starts with a channel if
 * only one suits it.
 */
export function newStep(look: Look, branchName: string, channels: ChannelOption[] = []): Step {
  const [first, second] = channelsFor(channels, look === "alert");
  const channel = first && !second ? first.value : "";
  const steps: Record<Look, Step> = {
    send: { send: { channel } },
    task: { task: { assignee: "", reason: "", due: "2d" } },
    alert: { alert: { channel } },
    set_tag: { set_tag: { tag: "", value: "" } },
    wait: { wait: "3d" },
    wait_for: { wait_for: { table: "", timeout: "1d" } },
    click: { wait_for: { click: "", timeout: "2d" } },
    wait_until: { wait_until: { time: "10:00" } },
    branch: { branch: [{ name: branchName, then: END }] },
    split: { split: ["A", "B"].map((name) => ({ name, weight: 50, then: END })) },
    condition: { condition: "" },
  };
  return steps[look];
}

/**
 * An ID for a new step. In a campaign that has started, it names the next version, because a step
 * with the ID of a removed one would take over that step's messages and counts.
 */
export function newId(look: Look, version: number, taken: readonly string[]): string {
  const stem = version > 0 ? `${look}_v${version + 1}` : look;
  let number = 1;
  while (taken.includes(`${stem}_${number}`)) number += 1;
  return `${stem}_${number}`;
}

function tidy(steps: Steps, first: string): LinkedStep[] {
  const kept = reachable(steps, first);
  return kept.map((step) => {
    const wait = step.wait_for;
    const isLost = wait?.click && !kept.some(({ id }) => id === wait.click);
    return isLost ? { ...step, wait_for: { ...wait, click: "" } } : step;
  });
}

/** Points the chosen edges at another step, which can be one of `added`. */
function aim(steps: Steps, isChosen: (edge: Edge) => boolean, to: string, ...added: LinkedStep[]) {
  const target = (edge: Edge) => (isChosen(edge) ? to : edge.to);
  const aimed = steps.map((step) => withTargets(step, target));
  return tidy([...aimed, ...added], target(entryEdge(steps)));
}

const among = (edges: readonly Edge[]) => (edge: Edge) =>
  edges.some((each) => edgeKey(each) === edgeKey(edge));

export const redirect = (steps: Steps, edge: Edge, to: string) => aim(steps, among([edge]), to);

/** The steps to which an edge can lead without making a cycle. */
export const targetsFor = (steps: Steps, { from }: Edge) =>
  from === ENTRY ? [] : steps.filter(({ id }) => !leadsTo(steps, id, from));

/** The messages that people can have got before they reach a step. */
export const messagesBefore = (steps: Steps, id: string) =>
  steps.filter((step) => step.send && step.id !== id && leadsTo(steps, step.id, id));

/**
 * Inserts a step into edges that have one target. All its paths continue there, except those for
 * an event that has happened and for a missing date, which end.
 */
export function insert(steps: Steps, edges: readonly Edge[], step: LinkedStep): LinkedStep[] {
  const continues = ({ name }: Edge) => step.branch || step.split || name === "next";
  const linked = withTargets(step, (edge) => (continues(edge) ? (edges[0]?.to ?? END) : END));
  return aim(steps, among(edges), step.id, linked);
}

export function replace(steps: Steps, step: LinkedStep): LinkedStep[] {
  const replaced = steps.map((each) => (each.id === step.id ? step : each));
  return tidy(replaced, entryEdge(steps).to);
}

/** Removes a step. Of several paths from it, the one with the most steps stays. */
export function remove(steps: Steps, id: string): LinkedStep[] {
  const targets = allEdges(steps).flatMap(({ from, to }) => (from === id ? [to] : []));
  const results = targets.map((to) => aim(steps, (edge) => edge.to === id, to));
  return results.toSorted((a, b) => b.length - a.length)[0] ?? [...steps];
}

/** The pairs of steps that can change places: the second follows the first, and only that. */
export function swappable(steps: Steps): [LinkedStep, LinkedStep][] {
  const edges = allEdges(steps);
  const plain = steps.filter((step) => edgesOf(step).length === 1);
  return plain.flatMap((first): [LinkedStep, LinkedStep][] => {
    const second = plain.find(({ id }) => id === first.next);
    return second && edges.filter(({ to }) => to === second.id).length === 1
      ? [[first, second]]
      : [];
  });
}

export function swap(steps: Steps, [first, second]: [LinkedStep, LinkedStep]): LinkedStep[] {
  const others = steps.filter(({ id }) => id !== first.id && id !== second.id);
  const target = ({ to }: Edge) => (to === first.id ? second.id : to);
  const swapped = [
    ...others.map((step) => withTargets(step, target)),
    { ...second, next: first.id },
    { ...first, next: second.next },
  ];
  return tidy(swapped, target(entryEdge(steps)));
}

export function withLayer(journey: Journey, layer: string | undefined): Journey {
  const reset = (message?: StepMessage) =>
    message && {
      ...withoutLayers(message),
      fallback: message.fallback && withoutLayers(message.fallback),
    };
  const steps = journey.steps.map((step) => ({
    ...step,
    send: reset(step.send),
    alert: reset(step.alert),
  }));
  return { ...journey, layer, steps };
}
