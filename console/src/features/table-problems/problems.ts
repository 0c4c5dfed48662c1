// Relates the warning about a table's problem to the load that caused it.
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import type { Load } from "@/api/gen/tagma/ingest/v1/ingest_service_pb";

/** The request that lists the load that caused a problem, if a single load did. */
export function causeRequest({ arguments: { table, load } }: Diagnostic) {
  return load ? { table, before: BigInt(load) + 1n, pageSize: 1 } : undefined;
}

/** That load, while it is in effect. If it is no longer listed, `loads` has an older one. */
export function undoableCause(detail: Diagnostic, loads: Load[] | undefined) {
  const cause = loads?.find(({ producer }) => String(producer) === detail.arguments.load);
  return cause?.undoneLogIndex === 0n ? cause : undefined;
}
