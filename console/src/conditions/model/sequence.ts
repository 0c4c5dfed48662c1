// Changes to a sequence card that keep its steps, options and progress consistent.
import { FunnelMode } from "@/api/gen/tagma/segment/v1/expression_pb";
import { emptyRows } from "./rows";
import type { RowSelection, SequenceCard, SequenceStep } from "./types";

export const STEPS_MAX = 32;

/** All steps read one table, so those of another table are cleared when the table changes. */
export function withStepRows(card: SequenceCard, id: string, rows: RowSelection): SequenceCard {
  const follow = (other: RowSelection) => (other.table === rows.table ? other : emptyRows());
  const steps = card.steps.map((step) => ({
    ...step,
    rows: step.id === id ? rows : follow(step.rows),
  }));
  return { ...card, steps, without: card.without && follow(card.without) };
}

export function withSteps(card: SequenceCard, steps: SequenceStep[]): SequenceCard {
  return {
    ...card,
    steps,
    reached: card.reached && card.reached.step < steps.length ? card.reached : undefined,
  };
}

/** Switches a mode on or off. Re-entry exists only together with strict order. */
export function toggleMode<C extends { modes: number[] }>(card: C, mode: FunnelMode): C {
  const modes = new Set(card.modes);
  if (!modes.delete(mode)) modes.add(mode);
  if (mode === FunnelMode.REENTRY && modes.has(mode)) modes.add(FunnelMode.STRICT_ORDER);
  if (!modes.has(FunnelMode.STRICT_ORDER)) modes.delete(FunnelMode.REENTRY);
  return { ...card, modes: [...modes].sort() };
}
