// The URL of every screen.
import type { People } from "@/api/people";
import { peopleFragment, withFragment } from "./fragment";

export { withFragment };

const part = encodeURIComponent;

export const paths = {
  overview: () => "/",
  dashboards: () => "/dashboards",
  dashboard: (name: string) => `/dashboards/${part(name)}`,
  tags: () => "/tags",
  tag: (name: string) => `/tags/${part(name)}`,
  tagHealth: (tab?: string) => withFragment("/tag-health", { tab }),
  lineage: (node?: string) => withFragment("/lineage", { node }),
  tagBuilder: (start: { edit?: string; sql?: string } = {}) => withFragment("/tag-builder", start),
  policy: (tab?: string) => withFragment("/policy", { tab }),
  changes: () => "/changes",
  change: (id: bigint | string) => `/changes/${id}`,
  audiences: () => "/audiences",
  audienceBuilder: (people?: People) => withFragment("/audience-builder", peopleFragment(people)),
  editAudience: (edit: string) => withFragment("/audience-builder", { edit }),
  audience: (name: string) => `/audiences/${part(name)}`,
  list: (name: string) => `/lists/${part(name)}`,
  draftAudience: (people: People) => withFragment("/audience", peopleFragment(people)),
  events: () => "/events",
  businessEvents: () => "/business-events",
  businessEvent: (name: string) => `/business-events/${part(name)}`,
  funnel: () => "/funnel",
  retention: () => "/retention",
  affinity: () => "/affinity",
  partners: () => "/partners",
  partner: (name: string) => `/partners/${part(name)}`,
  templates: () => "/templates",
  paths: () => "/paths",
  lifecycle: (tag?: string) => withFragment("/lifecycle", { tag }),
  people: () => "/people",
  person: (oneid: bigint | string) => `/people/${part(String(oneid))}`,
  deliver: (people?: People, title?: string) =>
    withFragment("/deliver", { ...peopleFragment(people), title }),
  deliveries: () => "/deliveries",
  delivery: (id: string) => `/deliveries/${part(id)}`,
  campaigns: () => "/campaigns",
  campaign: (name: string) => `/campaigns/${part(name)}`,
  campaignEditor: (edit?: string) => withFragment("/campaign-editor", { edit }),
  slots: () => "/slots",
  slot: (name: string) => `/slots/${part(name)}`,
  newSlot: () => "/new-slot",
  channels: () => "/channels",
  messages: () => "/messages",
  coupons: () => "/coupons",
  couponPool: (name: string) => `/coupons/${part(name)}`,
  replies: () => "/replies",
  sendingRules: () => "/sending-rules",
  tasks: () => "/tasks",
  wecom: () => "/wecom",
  sources: () => "/sources",
  table: (table: string) => withFragment("/sources", { table }),
  upload: () => withFragment("/sources", { upload: "table" }),
  sql: (sql?: string) => withFragment("/sql", { sql }),
  exports: () => "/exports",
  privacy: (erasure?: string) => withFragment("/privacy", { erasure }),
  cluster: () => "/cluster",
  settings: () => "/settings",
};

/** The screen of a definition, by the API's name for its kind. */
export function definitionPath(document: string, name: string): string | undefined {
  if (document === "delivery" || document === "campaign") return paths[document](name);
  if (document === "business_event") return paths.businessEvent(name);
  if (document === "metric") return paths.businessEvents();
  if (document === "segment") return paths.audience(name);
  if (document === "slot") return paths.slot(name);
  return document === "tag" || document === "table" || document === "list"
    ? paths[document](name)
    : undefined;
}
