// Which screen a path shows, and the permission that it needs. Screens load on demand.
import { createRootRoute, createRoute, createRouter } from "@tanstack/react-router";
import { type ComponentType, lazy, Suspense } from "react";
import { type Permission, useSession } from "@/api/session";
import { Crashed, Denied, NotFound } from "./Fallbacks";
import { Frame } from "./Frame";
import { history } from "./navigation";

type Load = () => Promise<{ default: ComponentType }>;

const screens: [paths: string[], permission: Permission | undefined, load: Load][] = [
  [["/"], undefined, () => import("@/features/overview/Screen")],
  [["/dashboards", "/dashboards/$name"], "count", () => import("@/features/dashboards/Screen")],
  [["/tags"], "browse", () => import("@/features/tags/Screen")],
  [["/tags/$name"], "browse", () => import("@/features/tag-detail/Screen")],
  [["/tag-builder"], "count", () => import("@/features/tag-builder/Screen")],
  [["/tag-health"], "count", () => import("@/features/tag-health/Screen")],
  [["/lineage"], "browse", () => import("@/features/lineage/Screen")],
  [["/policy"], "browse", () => import("@/features/policy/Screen")],
  [["/changes", "/changes/$id"], "browse", () => import("@/features/changes/Screen")],
  [["/audiences"], "count", () => import("@/features/audiences/Screen")],
  [["/audience-builder"], "count", () => import("@/features/audience-builder/Screen")],
  [
    ["/audiences/$name", "/lists/$list", "/audience"],
    "count",
    () => import("@/features/audience-detail/Screen"),
  ],
  [["/events"], "count", () => import("@/features/event-chart/Screen")],
  [
    ["/business-events", "/business-events/$name"],
    "browse",
    () => import("@/features/business-events/Screen"),
  ],
  [["/funnel"], "count", () => import("@/features/funnel/Screen")],
  [["/retention"], "count", () => import("@/features/retention/Screen")],
  [["/affinity"], "count", () => import("@/features/affinity/Screen")],
  [["/partners", "/partners/$name"], "count", () => import("@/features/partners/Screen")],
  [["/templates"], "browse", () => import("@/features/project-templates/Screen")],
  [["/paths"], "count", () => import("@/features/paths/Screen")],
  [["/lifecycle"], "count", () => import("@/features/lifecycle/Screen")],
  [["/people", "/people/$oneid"], "lookup", () => import("@/features/person/Screen")],
  [["/deliver"], "deliver", () => import("@/features/delivery-wizard/Screen")],
  [["/deliveries", "/deliveries/$id"], "deliver", () => import("@/features/deliveries/Screen")],
  [["/campaigns", "/campaigns/$name"], "deliver", () => import("@/features/campaigns/Screen")],
  [["/campaign-editor"], "deliver", () => import("@/features/campaign-editor/Screen")],
  [["/slots", "/slots/$name"], "browse", () => import("@/features/slots/Screen")],
  [["/new-slot"], "deliver", () => import("@/features/slots/NewSlot")],
  [["/channels"], "deliver", () => import("@/features/channels/Screen")],
  [["/messages"], "deliver", () => import("@/features/saved-messages/Screen")],
  [["/coupons", "/coupons/$name"], "deliver", () => import("@/features/coupons/Screen")],
  [["/replies"], "deliver", () => import("@/features/channels/Replies")],
  [["/sending-rules"], "deliver", () => import("@/features/channels/SendingRules")],
  [["/tasks"], "tasks", () => import("@/features/tasks/Screen")],
  [["/wecom"], "lookup", () => import("@/features/wecom-sidebar/Screen")],
  [["/sources"], "browse", () => import("@/features/sources/Screen")],
  [["/sql"], "sql", () => import("@/features/sql/Screen")],
  [["/exports"], "define", () => import("@/features/exports/Screen")],
  [["/privacy"], "privacy", () => import("@/features/privacy/Screen")],
  [["/cluster"], "operate", () => import("@/features/cluster/Screen")],
  [["/settings"], undefined, () => import("@/features/settings/Screen")],
];

const root = createRootRoute({ component: Frame, notFoundComponent: NotFound });

const routes = screens.flatMap(([paths, permission, load]) => {
  const Screen = lazy(load);
  function Guarded() {
    const { can } = useSession();
    if (permission && !can(permission)) return <Denied permission={permission} />;
    return (
      <Suspense>
        <Screen />
      </Suspense>
    );
  }
  return paths.map((path) => createRoute({ getParentRoute: () => root, path, component: Guarded }));
});

export const router = createRouter({
  routeTree: root.addChildren(routes),
  history,
  defaultErrorComponent: Crashed,
  defaultRemountDeps: ({ params }) => params,
  defaultHashScrollIntoView: false,
});
