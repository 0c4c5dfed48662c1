// Exact counts of several audiences, without asking twice for one that has not changed.
import { call, useLoad } from "@/api";
import { type SegmentCount, SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { expressionOf, type People } from "@/api/people";
import { packTree } from "./model/tree";

/** The limit of one `CountMany` call. */
const BATCH = 256;
const CACHED_MAX = 2_000;

/** Counts by snapshot and expression. A snapshot never changes. */
const cache = new Map<string, SegmentCount>();

const keyOf = (people: People) =>
  "expr" in people ? `text ${people.expr}` : packTree(people.tree);

export interface Counts {
  /** The result for these people, if they were in the last request that finished. */
  of(people: People): SegmentCount | undefined;
  /** The results of the last request that finished, in its order. */
  results: (SegmentCount | undefined)[];
}

export function useCounts(wanted: People[], { enabled = true, timezone = "" } = {}) {
  const keys = wanted.map(keyOf);
  return useLoad<Counts>(
    ["counts", timezone, keys],
    async ({ at, signal }) => {
      const snapshot = `${at.logIndex} ${at.asOfUnixUs} ${timezone} `;
      const found = new Map(keys.map((key) => [key, cache.get(snapshot + key)]));
      const missing = [...new Map(wanted.map((people) => [keyOf(people), people]))].filter(
        ([key]) => !found.get(key),
      );
      if (cache.size > CACHED_MAX) cache.clear();
      for (let start = 0; start < missing.length; start += BATCH) {
        const batch = missing.slice(start, start + BATCH);
        const segments = batch.map(([, people]) => ({ expression: expressionOf(people) }));
        const { results } = await call(
          SegmentService.method.countMany,
          { segments, at: { ...at, timezone } },
          { signal },
        );
        for (const [index, [key]] of batch.entries()) {
          const result = results[index];
          found.set(key, result);
          if (result?.count !== undefined) cache.set(snapshot + key, result);
        }
      }
      return {
        of: (people) => found.get(keyOf(people)),
        results: keys.map((key) => found.get(key)),
      };
    },
    { enabled, placeholderData: (previous) => previous },
  );
}
