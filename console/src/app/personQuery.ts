// The identifier that the user is looking up. It is kept in memory, because it must not be in a URL.
import { useSyncExternalStore } from "react";

let query = "";
const listeners = new Set<() => void>();

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function setPersonQuery(text: string): void {
  query = text;
  for (const listener of listeners) listener();
}

export function usePersonQuery(): string {
  return useSyncExternalStore(subscribe, () => query);
}
