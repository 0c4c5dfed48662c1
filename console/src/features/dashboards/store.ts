// Reads and saves dashboards, which are `view` documents with `tiles`.
import { useMemo } from "react";
import { call, problemOf, refresh, useRpc, write } from "@/api";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { type Document, DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { useSession } from "@/api/session";
import type { ViewKeys } from "@/features/analysis/analysis";
import { useFormat } from "@/i18n/format";
import type { Tile } from "./tiles";

const SAVE_ATTEMPTS = 4;

export const ANALYSES = ["events", "funnel", "retention", "paths"] as const;

export type DashboardKeys = ViewKeys & { tiles: Tile[] };

export interface Saved<Keys = ViewKeys> {
  name: string;
  title: string;
  document: Document;
  keys: Keys;
}

export type Dashboard = Saved<DashboardKeys>;

/** Undefined for a view that no tile can show. */
export const analysisOf = (keys: ViewKeys) => ANALYSES.find((kind) => kind in keys);

/** The saved views that the user may see. */
export function useViews() {
  const f = useFormat();
  const query = useRpc(DocumentService.method.getDocuments, { kind: "view" });
  const views = useMemo(
    () =>
      (query.data?.documents ?? []).map((document): Saved => {
        const [{ name }, keys] = [document, JSON.parse(document.json)];
        return { name, title: f.name({ name, display: keys.display }), document, keys };
      }),
    [query.data, f],
  );
  const dashboards = views.filter((view): view is Dashboard => "tiles" in view.keys);
  return { query, views, dashboards };
}

/** Whether the user may change a dashboard. With a row scope, that is only their own. */
export function useMayEdit(): (dashboard: Dashboard) => boolean {
  const { can, scope, actor } = useSession();
  return ({ document }) =>
    can("define_segments") &&
    document.origin === "console" &&
    (!scope || document.creator === actor);
}

export async function createDashboard(keys: DashboardKeys): Promise<void> {
  await write(CatalogService.method.apply, { edits: [{ json: JSON.stringify(keys) }] });
}

/** Applies `change` to the newest revision, and repeats that if another user saves meanwhile. */
export async function changeDashboard(
  name: string,
  change: (stored: DashboardKeys) => DashboardKeys,
): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      const request = { kind: "view", names: [name] };
      const [stored] = (await call(DocumentService.method.getDocuments, request)).documents;
      const json = JSON.stringify(change({ tiles: [], ...JSON.parse(stored?.json ?? "{}") }));
      await write(CatalogService.method.apply, { edits: [{ json, revision: stored?.revision }] });
      return;
    } catch (error) {
      const id = problemOf(error).detail?.diagnostic?.id;
      if (id === "changed_meanwhile" && attempt < SAVE_ATTEMPTS) continue;
      // Reading again shows what has been deleted.
      refresh();
      throw error;
    }
  }
}

/** A file for `tagma apply`: the saved analyses of a dashboard, and then the dashboard. */
export function yamlOf(dashboard: Dashboard, views: Saved[]): string {
  const pinned = dashboard.keys.tiles.flatMap(
    (tile) => views.find(({ name }) => name === tile.view) ?? [],
  );
  return [...pinned, dashboard].map(({ document }) => document.yaml).join("---\n");
}
