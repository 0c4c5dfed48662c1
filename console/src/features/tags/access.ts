// What the signed-in user may do with tags. The server enforces the same rules.
import type { Session } from "@/api/session";

export const mayCreateTags = ({ can }: Session) => can("define") || can("define_tags");
export const mayWriteSql = ({ can }: Session) => can("define");

/** Whether the user may run, cancel and roll back a tag. Editing also needs the origin `console`. */
export function mayManageTag(
  { can }: Session,
  method: string,
  origin: string | undefined,
): boolean {
  return can("define") || (can("define_tags") && origin === "console" && method !== "sql");
}
