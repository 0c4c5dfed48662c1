// The snapshot that all panels read, so that a chart and its list of people agree.
import { useSyncExternalStore } from "react";
import { ClusterService } from "./gen/tagma/cluster/v1/cluster_service_pb";
import { SegmentService } from "./gen/tagma/segment/v1/segment_service_pb";
import { type Tag, TagService } from "./gen/tagma/tag/v1/tag_service_pb";
import { call } from "./transport";

export interface ReadPoint {
  logIndex: bigint;
  asOfUnixUs: bigint;
  /** Absent without the `count` permission. */
  population?: bigint;
}

export type At = Pick<ReadPoint, "logIndex" | "asOfUnixUs">;

const MAX_AGE_MS = 60_000;
/** How often tags are polled while they are being refreshed. */
export const BUSY_POLL_MS = 1000;

/** Counts refreshes. It is part of every query key, so a refresh reloads every query. */
let generation = 0;
let pending: Promise<ReadPoint> | undefined;
let current: ReadPoint | undefined;
/** The promise that gave `current`. */
let settled: Promise<ReadPoint> | undefined;
let refreshedAt = Date.now();
/** The newest write of this page that no read point has included yet. */
let atLeast: bigint | undefined;
/** The newest write of this page. */
let lastWrite = 0n;
let may = { count: true, browse: true };
const listeners = new Set<() => void>();

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

function notify(): void {
  for (const listener of listeners) listener();
}

export function setPermitted(permitted: typeof may): void {
  may = permitted;
}

async function fetchPoint(): Promise<ReadPoint> {
  if (!may.count) {
    const { servedLogIndex } = await call(ClusterService.method.status, {});
    const logIndex = atLeast !== undefined && atLeast > servedLogIndex ? atLeast : servedLogIndex;
    return { logIndex, asOfUnixUs: BigInt(Date.now()) * 1000n };
  }
  const { logIndex, asOfUnixUs, population } = await call(SegmentService.method.count, {
    expression: { case: "expr", value: "TRUE" },
    at: { atLeast },
  });
  return { logIndex, asOfUnixUs, population };
}

/** The `at` of a request. The first caller after a refresh fixes it for all others. */
export async function readAt(): Promise<At> {
  pending ??= fetchPoint();
  const asked = pending;
  try {
    const point = await asked;
    if (asked === pending && point !== current) {
      current = point;
      settled = asked;
      atLeast = undefined;
      notify();
    }
    return { logIndex: point.logIndex, asOfUnixUs: point.asOfUnixUs };
  } catch (error) {
    if (asked === pending) pending = undefined;
    throw error;
  }
}

/** The `at` of a request without waiting, or undefined while the read point is being fetched. */
export function knownAt(): At | undefined {
  if (!current || !pending || pending !== settled) return undefined;
  return { logIndex: current.logIndex, asOfUnixUs: current.asOfUnixUs };
}

/** Resolves when the coordinator has applied this page's writes, or cannot tell. */
export async function ownWritesVisible(): Promise<void> {
  if (atLeast !== undefined) await readAt().catch(() => undefined);
}

function move(logIndex: bigint): void {
  if (logIndex > (atLeast ?? 0n)) atLeast = logIndex;
  generation += 1;
  pending = undefined;
  refreshedAt = Date.now();
  notify();
}

/** Moves to the newest snapshot if one of the tags has a version that the current one lacks. */
export function includeVersions(tags: Tag[]): void {
  const published = tags.reduce(
    (last, { newest }) => (newest && newest.logIndex > last ? newest.logIndex : last),
    0n,
  );
  if (current && published > current.logIndex && published > (atLeast ?? 0n)) move(published);
}

/** As `readAt`, once these tags cover the rows that are there now. */
export async function readAtAfterRefresh(tags: string[], signal: AbortSignal): Promise<At> {
  let sinceUnixUs: bigint | undefined;
  for (;;) {
    signal.throwIfAborted();
    const state = await call(TagService.method.awaitRefresh, { tags, export: true, sinceUnixUs });
    sinceUnixUs = state.sinceUnixUs;
    if (state.waiting) continue;
    if (state.logIndex > (await readAt()).logIndex) move(state.logIndex);
    return readAt();
  }
}

/** Includes the tag runs that a write causes, until they end or a later write takes over. */
async function followTags(write: bigint): Promise<void> {
  // Without names, the first request lists all tags.
  let names: string[] = [];
  while (write === lastWrite) {
    await readAt();
    const { tags } = await call(TagService.method.list, { names });
    includeVersions(tags);
    // Under a stream of rows a tag is always due, so one run that read the write is enough.
    names = tags
      .filter(({ stale, newest }) => stale?.refreshing && (newest?.sourceLogIndex ?? 0n) < write)
      .map(({ name }) => name);
    if (names.length === 0) return;
    await new Promise((resolve) => setTimeout(resolve, BUSY_POLL_MS));
  }
}

/**
 * Moves to the newest snapshot. Given the `logIndex` of a write, the snapshot includes it, and
 * moves again when tags have been refreshed for it.
 */
export function refresh(logIndex?: bigint): void {
  const write = typeof logIndex === "bigint" ? logIndex : 0n;
  move(write);
  if (write <= lastWrite || !may.browse) return;
  lastWrite = write;
  // If the runs cannot be followed, the next screen takes a new snapshot.
  followTags(write).catch(() => {
    refreshedAt = 0;
  });
}

/** A new screen keeps a recent snapshot, so that a number matches the people that it opened. */
export function refreshIfOld(maxAgeMs = MAX_AGE_MS): boolean {
  const old = Date.now() - refreshedAt > maxAgeMs;
  if (old) refresh();
  return old;
}

export function useGeneration(): number {
  return useSyncExternalStore(subscribe, () => generation);
}

export function useReadPoint(): ReadPoint | undefined {
  return useSyncExternalStore(subscribe, () => current);
}
