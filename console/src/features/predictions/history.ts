// Whether an event has enough recent history for a prediction. Only a run decides: filters can
// leave fewer rows than the summaries count.
import type { DescribeTableResponse } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { readDate } from "@/conditions/model/values";

/** The minimum distance between training cutoffs, and the age that the newest row may always have. */
const [STEP_DAYS_MIN, FRESH_DAYS] = [14, 7];
const LIFETIME_FRESH_DAYS = 30;

/** The days since the first and the last row. */
export interface History {
  first: number;
  last: number;
}

/** `date` gives the local `YYYY-MM-DD` of a time. Undefined: the events have no dated row. */
export function historyOf(
  described: DescribeTableResponse,
  events: string[],
  date: (unixUs: bigint) => string,
): History | undefined {
  const summaries = events.length
    ? described.events.filter(({ name }) => events.includes(name)).map(({ summary }) => summary)
    : [described.summary];
  const day = (unixUs: bigint) => readDate(date(unixUs)) ?? 0;
  const ages = summaries
    .flatMap((summary) => [summary?.firstUnixUs, summary?.lastUnixUs])
    .flatMap((time) => (time === undefined ? [] : day(described.asOfUnixUs) - day(time)));
  return ages.length > 0 ? { first: Math.max(...ages), last: Math.min(...ages) } : undefined;
}

export const neededDays = (horizon: number) => Math.max(horizon, STEP_DAYS_MIN) + 2 * horizon;

/** The longest horizon that `days` of history allow. Below 1 if they allow none. */
export const longestHorizon = (days: number) =>
  Math.min(Math.floor(days / 3), Math.floor((days - STEP_DAYS_MIN) / 2));

/** Without a horizon, the history is for a lifetime value. */
export function historyProblem({ first, last }: History, horizon?: number) {
  if (last > (horizon ? Math.max(horizon, FRESH_DAYS) : LIFETIME_FRESH_DAYS)) return "stale";
  return horizon && first < neededDays(horizon) ? "short" : undefined;
}
