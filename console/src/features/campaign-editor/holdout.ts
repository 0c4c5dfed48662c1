// The hold-out group that a new campaign has by default, as long as it is only marketing.
import type { CampaignSpec } from "@/features/campaigns/spec";
import { DEFAULT_HOLDOUT, purposeOf } from "@/features/deliveries/spec";

type Draft = Pick<CampaignSpec, "holdout" | "steps">;

/** Whether a held-out person would miss a service message, or the follow-up of an alert. */
function looksAfterPeople({ steps }: Draft): boolean {
  const purposes = steps.flatMap(({ send, task }) =>
    send ? purposeOf(send) : (task?.purpose ?? []),
  );
  const hasAlert = steps.some(({ alert }) => alert);
  return purposes.some((one) => one !== "marketing") || (hasAlert && purposes.length === 0);
}

/** Drops the default with the edit that ends the marketing. A user can then set any hold-out. */
export function withDefaultHoldout<T extends Draft>(before: Draft, after: T): T {
  const ends = after.holdout === DEFAULT_HOLDOUT && !looksAfterPeople(before);
  return ends && looksAfterPeople(after) ? { ...after, holdout: undefined } : after;
}
