// The demo's consent column, which most tests need out of the way.
import { ChannelService } from "../../src/api/gen/tagma/delivery/v1/channel_service_pb";
import { DeliveryPolicyService } from "../../src/api/gen/tagma/delivery/v1/delivery_policy_service_pb";
import { clientOf } from "./clients";
import type { Server } from "./server";

export const CONSENT_COLUMN = { table: "crm_members", column: "marketing_consent" };

/** Lets a send reach its whole audience. Refusals outlast their binding, so they are lifted too. */
export async function ignoreConsent(server: Server): Promise<void> {
  await clientOf(server, DeliveryPolicyService).setConsentColumn({
    column: { ...CONSENT_COLUMN, state: "ignored" },
  });
  await clientOf(server, ChannelService).setConsent({
    status: "lift_refusal",
    column: `${CONSENT_COLUMN.table}.${CONSENT_COLUMN.column}`,
    reason: "Tests send to whole audiences",
  });
}
