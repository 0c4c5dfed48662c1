// The steps of a campaign as a graph: its edges, its order, and the document's defaults.
import { type CampaignSpec, hasDate, type Step } from "./spec";

/** The target of an edge that leaves the campaign. */
export const END = "end";
/** The ID of the entry, which no step can have. */
export const ENTRY = "";

/** A step that names itself and all its targets, so that its position does not matter. */
export type LinkedStep = Step & { id: string };
export type Steps = readonly LinkedStep[];

export interface Journey extends CampaignSpec {
  steps: LinkedStep[];
}

export interface Edge {
  from: string;
  /** The position among the step's edges. Names need not be unique while they are typed. */
  index: number;
  name: string;
  to: string;
}

export const edgeKey = ({ from, index }: Edge) => `${index} ${from}`;

/** The edges that leave a step, from left to right. */
export function edgesOf({ id, next = END, ...step }: LinkedStep): Edge[] {
  const named = (step.branch ?? step.split ?? []).map(({ name, then }) => ({ name, to: then }));
  const edges = [
    ...named,
    step.wait_for && { name: "then", to: step.wait_for.then ?? END },
    !step.split && { name: "next", to: next },
    hasDate(step.wait_until) && { name: "missing", to: step.wait_until?.missing ?? END },
  ];
  return edges.flatMap((edge) => edge || []).map((edge, index) => ({ ...edge, from: id, index }));
}

export function entryEdge(steps: Steps): Edge {
  return { from: ENTRY, index: 0, name: "next", to: steps[0]?.id ?? END };
}

export const allEdges = (steps: Steps) => [entryEdge(steps), ...steps.flatMap(edgesOf)];

/** The step with the targets that `target` returns for its edges. */
export function withTargets(step: LinkedStep, target: (edge: Edge) => string): LinkedStep {
  const targets = edgesOf(step).map(target);
  const at = (index: number) => targets.at(index) ?? END;
  const { branch, split, wait_for, wait_until } = step;
  const aimed = <T>(all: T[]) => all.map((each, index) => ({ ...each, then: at(index) }));
  if (split) return { ...step, split: aimed(split) };
  if (branch) return { ...step, branch: aimed(branch), next: at(-1) };
  if (wait_for) return { ...step, wait_for: { ...wait_for, then: at(0) }, next: at(1) };
  if (!hasDate(wait_until)) return { ...step, next: at(0) };
  return { ...step, wait_until: { ...wait_until, missing: at(1) }, next: at(0) };
}

/** Fills in the IDs and targets that a document leaves to the steps' positions. */
export function linked(spec: CampaignSpec): Journey {
  const ids = spec.steps.map(({ id }, index) => id ?? String(index + 1));
  const steps = spec.steps.map((step, index) => ({
    ...step,
    id: ids[index] ?? END,
    next: step.split ? undefined : (step.next ?? ids[index + 1] ?? END),
  }));
  return { ...spec, steps };
}

/** The document to save, without the targets that follow from the order. */
export function documentOf(journey: Journey): CampaignSpec {
  const steps = journey.steps.map(({ id, next, ...step }, index, all) => ({
    id,
    ...step,
    next: next === (all[index + 1]?.id ?? END) ? undefined : next,
  }));
  return { ...journey, steps };
}

/** The steps that can be reached from `first`: each after its sources, and left paths first. */
export function reachable(steps: Steps, first: string): LinkedStep[] {
  const unseen = new Map(steps.map((step) => [step.id, step]));
  const order: LinkedStep[] = [];
  function visit(id: string) {
    const step = unseen.get(id);
    if (!step) return;
    unseen.delete(id);
    for (const { to } of edgesOf(step).reverse()) visit(to);
    order.unshift(step);
  }
  visit(first);
  return order;
}

/** Whether a path leads from one step to another. Every step leads to itself. */
export const leadsTo = (steps: Steps, from: string, to: string) =>
  reachable(steps, from).some(({ id }) => id === to);

/** Whether the IDs are unique, all steps are reached, all targets exist and there is no cycle. */
export function isGraph(steps: Steps): boolean {
  const order = reachable(steps, entryEdge(steps).to).map(({ id }) => id);
  return (
    order.length === steps.length &&
    !order.some((id) => id === END || id === ENTRY) &&
    allEdges(steps).every(({ from, to }) => to === END || order.indexOf(to) > order.indexOf(from))
  );
}
