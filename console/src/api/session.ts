// Who is signed in, what they may do, and the cluster's time zone.
import { createContext, useContext } from "react";
import { AuthService, type WhoAmIResponse } from "./gen/tagma/access/v1/access_service_pb";
import { ClusterService } from "./gen/tagma/cluster/v1/cluster_service_pb";
import { problemOf } from "./problem";
import { setPermitted } from "./readPoint";
import { call, request } from "./transport";

/** The permissions of `docs/reference/security.md`. */
export type Permission =
  | "browse"
  | "count"
  | "lookup"
  | "list_members"
  | "export"
  | "reveal"
  | "sql"
  | "define_segments"
  | "define_tags"
  | "define"
  | "load"
  | "upload"
  | "edit_identity"
  | "operate"
  | "backup"
  | "manage_access"
  | "audit"
  | "deliver"
  | "manage_channels"
  | "send_service"
  | "manage_policy"
  | "approve"
  | "set_tags"
  | "collect"
  | "decide"
  | "manage_connectors"
  | "privacy"
  | "tasks";

export interface Session {
  /** False on a server without `--auth`, where everything is permitted. */
  authenticated: boolean;
  actor: string;
  /** The row scope as an expression; empty for all people. */
  scope: string;
  timezone: string;
  timezoneChangeable?: boolean;
  whoAmI?: WhoAmIResponse;
  can(permission: Permission): boolean;
}

async function fetchCaller(): Promise<WhoAmIResponse | undefined> {
  const server: { authentication: boolean } = await (await request("/auth/session")).json();
  return server.authentication ? await call(AuthService.method.whoAmI, {}) : undefined;
}

async function fetchTimezone(): Promise<Pick<Session, "timezone" | "timezoneChangeable">> {
  try {
    const { timezone, timezoneChangeable } = await call(ClusterService.method.status, {});
    return { timezone: timezone || "UTC", timezoneChangeable };
  } catch (error) {
    if (problemOf(error).kind === "permission_denied") return { timezone: "UTC" };
    throw error;
  }
}

export async function fetchSession(): Promise<Session> {
  const [whoAmI, timezone] = await Promise.all([fetchCaller(), fetchTimezone()]);
  const has = (permission: Permission) => whoAmI?.permissions.includes(permission) ?? true;
  const can = (permission: Permission) =>
    has(permission) || (permission === "upload" && has("load"));
  setPermitted({ count: can("count"), browse: can("browse") });
  const scope = whoAmI?.grant?.scope ?? "";
  return {
    authenticated: Boolean(whoAmI),
    actor: whoAmI?.actor ?? "",
    scope,
    ...timezone,
    whoAmI,
    can,
  };
}

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (!session) throw new Error("useSession needs a SessionContext");
  return session;
}
