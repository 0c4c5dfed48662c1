// The entries of the sidebar, which Ctrl+K offers too.
import {
  Blend,
  ChartColumn,
  ContactRound,
  Database,
  Filter,
  FolderOutput,
  GalleryHorizontal,
  Handshake,
  Layers,
  LayoutDashboard,
  LayoutTemplate,
  ListChecks,
  LockKeyhole,
  type LucideIcon,
  PanelsTopLeft,
  Plug,
  Repeat,
  Route,
  Send,
  Server,
  Settings,
  ShieldCheck,
  Sigma,
  Split,
  SquareTerminal,
  Stamp,
  Tags,
  UsersRound,
} from "lucide-react";
import { type Permission, useSession } from "@/api/session";
import { paths } from "./paths";

export interface Destination {
  id:
    | "overview"
    | "dashboards"
    | "audiences"
    | "tags"
    | "people"
    | "events"
    | "funnel"
    | "retention"
    | "affinity"
    | "partners"
    | "templates"
    | "paths"
    | "lifecycle"
    | "deliveries"
    | "campaigns"
    | "slots"
    | "tasks"
    | "channels"
    | "sources"
    | "businessEvents"
    | "sql"
    | "exports"
    | "changes"
    | "policy"
    | "privacy"
    | "cluster"
    | "settings";
  group?: "analysis" | "engagement" | "data" | "system";
  icon: LucideIcon;
  permission?: Permission;
  /** Matches the paths of the screens below this entry. */
  covers?: RegExp;
}

const destinations: Destination[] = [
  { id: "overview", icon: LayoutDashboard, permission: "count" },
  { id: "dashboards", icon: PanelsTopLeft, permission: "count", covers: /^\/dashboards/ },
  { id: "audiences", icon: UsersRound, permission: "count", covers: /^\/(audience|lists)/ },
  { id: "tags", icon: Tags, permission: "browse", covers: /^\/(tag|lineage)/ },
  { id: "people", icon: ContactRound, permission: "lookup", covers: /^\/people/ },
  { id: "events", group: "analysis", icon: ChartColumn, permission: "count" },
  { id: "funnel", group: "analysis", icon: Filter, permission: "count" },
  { id: "retention", group: "analysis", icon: Repeat, permission: "count" },
  { id: "affinity", group: "analysis", icon: Blend, permission: "count" },
  { id: "paths", group: "analysis", icon: Split, permission: "count" },
  { id: "lifecycle", group: "analysis", icon: Layers, permission: "count" },
  { id: "partners", group: "analysis", icon: Handshake, permission: "count", covers: /^\/partn/ },
  {
    id: "deliveries",
    group: "engagement",
    icon: Send,
    permission: "deliver",
    covers: /^\/deliver/,
  },
  {
    id: "campaigns",
    group: "engagement",
    icon: Route,
    permission: "deliver",
    covers: /^\/campaign/,
  },
  {
    id: "slots",
    group: "engagement",
    icon: GalleryHorizontal,
    permission: "deliver",
    covers: /^\/(slots|new-slot)/,
  },
  { id: "tasks", group: "engagement", icon: ListChecks, permission: "tasks" },
  {
    id: "channels",
    group: "engagement",
    icon: Plug,
    permission: "deliver",
    covers: /^\/(channels|messages|coupons|replies|sending)/,
  },
  { id: "sources", group: "data", icon: Database, permission: "upload", covers: /^\/sources/ },
  {
    id: "businessEvents",
    group: "data",
    icon: Sigma,
    permission: "count",
    covers: /^\/business-events/,
  },
  { id: "sql", group: "data", icon: SquareTerminal, permission: "sql" },
  { id: "exports", group: "data", icon: FolderOutput, permission: "define" },
  { id: "templates", group: "data", icon: LayoutTemplate, permission: "define" },
  { id: "changes", group: "system", icon: Stamp, permission: "count", covers: /^\/changes/ },
  { id: "policy", group: "system", icon: ShieldCheck, permission: "count" },
  { id: "privacy", group: "system", icon: LockKeyhole, permission: "privacy" },
  { id: "cluster", group: "system", icon: Server, permission: "operate" },
  { id: "settings", group: "system", icon: Settings },
];

export function useDestinations(): Destination[] {
  const { can } = useSession();
  return destinations.filter(({ permission }) => !permission || can(permission));
}

export function isCurrent({ id, covers }: Destination, pathname: string): boolean {
  return covers ? covers.test(pathname) : pathname === paths[id]();
}
