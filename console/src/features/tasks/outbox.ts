// Outcomes that the server has not confirmed yet. They survive a reload and a lost connection.
import { problemOf } from "@/api/problem";

export interface Recorded {
  id: string;
  outcome: string;
  note: string;
}

export interface Outbox {
  read(): Recorded[];
  add(recorded: Recorded): void;
  remove(id: string): void;
}

/** Each user has their own, because a store's phone is shared. Other tabs can change it too. */
export function outboxOf(storage: Pick<Storage, "getItem" | "setItem">, actor: string): Outbox {
  const key = `tagma.taskOutcomes.${actor}`;
  function read(): Recorded[] {
    try {
      const stored: unknown = JSON.parse(storage.getItem(key) ?? "[]");
      return Array.isArray(stored) ? stored.filter((each) => typeof each?.id === "string") : [];
    } catch {
      return [];
    }
  }
  const without = (id: string) => read().filter((each) => each.id !== id);
  return {
    read,
    add: (recorded) => storage.setItem(key, JSON.stringify([...without(recorded.id), recorded])),
    remove: (id) => storage.setItem(key, JSON.stringify(without(id))),
  };
}

/** Only these are the server's last word on an outcome. After any other error it is kept. */
const REJECTIONS = ["invalid", "not_found", "conflict", "already_exists", "permission_denied"];

/** Sends the outcomes in order until one must wait, and reports each that leaves the outbox. */
export async function flush(
  outbox: Outbox,
  send: (recorded: Recorded) => Promise<unknown>,
  onSettled: (recorded: Recorded, rejection?: unknown) => void,
): Promise<void> {
  for (let [next] = outbox.read(); next; [next] = outbox.read()) {
    let rejection: unknown;
    try {
      await send(next);
    } catch (error) {
      if (!REJECTIONS.includes(problemOf(error).kind)) return;
      rejection = error;
    }
    outbox.remove(next.id);
    onSettled(next, rejection);
  }
}
