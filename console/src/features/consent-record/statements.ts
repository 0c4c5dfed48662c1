// How the statements of the record of consent are named, and which of them one lift covers.
import type {
  ConsentStatement,
  MarketingConsent,
} from "@/api/gen/tagma/delivery/v1/channel_service_pb";

const CHOICES = ["refused", "agreed", "lifted"] as const;
const SOURCES = ["column", "link", "reply", "complaint", "staff", "api", "import"] as const;
/** The server lifts no refusal that came directly from the customer. */
const FIRST_HAND = ["link", "reply", "complaint"];

export const choiceKey = ({ choice }: ConsentStatement) =>
  `choice.${CHOICES.find((known) => known === choice) ?? "refused"}` as const;

export const sourceKey = ({ source }: ConsentStatement) =>
  `source.${SOURCES.find((known) => known === source) ?? "unknown"}` as const;

export const isLiftable = ({ refuses, source }: ConsentStatement) =>
  refuses && !FIRST_HAND.includes(source);

/** The refusals of a topic or of one channel, where the rest of the medium is open. */
export function narrowerRefusals(
  marketing: readonly MarketingConsent[],
  history: readonly ConsentStatement[],
) {
  const closed = marketing.filter(({ status }) => status === "opted_out");
  return history.filter(
    (one) =>
      one.refuses &&
      (one.topic || one.channel) &&
      !closed.some(({ medium }) => medium === "all" || medium === one.medium),
  );
}

/** The refusals that a lift on a channel ends. Without a channel: those of all bound columns. */
export const liftedOn = (history: readonly ConsentStatement[], channel: string) =>
  history.filter((one) => isLiftable(one) && one.channel === channel);

/** Account IDs are opaque and differ between columns, so each column or channel numbers its own. */
export function accountNumber(history: readonly ConsentStatement[], statement: ConsentStatement) {
  const alike = history.filter(
    ({ channel, column }) => channel === statement.channel && column === statement.column,
  );
  return [...new Set(alike.map(({ account }) => account))].indexOf(statement.account) + 1;
}
