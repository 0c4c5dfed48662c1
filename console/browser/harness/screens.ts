// Every screen of the console, with the demo's data on it.
import { paths, withFragment } from "../../src/app/paths";

export const AUDIENCE = "lifecycle = '沉睡' AND city IN ('上海', '杭州') AND recency > 90";

const DELIVERY = JSON.stringify({
  audience: AUDIENCE,
  channel: "sandbox",
  content: { text: "Hi" },
});

/** `oneid` is a person whom the user may see. */
export function screens(oneid: string): Record<string, string> {
  return {
    overview: paths.overview(),
    "people-panel": withFragment(paths.overview(), { "panel.expr": "TRUE", "panel.title": "TRUE" }),
    dashboards: paths.dashboards(),
    dashboard: paths.dashboard("clinic_dashboard"),
    audiences: paths.audiences(),
    "audience-builder": paths.audienceBuilder({ expr: AUDIENCE }),
    "audience-detail": paths.audience("reachable"),
    "audience-members": withFragment(paths.audience("reachable"), { tab: "members" }),
    tags: paths.tags(),
    "tag-detail": paths.tag("lifecycle"),
    "tag-builder": paths.tagBuilder(),
    "tag-health": paths.tagHealth("all"),
    lineage: paths.lineage("tag:lifecycle"),
    policy: paths.policy(),
    changes: paths.changes(),
    events: paths.events(),
    funnel: paths.funnel(),
    retention: paths.retention(),
    affinity: paths.affinity(),
    lookalike: withFragment(paths.audience("reachable"), { tab: "lookalike" }),
    partners: paths.partners(),
    templates: paths.templates(),
    paths: paths.paths(),
    lifecycle: paths.lifecycle(),
    "audience-trend": withFragment(paths.audience("reachable"), { tab: "trend" }),
    people: paths.people(),
    person: paths.person(oneid),
    "person-consent": withFragment(paths.person(oneid), { tab: "consent" }),
    "person-manual-tags": withFragment(paths.person(oneid), { tab: "manual" }),
    deliveries: paths.deliveries(),
    "delivery-wizard": paths.deliver({ expr: AUDIENCE }),
    "delivery-dry-run": withFragment(paths.deliver(), { draft: DELIVERY, step: "review" }),
    campaigns: paths.campaigns(),
    campaign: paths.campaign("wake_up"),
    "campaign-editor": paths.campaignEditor(),
    tasks: paths.tasks(),
    channels: paths.channels(),
    inbox: withFragment(paths.channels(), { inbox: "sandbox" }),
    sources: paths.sources(),
    table: paths.table("visits"),
    upload: paths.upload(),
    loads: withFragment(paths.sources(), { tab: "loads" }),
    connectors: withFragment(paths.sources(), { tab: "connectors" }),
    "rejected-rows": withFragment(paths.sources(), { tab: "rejected" }),
    sql: paths.sql("SELECT city, count(*) FROM people GROUP BY city"),
    privacy: paths.privacy(),
    "privacy-purposes": withFragment(paths.privacy(), { tab: "purposes" }),
    "privacy-retention": withFragment(paths.privacy(), { tab: "retention" }),
    cluster: paths.cluster(),
    settings: paths.settings(),
    users: withFragment(paths.settings(), { tab: "users" }),
    audit: withFragment(paths.settings(), { tab: "audit" }),
    "not-found": "/no/such/page",
  };
}
