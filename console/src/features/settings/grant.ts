// Roles and permissions, and a grant as the role with its adjustments.
import type { Permission } from "@/api/session";

const ANALYST = [
  "browse",
  "count",
  "lookup",
  "list_members",
  "export",
  "reveal",
  "sql",
  "define_segments",
] as const;
/** A row scope leaves only these permissions in effect. */
const WITH_SCOPE = [...ANALYST, "deliver", "send_service", "tasks", "set_tags", "decide"] as const;
const ENGINEER = [
  ...ANALYST,
  "define_tags",
  "define",
  "load",
  "edit_identity",
  "approve",
  "set_tags",
  "collect",
] as const;
const READER = ["browse", "count", "lookup", "list_members", "export"] as const;

export const PERMISSIONS = [
  ...ENGINEER,
  "upload",
  "deliver",
  "send_service",
  "decide",
  "manage_channels",
  "tasks",
  "manage_policy",
  "manage_connectors",
  "privacy",
  "operate",
  "backup",
  "manage_access",
  "audit",
] as const;
export const LEVELS = ["public", "internal", "sensitive", "restricted"] as const;
export const ROLES = ["marketer", "staff", "engineer", "service", "auditor", "admin"] as const;

export type Role = (typeof ROLES)[number];

interface Defaults {
  permissions: readonly Permission[];
  clearance: (typeof LEVELS)[number];
}

/** What the server gives each role. A test compares this with `docs/reference/security.md`. */
export const DEFAULTS: Record<Role, Defaults> = {
  admin: { permissions: PERMISSIONS, clearance: "restricted" },
  engineer: { permissions: ENGINEER, clearance: "sensitive" },
  marketer: {
    permissions: [...READER, "define_segments", "define_tags", "deliver", "tasks", "set_tags"],
    clearance: "internal",
  },
  staff: { permissions: ["browse", "lookup", "tasks", "set_tags"], clearance: "internal" },
  service: {
    permissions: [...READER, "load", "deliver", "collect", "decide"],
    clearance: "internal",
  },
  auditor: { permissions: ["browse", "audit"], clearance: "internal" },
};

export interface Rights {
  role: string;
  permit: string[];
  deny: string[];
  /** Empty: the role's. */
  clearance: string;
}

export function ofRole(role: string): Rights {
  return { role, permit: [], deny: [], clearance: "" };
}

/** Offered like a role. The server stores it as these adjustments of `marketer`. */
const MARKETING_LEAD: Rights = { ...ofRole("marketer"), permit: ["load"], clearance: "sensitive" };

export const ROLE_CHOICES = ROLES.flatMap((role) =>
  role === "marketer" ? ([role, "marketing_lead"] as const) : [role],
);

export function ofChoice(choice: string): Rights {
  return choice === "marketing_lead" ? MARKETING_LEAD : ofRole(choice);
}

export function choiceOf({ role, permit, deny, clearance }: Rights): string {
  const isLead =
    role === MARKETING_LEAD.role &&
    permit.join() === MARKETING_LEAD.permit.join() &&
    deny.length === 0 &&
    clearance === MARKETING_LEAD.clearance;
  return isLead ? "marketing_lead" : role;
}

export function defaultsOf(role: string): Defaults | undefined {
  const known = ROLES.find((name) => name === role);
  return known && DEFAULTS[known];
}

export function isAdjusted({ permit, deny, clearance }: Rights): boolean {
  return permit.length > 0 || deny.length > 0 || clearance !== "";
}

export function worksWithScope(permission: Permission): boolean {
  return WITH_SCOPE.some((name) => name === permission);
}

/** Whether another permission includes this one, so that it cannot be withheld. */
export function isImplied(rights: Rights, permission: Permission): boolean {
  if (permission === "upload") return allows(rights, "load");
  return permission === "define_tags" && allows(rights, "define");
}

/** Denying a permission on the right also takes the one on the left from the role. */
const DENIED_WITH: Partial<Record<Permission, Permission[]>> = {
  sql: ["export"],
  deliver: ["export"],
  send_service: ["deliver", "export", "define"],
  manage_channels: ["export"],
  tasks: ["lookup"],
  decide: ["lookup", "load"],
  manage_policy: ["define"],
  approve: ["define"],
  set_tags: ["lookup", "tasks", "define_tags", "define", "load"],
  collect: ["load"],
  upload: ["load"],
  manage_connectors: ["load", "define"],
  privacy: ["lookup", "edit_identity", "load", "export"],
};

function isFromRole({ role, deny }: Rights, permission: Permission): boolean {
  const listed = defaultsOf(role)?.permissions.includes(permission) ?? false;
  return listed && !DENIED_WITH[permission]?.some((older) => deny.includes(older));
}

export function allows(rights: Rights, permission: Permission): boolean {
  const byRole = isFromRole(rights, permission);
  const granted = byRole || rights.permit.includes(permission);
  return (granted && !rights.deny.includes(permission)) || isImplied(rights, permission);
}

/** Records only what differs from the role. */
export function withPermission(rights: Rights, permission: Permission, on: boolean): Rights {
  const byRole = isFromRole(rights, permission);
  const listed = (names: string[], wanted: boolean) => [
    ...names.filter((name) => name !== permission),
    ...(wanted ? [permission] : []),
  ];
  return {
    ...rights,
    permit: listed(rights.permit, on && !byRole),
    deny: listed(rights.deny, !on && byRole),
  };
}

export const isValidName = (name: string) => /^[\w.@-]{1,64}$/.test(name);
export const isValidPassword = (password: string) => [...password].length >= 12;
