// Query hooks over the shared read point, and writes that move it.
import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import {
  keepPreviousData,
  QueryClient,
  type UseQueryOptions,
  type UseQueryResult,
  useMutation,
  useQuery,
} from "@tanstack/react-query";
import { isTransient, problemOf, retryDelayMs } from "./problem";
import {
  type At,
  ownWritesVisible,
  readAt,
  refresh,
  refreshIfOld,
  useGeneration,
} from "./readPoint";
import { call, newId } from "./transport";

const RETRIES = 3;
/** A younger read point is not what expired, and replacing it again and again would not help. */
const EXPIRY_MIN_AGE_MS = 10_000;

export const queryClient = new QueryClient({
  defaultOptions: {
    queries: {
      // A snapshot never changes, and a refresh changes the key.
      staleTime: Number.POSITIVE_INFINITY,
      gcTime: 120_000,
      // The server can be on this machine, so the browser's idea of "offline" does not apply.
      networkMode: "always",
      refetchOnReconnect: true,
      structuralSharing: false,
      retry: (failures, error) => failures < RETRIES && isTransient(problemOf(error)),
      retryDelay: retryDelayMs,
      queryKeyHashFn: (key) =>
        JSON.stringify(key, (_, value) => (typeof value === "bigint" ? `${value}n` : value)),
    },
    mutations: { networkMode: "always" },
  },
});

export type QueryOptions<T> = Pick<
  UseQueryOptions<T>,
  "enabled" | "refetchInterval" | "placeholderData" | "staleTime" | "gcTime" | "retry" | "select"
>;

function useCurrent<T>(
  key: readonly unknown[],
  load: (signal: AbortSignal) => Promise<T>,
  options: QueryOptions<T>,
): UseQueryResult<T> {
  return useQuery({
    queryKey: [...key, useGeneration()],
    queryFn: ({ signal }) => load(signal),
    // A query that is switched off has no response, not even an old one.
    placeholderData: options.enabled === false ? undefined : keepPreviousData,
    ...options,
  });
}

let onExpired: () => void = () => undefined;

/** Sets what tells the user that an expired snapshot was replaced. */
export function setExpiryListener(listener: () => void): void {
  onExpired = listener;
}

/** Loads anything at the shared read point. `key` must hold everything that `load` depends on. */
export function useLoad<T>(
  key: readonly unknown[],
  load: (context: { at: At; signal: AbortSignal }) => Promise<T>,
  options: QueryOptions<T> = {},
): UseQueryResult<T> {
  async function loadAtPoint(signal: AbortSignal): Promise<T> {
    const at = await readAt();
    try {
      return await load({ at, signal });
    } catch (error) {
      if (problemOf(error).kind === "expired" && refreshIfOld(EXPIRY_MIN_AGE_MS)) onExpired();
      throw error;
    }
  }
  return useCurrent(key, loadAtPoint, options);
}

/** A call that has an `at` field. Without a request, nothing is sent. */
export function useRead<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  input: MessageInitShape<I> | undefined,
  options: QueryOptions<MessageShape<O>> = {},
): UseQueryResult<MessageShape<O>> {
  return useLoad(
    [method.parent.typeName, method.name, input],
    ({ at, signal }) => call(method, Object.assign({}, { at }, input), { signal }),
    input ? options : { ...options, enabled: false },
  );
}

/** A call that reads the newest state. Without a request, nothing is sent. */
export function useRpc<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  input: MessageInitShape<I> | undefined,
  options: QueryOptions<MessageShape<O>> = {},
): UseQueryResult<MessageShape<O>> {
  async function load(signal: AbortSignal) {
    await ownWritesVisible();
    return await call(method, input as MessageInitShape<I>, { signal });
  }
  return useCurrent(
    [method.parent.typeName, method.name, input],
    load,
    input ? options : { ...options, enabled: false },
  );
}

/** Makes a change, and then reloads every query at a read point that includes it. */
export async function write<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  input: MessageInitShape<I>,
): Promise<MessageShape<O>> {
  const keyed = "requestId" in method.input.field;
  // The `request_id` of a tag run only identifies it: a second call would start a second run.
  const retries = keyed && method.name !== "Run" ? RETRIES : 0;
  const given = (input as { requestId?: string }).requestId;
  const sent = keyed ? { ...input, requestId: given || newId() } : input;
  for (let attempt = 0; ; attempt += 1) {
    try {
      const response = await call(method, sent);
      refresh((response as { logIndex?: bigint }).logIndex);
      return response;
    } catch (error) {
      if (attempt >= retries || !isTransient(problemOf(error))) throw error;
      await new Promise((resolve) => setTimeout(resolve, retryDelayMs(attempt, error)));
    }
  }
}

export function useWrite<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
) {
  return useMutation({ mutationFn: (input: MessageInitShape<I>) => write(method, input) });
}
