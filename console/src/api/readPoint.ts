// The snapshot that all panels read, so that a chart and its list of people agree.
import { useSyncExternalStore } from "react";
import { ClusterService } from "./gen/tagma/cluster/v1/cluster_service_pb";
import { SegmentService } from "./gen/tagma/segment/v1/segment_service_pb";
import { call } from "./transport";

export interface ReadPoint {
  logIndex: bigint;
  asOfUnixUs: bigint;
  /** Absent without the `count` permission. */
  population?: bigint;
}

export type At = Pick<ReadPoint, "logIndex" | "asOfUnixUs">;

const MAX_AGE_MS = 60_000;

/** Counts refreshes. It is part of every query key, so a refresh reloads every query. */
let generation = 0;
let pending: Promise<ReadPoint> | undefined;
let current: ReadPoint | undefined;
/** The promise that gave `current`. */
let settled: Promise<ReadPoint> | undefined;
let refreshedAt = Date.now();
/** The newest write of this page that no read point has included yet. */
let atLeast: bigint | undefined;
let mayCount = true;
const listeners = new Set<() => void>();

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

function notify(): void {
  for (const listener of listeners) listener();
}

export function setMayCount(permitted: boolean): void {
  mayCount = permitted;
}

async function fetchPoint(): Promise<ReadPoint> {
  if (!mayCount) {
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

/** Moves to the newest snapshot, which includes `logIndex` if one is given. */
export function refresh(logIndex?: bigint): void {
  if (typeof logIndex === "bigint" && logIndex > (atLeast ?? 0n)) atLeast = logIndex;
  generation += 1;
  pending = undefined;
  refreshedAt = Date.now();
  notify();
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
