// Which rows of the outcomes table tell what happened to the customer.
import type { TimelineEntry } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { valueIn } from "./rows";

export const OUTCOMES_TABLE = "delivery_outcomes";
/** Its rows are for audiences and SQL. The Consent tab shows them in words. */
export const CONSENT_TABLE = "consent_history";

const MESSAGE_STATES = [
  "accepted",
  "delivered",
  "awaiting_staff",
  "failed",
  "skipped",
  "held_out",
  "unknown",
] as const;
const SHOWN = [
  ...MESSAGE_STATES,
  "clicked",
  "entered",
  "exited",
  "converted",
  "conversion_revoked",
  "task_assigned",
  "task_completed",
] as const;

export const shownOutcome = (event: string | undefined) => SHOWN.find((one) => one === event);

/** Omits rows of consent, a journey's internal steps, and all but each message's newest state. */
export function withoutBookkeeping(newestFirst: TimelineEntry[]): TimelineEntry[] {
  const messages = new Set<string>();
  return newestFirst.filter(({ table, event, row }) => {
    if (table !== OUTCOMES_TABLE) return table !== CONSENT_TABLE;
    const delivery = valueIn(row?.values ?? [], "delivery");
    if (!delivery || !MESSAGE_STATES.some((state) => state === event))
      return Boolean(shownOutcome(event));
    const isSuperseded =
      messages.has(delivery) && ["accepted", "awaiting_staff", "unknown"].includes(event);
    // A person who enters a journey again gets another message of the same delivery.
    if (event === "accepted") messages.delete(delivery);
    else messages.add(delivery);
    return !isSuperseded;
  });
}
