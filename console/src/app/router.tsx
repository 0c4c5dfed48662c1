// Which screen a path shows, and the permission that it needs. Screens load on demand.
import { createRootRoute, createRoute, createRouter } from "@tanstack/react-router";
import { type ComponentType, lazy, Suspense } from "react";
import { type Permission, useSession } from "@/api/session";
import { Crashed, Denied, NotFound } from "./Fallbacks";
import { Frame } from "./Frame";
import { history } from "./navigation";

type Load = () => Promise<{ default: ComponentType }>;

const found = import.meta.glob<{ default: ComponentType }>("../features/*/Screen.tsx");
const feature = (name: string): Load =>
  found[`../features/${name}/Screen.tsx`] ?? (async () => ({ default: NotFound }));

const screens: [paths: string[], permission: Permission | undefined, load: Load][] = [
  [["/"], undefined, feature("overview")],
  [["/tags"], "browse", feature("tags")],
  [["/tags/$name"], "browse", feature("tag-detail")],
  [["/tag-builder"], "count", feature("tag-builder")],
  [["/audiences"], "count", feature("audiences")],
  [["/audience-builder"], "count", feature("audience-builder")],
  [["/audiences/$name", "/lists/$list", "/audience"], "count", feature("audience-detail")],
  [["/funnel"], "count", feature("funnel")],
  [["/retention"], "count", feature("retention")],
  [["/people", "/people/$oneid"], "lookup", feature("person")],
  [["/sources"], "browse", feature("sources")],
  [["/sql"], "sql", feature("sql")],
  [["/cluster"], "operate", feature("cluster")],
  [["/settings"], undefined, feature("settings")],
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
