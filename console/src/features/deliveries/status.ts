// What the outcomes of a delivery add up to: its progress, its status and the actions it allows.
import type { Delivery, OutcomeCount } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";

/** The outcomes in display order, with their colours. */
export const OUTCOME_COLORS: Record<string, string> = {
  delivered: "var(--series-1)",
  accepted: "var(--series-5)",
  awaiting_staff: "var(--series-7)",
  failed: "var(--danger-fill)",
  unknown: "var(--warning)",
  held_out: "var(--series-2)",
  skipped: "var(--muted)",
  pending: "var(--border)",
};

export function peopleWith(outcomes: readonly OutcomeCount[], ...names: string[]): bigint {
  return outcomes.reduce(
    (sum, each) => (names.includes(each.outcome) ? sum + each.people : sum),
    0n,
  );
}

/** The expression for the people with these outcomes (default: any), if all have one. */
export function peopleOf(
  outcomes: readonly OutcomeCount[],
  ...names: string[]
): string | undefined {
  const chosen = outcomes.filter(
    ({ outcome, people }) => people > 0n && (names.length === 0 || names.includes(outcome)),
  );
  return chosen.every(({ expr }) => expr)
    ? chosen.map(({ expr }) => `(${expr})`).join(" OR ")
    : undefined;
}

export function inDisplayOrder(outcomes: readonly OutcomeCount[]): OutcomeCount[] {
  const order = Object.keys(OUTCOME_COLORS);
  return outcomes
    .filter(({ people }) => people > 0n)
    .toSorted((a, b) => order.indexOf(a.outcome) - order.indexOf(b.outcome));
}

/** A maximum that leaves room for an audience to grow a little before it is frozen. */
export const withHeadroom = (people: bigint) => people + people / 10n + 10n;

/** Whether it waits for its time or for an approval. */
export const isWaiting = ({ state }: Delivery) =>
  state === "scheduled" || state === "awaiting_approval";

export const isActive = ({ state }: Delivery) => state === "preparing" || state === "running";

/** Green means that messages were sent, and that none failed or has an unknown outcome. */
export function statusOf({ state, outcomes, problem, mode }: Delivery): {
  name: string;
  color: string;
} {
  if (state === "paused" || state === "held")
    return { name: state, color: problem ? "red" : "yellow" };
  if (state === "cancelled") return { name: state, color: "gray" };
  if (state !== "completed") return { name: state, color: problem ? "yellow" : "indigo" };
  const sent = peopleWith(outcomes, "accepted", "delivered");
  const [unknown, waiting] = [
    peopleWith(outcomes, "unknown"),
    peopleWith(outcomes, "awaiting_staff"),
  ];
  if (peopleWith(outcomes, "failed") > 0n) {
    return sent + unknown + waiting > 0n
      ? { name: "partly_failed", color: "yellow" }
      : { name: "failed", color: "red" };
  }
  if (unknown > 0n) return { name: "partly_unknown", color: "yellow" };
  if (problem) return { name: "partly_failed", color: "yellow" };
  if (waiting > 0n) return { name: "awaiting_staff", color: "indigo" };
  if (mode === "send" && sent === 0n) return { name: "nothing_sent", color: "gray" };
  return { name: state, color: "green" };
}

export type Action =
  "pause" | "resume" | "cancel" | "retry_failed" | "run_sync" | "confirm_removals";

export function actionsOf(delivery: Delivery): Action[] {
  const { state, mode, outcomes, campaign } = delivery;
  if (state === "cancelled") return [];
  const awaitsStaff = state === "completed" && peopleWith(outcomes, "awaiting_staff") > 0n;
  const offered: [Action, boolean][] = [
    // A campaign's step ends with the campaign, and has its fallback in place of a retry.
    // Once it is complete, cancelling withdraws the messages that await staff.
    ["cancel", state === "completed" ? awaitsStaff : !campaign],
    ["pause", isActive(delivery) || state === "scheduled" || awaitsStaff],
    ["retry_failed", !campaign && peopleWith(outcomes, "failed") > 0n],
    ["run_sync", mode === "sync" && (state === "running" || state === "completed")],
    ["resume", state === "paused"],
    ["confirm_removals", state === "held"],
  ];
  return offered.flatMap(([action, allowed]) => (allowed ? [action] : []));
}

/** An effect is claimed only if its whole interval is on one side of zero. */
export function verdictOf({
  low,
  high,
}: {
  low: number;
  high: number;
}): "higher" | "lower" | "inconclusive" {
  if (low > 0) return "higher";
  return high < 0 ? "lower" : "inconclusive";
}
