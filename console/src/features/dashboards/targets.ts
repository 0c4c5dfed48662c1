// Everything that the user can pin. A tile takes its title from here, so it follows a renaming.
import { useRpc } from "@/api";
import { useSegments, useTags } from "@/api/catalog";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useSession } from "@/api/session";
import { paths, withFragment } from "@/app/paths";
import type { ViewKeys } from "@/features/analysis/analysis";
import { useDeliveryTitle } from "@/features/deliveries/queries";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { type ANALYSES, analysisOf, useViews } from "./store";
import type { Kind, Subject } from "./tiles";

export interface Target {
  subject: Subject;
  type: (typeof ANALYSES)[number] | Exclude<Kind, "view">;
  title: string;
  /** Its own screen. */
  to: string;
  keys?: ViewKeys;
  tag?: Tag;
  /** True for a campaign that has not started. */
  isDraft?: boolean;
}

/** The list of deliveries is long, so it is loaded only `withDeliveries`. */
export function useTargets(withDeliveries: boolean) {
  const [f, mayDeliver] = [useFormat(), useSession().can("deliver")];
  const [{ query, views }, segments, tags] = [useViews(), useSegments(), useTags()];
  const campaigns = useRpc(CampaignService.method.listCampaigns, mayDeliver ? {} : undefined);
  const deliveries = useRpc(
    DeliveryService.method.listDeliveries,
    mayDeliver && withDeliveries ? {} : undefined,
  );
  const titleOf = useDeliveryTitle();
  const targets: Target[] = [];
  for (const { name, title, keys } of views) {
    const type = analysisOf(keys);
    if (!type) continue;
    const to = withFragment(paths[type](), { view: name });
    targets.push({ subject: { view: name }, type, title, to, keys });
  }
  for (const type of ["segment", "segment_trend"] as const) {
    for (const segment of segments.data?.segments ?? []) {
      const tab = type === "segment" ? undefined : "trend";
      const to = withFragment(paths.audience(segment.name), { tab });
      targets.push({ subject: { [type]: segment.name }, type, title: f.name(segment), to });
    }
  }
  for (const tag of tags.data?.tags.filter(({ kind }) => kind !== "text") ?? []) {
    const [subject, to] = [{ tag_trend: tag.name }, paths.tag(tag.name)];
    targets.push({ subject, type: "tag_trend", title: f.name(tag), to, tag });
  }
  for (const { name, title, state } of campaigns.data?.campaigns ?? []) {
    const [subject, isDraft] = [{ campaign: name }, state === "draft"];
    const to = withFragment(paths.campaign(name), { tab: "report" });
    targets.push({ subject, type: "campaign", title: inOneLanguage(title) || name, to, isDraft });
  }
  for (const delivery of deliveries.data?.deliveries ?? []) {
    const { id, mode } = delivery;
    if (mode === "sync") continue;
    const [subject, to] = [{ delivery: id }, paths.delivery(id)];
    targets.push({ subject, type: "delivery", title: titleOf(delivery), to });
  }
  const queries = {
    view: query,
    segment: segments,
    segment_trend: segments,
    tag_trend: tags,
    campaign: campaigns,
    delivery: deliveries,
  };
  const all = Object.values(queries);
  return {
    targets,
    /** The query that lists the targets of each kind. */
    queries,
    isPending: all.some(({ isLoading }) => isLoading),
    error: all.find(({ error }) => error)?.error,
  };
}
