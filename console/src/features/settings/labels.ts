// Translates the server's names. A name from a newer server is shown as it is.
import { en } from "./en";
import type { T } from "./texts";

type Family =
  "role" | "about" | "permission" | "level" | `tokens.${"kind" | "state"}` | "audit.category";

export function label(t: T, family: Family, name: string): string {
  const key = `${family}.${name}`;
  return key in en ? t(key as Parameters<T>[0]) : name;
}
