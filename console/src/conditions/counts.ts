// Exact counts of several audiences, without asking twice for one that has not changed.
import { call, useLoad } from "@/api";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import {
  type CountManyResponse,
  type SegmentCount,
  SegmentService,
} from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { expressionOf, type People } from "@/api/people";
import { type At, knownAt } from "@/api/readPoint";
import { packTree } from "./model/tree";

/** The limit of one `CountMany` call. */
const BATCH = 256;
const CACHED_MAX = 2_000;

/** Counts by snapshot and expression. A snapshot never changes. */
const cache = new Map<string, SegmentCount>();

const treeKeys = new WeakMap<Expression, string>();

function keyOf(people: People): string {
  if ("expr" in people) return `text ${people.expr}`;
  const key = treeKeys.get(people.tree) ?? packTree(people.tree);
  treeKeys.set(people.tree, key);
  return key;
}

const snapshotKey = (at: At, timezone: string) => `${at.logIndex} ${at.asOfUnixUs} ${timezone} `;

function countMany(wanted: People[], at: At, timezone: string, signal: AbortSignal) {
  const segments = wanted.map((people) => ({ expression: expressionOf(people) }));
  return call(SegmentService.method.countMany, { segments, at: { ...at, timezone } }, { signal });
}

/** The last request of `prefetchCount`, until `useCounts` takes it. */
let prefetched:
  | { key: string; response: Promise<CountManyResponse>; controller: AbortController }
  | undefined;

/** Requests a count from an event handler, so that the server works while the page renders. */
export function prefetchCount(people: People, timezone = ""): void {
  const at = knownAt();
  const key = at && snapshotKey(at, timezone) + keyOf(people);
  if (!at || !key || cache.has(key) || prefetched?.key === key) return;
  prefetched?.controller.abort();
  const controller = new AbortController();
  const response = countMany([people], at, timezone, controller.signal);
  // `useCounts` reports the error, if it needs this count.
  response.catch(() => undefined);
  prefetched = { key, response, controller };
}

function takePrefetched(key: string, signal: AbortSignal): Promise<CountManyResponse> | undefined {
  if (prefetched?.key !== key) return undefined;
  const { response, controller } = prefetched;
  prefetched = undefined;
  signal.addEventListener("abort", () => controller.abort());
  return response;
}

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
      const snapshot = snapshotKey(at, timezone);
      const found = new Map(keys.map((key) => [key, cache.get(snapshot + key)]));
      const missing = [...new Map(wanted.map((people) => [keyOf(people), people]))].filter(
        ([key]) => !found.get(key),
      );
      if (cache.size > CACHED_MAX) cache.clear();
      for (let start = 0; start < missing.length; start += BATCH) {
        const batch = missing.slice(start, start + BATCH);
        const early = batch.length === 1 && takePrefetched(snapshot + batch[0]?.[0], signal);
        const audiences = batch.map(([, people]) => people);
        const { results } = await (early || countMany(audiences, at, timezone, signal));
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
