// The manual's page for each screen.

/**
 * By the first part of a path: the page, and the section of the Chinese console guide that Chinese
 * readers get instead, if any.
 */
export const GUIDES: Record<string, [page: string, chineseSection?: string]> = {
  "": ["reference/console", "页面"],
  dashboards: ["guides/dashboards"],
  tags: ["concepts/freshness"],
  "tag-builder": ["reference/tags", "新建标签"],
  "tag-health": ["guides/tag-health"],
  lineage: ["guides/lineage"],
  policy: ["reference/policy"],
  changes: ["reference/policy"],
  audiences: ["guides/insights"],
  audience: ["guides/insights"],
  lists: ["guides/insights"],
  "audience-builder": ["reference/console", "圈选人群"],
  events: ["reference/event-analysis", "查看经营状况"],
  "business-events": ["guides/purchases"],
  funnel: ["guides/insights"],
  retention: ["guides/insights"],
  affinity: ["reference/recommendations"],
  partners: ["guides/partners"],
  templates: ["start/project-templates"],
  paths: ["reference/history"],
  lifecycle: ["reference/history"],
  people: ["reference/profile"],
  deliver: ["reference/deliveries", "触达人群"],
  deliveries: ["reference/deliveries", "触达人群"],
  campaigns: ["guides/campaigns"],
  "campaign-editor": ["reference/journeys", "运行活动"],
  slots: ["guides/slots"],
  "new-slot": ["guides/slots"],
  channels: ["reference/channels"],
  messages: ["guides/saved-messages"],
  coupons: ["guides/coupons"],
  replies: ["guides/consent"],
  "sending-rules": ["guides/delivery-policy"],
  tasks: ["guides/staff-tasks"],
  sources: ["start/data-engineer"],
  sql: ["reference/sql"],
  privacy: ["operate/privacy"],
  cluster: ["concepts/cluster"],
  settings: ["reference/authentication"],
};

/** The pages of `GUIDES` that have a Chinese version. */
const TRANSLATED = new Set([
  "concepts/cluster",
  "concepts/freshness",
  "guides/campaigns",
  "guides/consent",
  "guides/coupons",
  "guides/dashboards",
  "guides/delivery-policy",
  "guides/insights",
  "guides/partners",
  "guides/purchases",
  "guides/saved-messages",
  "guides/slots",
  "guides/staff-tasks",
  "reference/console",
]);

/** The guide's address within the manual's site. */
export function guideOf(pathname: string, language: string): string {
  const [page, section] = GUIDES[pathname.split("/")[1] ?? ""] ?? ["index"];
  if (language !== "zh") return `${page}.html`;
  if (section) return `reference/console.zh-CN.html#${section}`;
  return TRANSLATED.has(page) ? `${page}.zh-CN.html` : `${page}.html`;
}
