// The advanced view, which also shows YAML, OneIDs, internal names and statistics such as PSI.
// The browser remembers each user's choice.
import { type ReactNode, useSyncExternalStore } from "react";
import { useSession } from "@/api/session";

const listeners = new Set<() => void>();

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** `actor` is empty on a server without authentication. */
const storageKey = (actor: string) => `tagma.advanced.${actor}`;

export function setAdvanced(actor: string, on: boolean): void {
  localStorage.setItem(storageKey(actor), String(on));
  for (const listener of listeners) listener();
}

/** Until the user chooses, it is on for engineers only. */
export function useAdvanced(): boolean {
  const { actor, whoAmI } = useSession();
  const chosen = useSyncExternalStore(subscribe, () => localStorage.getItem(storageKey(actor)));
  return chosen === null ? whoAmI?.grant?.role === "engineer" : chosen === "true";
}

export function Advanced({ children }: { children: ReactNode }): ReactNode {
  return useAdvanced() ? children : null;
}

/** Returns the tooltip of a link to a person. */
export function useOneIdTitle(): (oneid: bigint | string) => string | undefined {
  const advanced = useAdvanced();
  return (oneid) => (advanced ? `OneID ${oneid}` : undefined);
}
