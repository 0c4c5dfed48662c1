// Suggests funnels: the most common events, in the order in which most people complete them.
import { call } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { expressionOf } from "@/api/people";
import { emptyRows } from "@/conditions/model/rows";
import type { TimeWindow } from "@/conditions/model/types";
import type { EventRows } from "@/features/analysis/rows";
import type { Starter, Suggest } from "@/features/analysis/Starters";
import { isVoid } from "@/features/overview/orders";
import { funnel, funnelCall, newStep, peopleAt } from "./form";

const STEPS_MAX = 3;
const RECENT_US = 7n * 86_400_000_000n;
const COMPLAINT = /unsub|unfollow|no_?show|complain|爽约|投诉/i;

/** Whether nobody wants a customer to reach this event. */
const isSetback = (name: string) => isVoid(name) || COMPLAINT.test(name);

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

/** One candidate per table, and one with a step for each of the largest tables. */
export function candidates(tables: Starter[]): Starter[] {
  const wanted = tables
    .map((table) => ({
      ...table,
      events: table.events.filter((rows) => ![rows.table, ...rows.events].some(isSetback)),
    }))
    .filter(({ events }) => events.length > 0);
  const within = wanted.map((table) => ({ ...table, events: table.events.slice(0, STEPS_MAX) }));
  const firsts = wanted.slice(0, STEPS_MAX).map(({ events }) => emptyRows(events[0]?.table));
  const across = { events: firsts, lastUnixUs: wanted[0]?.lastUnixUs };
  return firsts.length > 1 ? [across, ...within] : within;
}

/** Counts every order of each candidate's events, and drops the candidates that nobody completes. */
export const suggestFunnels: Suggest = async (tables, { at, signal }) => {
  async function bestOrder(starter: Starter): Promise<Starter[]> {
    const { events } = starter;
    const orders = events.length > 1 ? permutations(events) : [[...events, ...events]];
    const period = periodOf(at.asOfUnixUs ?? 0n, starter.lastUnixUs);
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
    return best && most > 0 ? [{ ...starter, events: best }] : [];
  }
  return (await Promise.all(candidates(tables).map(bestOrder))).flat();
};
