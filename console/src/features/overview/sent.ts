// The campaigns that have started and the messages that were sent, newest first.
import { useRpc } from "@/api";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { useSession } from "@/api/session";
import { paths, withFragment } from "@/app/paths";
import { useDeliveryTitle } from "@/features/deliveries/queries";
import { inOneLanguage } from "@/i18n/title";

const DELIVERIES_READ = 50;

export interface Sent {
  of: { campaign: string } | { delivery: string };
  title: string;
  to: string;
  simulated: boolean;
  startedUnixUs: bigint;
}

/** `sent` is undefined until `query` has loaded, and empty without the permission to deliver. */
export function useSent() {
  const mayDeliver = useSession().can("deliver");
  const campaigns = useRpc(CampaignService.method.listCampaigns, mayDeliver ? {} : undefined);
  const deliveries = useRpc(
    DeliveryService.method.listDeliveries,
    mayDeliver ? { limit: DELIVERIES_READ } : undefined,
  );
  const titleOf = useDeliveryTitle();
  const sent: Sent[] = [];
  for (const { name, title, simulated, startedUnixUs } of campaigns.data?.campaigns ?? []) {
    if (startedUnixUs === undefined) continue;
    const to = withFragment(paths.campaign(name), { tab: "report" });
    sent.push({
      of: { campaign: name },
      title: inOneLanguage(title) || name,
      to,
      simulated,
      startedUnixUs,
    });
  }
  for (const delivery of deliveries.data?.deliveries ?? []) {
    const { id, simulated, mode, createdUnixUs } = delivery;
    if (mode === "sync") continue;
    const [to, startedUnixUs] = [paths.delivery(id), createdUnixUs];
    sent.push({
      of: { delivery: id },
      title: titleOf(delivery),
      to,
      simulated,
      startedUnixUs,
    });
  }
  sent.sort((a, b) => Number(b.startedUnixUs - a.startedUnixUs));
  const isLoaded = !mayDeliver || (campaigns.data && deliveries.data);
  return {
    sent: isLoaded ? sent : undefined,
    hasDrafts: campaigns.data?.campaigns.some(({ state }) => state === "draft"),
    query: campaigns.data ? deliveries : campaigns,
  };
}
