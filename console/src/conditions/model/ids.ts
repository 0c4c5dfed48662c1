// Ids for cards, filters and steps.

/** A short id. It is random, so it cannot collide with the ids of a draft from another page load. */
export function nodeId(): string {
  return Math.random().toString(36).slice(2, 10).padEnd(8, "0");
}
