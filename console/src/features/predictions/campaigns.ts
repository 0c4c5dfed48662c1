// The campaigns that an uplift can be learned from.

import { useRpc } from "@/api";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { useSession } from "@/api/session";
import { inOneLanguage } from "@/i18n/title";
import type { CampaignSpec } from "../campaigns/spec";

/** `offered` has the started campaigns with a hold-out. Unless `wanted`, nothing is read. */
export function useExperiments(wanted = true) {
  const mayRead = useSession().can("deliver");
  const query = useRpc(CampaignService.method.listCampaigns, wanted && mayRead ? {} : undefined);
  const campaigns = query.data?.campaigns ?? [];
  const offered = campaigns
    .filter(({ state, json }) => state !== "draft" && (JSON.parse(json) as CampaignSpec).holdout)
    .map(({ name }) => name);
  return {
    offered,
    isEmpty: offered.length === 0 && !query.isFetching,
    titleOf: (name: string) =>
      inOneLanguage(campaigns.find((each) => each.name === name)?.title) || name,
  };
}
