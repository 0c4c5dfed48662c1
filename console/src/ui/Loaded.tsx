// The states of a query: loading, failed, empty, or its response, dimmed while the next one loads.
import { Box, Skeleton } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { problemOf } from "@/api";
import { useCommon } from "@/i18n";
import { ErrorNotice } from "./ErrorNotice";
import classes from "./ui.module.css";

interface Props<T> {
  query: UseQueryResult<T>;
  /** Height of the skeleton, in pixels. */
  height?: number;
  /** Shown instead of a `not_found` error. */
  empty?: ReactNode;
  children(data: T): ReactNode;
}

export function Loading({ height = 200, busy = true }) {
  const common = useCommon();
  return (
    <Box
      role="status"
      aria-busy={busy}
      aria-label={common("loading")}
      className={classes.skeleton}
      p="xs"
    >
      <Skeleton height={Math.max(12, height - 16)} opacity={0.6} />
    </Box>
  );
}

export function Loaded<T>({ query, height, empty, children }: Props<T>) {
  const { data, error } = query;
  if (error && empty && problemOf(error).kind === "not_found") return empty;
  if (data === undefined && !error) {
    return <Loading height={height} busy={query.isFetching} />;
  }
  return (
    <>
      {error && (
        <Box p="xs">
          <ErrorNotice error={error} onRetry={query.refetch} />
        </Box>
      )}
      {data !== undefined && (
        <div className={classes.loaded} aria-busy={query.isPlaceholderData}>
          {children(data)}
        </div>
      )}
    </>
  );
}
