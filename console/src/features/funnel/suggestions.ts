// Suggests funnels: the way to a purchase, the steps of an event log, and buying again.
import { call } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { expressionOf } from "@/api/people";
import type { TimeWindow } from "@/conditions/model/types";
import type { EventRows } from "@/features/analysis/rows";
import type { Starter, Suggest } from "@/features/analysis/Starters";
import { funnel, funnelCall, newStep, peopleAt } from "./form";

const STEPS_MAX = 3;
const RECENT_US = 7n * 86_400_000_000n;
/** Events that nobody wants a customer to reach. */
const SETBACK =
  /refund|return|cancel|fail|remove|unsub|unfollow|no_?show|complain|退|取消|失败|爽约|投诉/i;

/** The default period would miss the rows of a table that is no longer loaded. */
export function periodOf(nowUnixUs: bigint, lastUnixUs = nowUnixUs): TimeWindow {
  return nowUnixUs - lastUnixUs > RECENT_US ? { kind: "all" } : funnel.initial.period;
}

export function permutations<T>(items: T[]): T[][] {
  if (items.length <= 1) return [items];
  return items.flatMap((first, index) =>
    permutations(items.toSpliced(index, 1)).map((rest) => [first, ...rest]),
  );
}

/** The orders of steps to compare for one suggestion. */
interface Candidate {
  orders: EventRows[][];
  lastUnixUs?: bigint;
}

/** A plain table never follows itself: two of its rows can be lines of one order. */
export function candidates(sources: Starter[]): Candidate[] {
  const wanted = sources.map((source) => ({
    ...source,
    events: source.events.filter((rows) => !SETBACK.test([rows.table, ...rows.events].join())),
  }));
  const leads = wanted.filter(({ kind }) => kind === "other").flatMap(({ events }) => events);
  const found = wanted.flatMap(({ kind, events, lastUnixUs }): Candidate[] => {
    if (!kind) return [{ orders: permutations(events.slice(0, STEPS_MAX)), lastUnixUs }];
    if (kind !== "purchase" || events.length === 0) return [];
    const ways = permutations(leads.slice(0, STEPS_MAX - 1)).map((way) => [...way, ...events]);
    return [ways, [[...events, ...events]]].map((orders) => ({ orders, lastUnixUs }));
  });
  const steps = ({ orders }: Candidate) => orders[0]?.length ?? 0;
  return found.filter((candidate) => steps(candidate) > 1).sort((a, b) => steps(b) - steps(a));
}

/** Chooses the order that most people complete, and drops the candidates that nobody completes. */
export const suggestFunnels: Suggest = async (tables, { at, signal }) => {
  async function bestOrder({ orders, lastUnixUs }: Candidate): Promise<Starter[]> {
    const period = periodOf(at.asOfUnixUs ?? 0n, lastUnixUs);
    const completed = (order: EventRows[]) => {
      const steps = funnelCall({ ...funnel.initial, period, steps: order.map(newStep) });
      return {
        expression: steps && expressionOf({ tree: peopleAt(steps, undefined, order.length) }),
      };
    };
    // A comparison needs two audiences.
    const audiences = (orders.length > 1 ? orders : [...orders, ...orders]).map(completed);
    const { counts } = await call(InsightService.method.compare, { audiences, at }, { signal });
    const most = Math.max(...counts.map(Number));
    const best = orders[counts.map(Number).indexOf(most)];
    return best && most > 0 ? [{ events: best, lastUnixUs }] : [];
  }
  return (await Promise.all(candidates(tables).map(bestOrder))).flat();
};
