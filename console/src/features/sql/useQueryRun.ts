// Runs one query at a time. Rows are shown only when the whole result has arrived.
import { useSessionStorage } from "@mantine/hooks";
import { useEffect, useRef, useState } from "react";
import { collect, readAt, stream } from "@/api";
import type { TextColumn, TextRow } from "@/api/gen/tagma/common/v1/text_rows_pb";
import { SqlService } from "@/api/gen/tagma/sql/v1/sql_service_pb";
import { type At, refreshIfOld } from "@/api/readPoint";
import { useSession } from "@/api/session";

export interface QueryResult {
  sql: string;
  at: At;
  columns: TextColumn[];
  rows: TextRow[];
  cut: boolean;
  warnings: string[];
  elapsedMs: number;
}

export type RunState =
  | { status: "idle" | "running" | "cancelled" }
  | { status: "failed"; error: unknown }
  | { status: "done"; result: QueryResult };

const ROWS_MAX = 1000n;
const HISTORY_MAX = 50;

async function query(sql: string, signal: AbortSignal): Promise<QueryResult> {
  refreshIfOld();
  const at = await readAt();
  const started = performance.now();
  const parts = await collect(
    stream(SqlService.method.query, { sql, at, asText: true, rowsMax: ROWS_MAX }, { signal }),
  );
  return {
    sql,
    at,
    columns: parts.find((part) => part.columns.length > 0)?.columns ?? [],
    rows: parts.flatMap((part) => part.rows),
    cut: parts.some((part) => part.cut),
    warnings: parts.flatMap((part) => part.warnings),
    elapsedMs: Math.round(performance.now() - started),
  };
}

export function useQueryRun() {
  const [state, setState] = useState<RunState>({ status: "idle" });
  // A query can contain personal data, so the history ends with the browser tab.
  const [history, setHistory] = useSessionStorage<string[]>({
    key: `tagma.sql.history.${useSession().actor}`,
    defaultValue: [],
  });
  const running = useRef<AbortController>(undefined);
  useEffect(() => () => running.current?.abort(), []);

  async function run(sql: string) {
    running.current?.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    setState({ status: "running" });
    setHistory((old) => [sql, ...old.filter((text) => text !== sql)].slice(0, HISTORY_MAX));
    const next = await query(sql, signal).then(
      (result): RunState => ({ status: "done", result }),
      (error): RunState => ({ status: "failed", error }),
    );
    if (!signal.aborted) setState(next);
  }
  function cancel() {
    running.current?.abort();
    setState({ status: "cancelled" });
  }
  return { state, history, run, cancel };
}
