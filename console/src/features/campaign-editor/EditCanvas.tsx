// The canvas with the controls that change a journey's structure.
import type { ComponentProps } from "react";
import { Canvas } from "@/features/campaigns/canvas/Canvas";
import { allEdges, type Edge, END, ENTRY, type LinkedStep } from "@/features/campaigns/graph";
import { type Look, useStepNames } from "@/features/campaigns/stepNames";
import { useChannelOptions } from "@/features/deliveries/queries";
import { AddMenu } from "./AddMenu";
import {
  insert,
  messagesBefore,
  newId,
  newStep,
  redirect,
  replace,
  STEPS_MAX,
  targetsFor,
} from "./edits";
import { hasLink } from "./gaps";
import { useT } from "./texts";

interface Props extends ComponentProps<typeof Canvas> {
  /** The campaign's current version, or 0 if it has not started. */
  version: number;
  onSteps(steps: LinkedStep[]): void;
}

export function EditCanvas({ version, onSteps, ...canvas }: Props) {
  const { journey, onSelect } = canvas;
  const [t, names, { steps }] = [useT(), useStepNames(journey), journey];
  const channels = useChannelOptions();
  function add(look: Look, edges: Edge[]) {
    const id = newId(
      look,
      version,
      steps.map((step) => step.id),
    );
    const blank = newStep(look, t("branch.name", { number: 1 }), channels);
    const added = insert(steps, edges, { id, ...blank });
    const step = added.find((each) => each.id === id);
    const messages = messagesBefore(added, id);
    const click = (messages.findLast(hasLink) ?? messages.at(-1))?.id;
    onSteps(
      look === "click" && step?.wait_for && click
        ? replace(added, { ...step, wait_for: { ...step.wait_for, click } })
        : added,
    );
    onSelect(id, true);
  }
  function targets(edge: Edge) {
    const ids = [...targetsFor(steps, edge).map(({ id }) => id), END];
    return (edge.from === ENTRY ? [] : ids.filter((id) => id !== edge.to)).map((id) => ({
      title: names.full(id),
      onChoose: () => onSteps(redirect(steps, edge, id)),
    }));
  }
  const full = steps.length >= STEPS_MAX;
  return (
    <Canvas
      {...canvas}
      onEdge={(edge) => (
        <AddMenu
          label={t("step.addAfter", { place: names.fullEdge(edge) })}
          prominent={steps.length === 0}
          full={full}
          onAdd={(look) => add(look, [edge])}
          targets={() => targets(edge)}
        />
      )}
      onTrunk={(id) => (
        <AddMenu
          label={t("step.addBefore", { place: names.full(id) })}
          full={full}
          onAdd={(look) =>
            add(
              look,
              allEdges(steps).filter(({ to }) => to === id),
            )
          }
        />
      )}
    />
  );
}
