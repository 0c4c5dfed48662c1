// The analysis that the page opens on: the revenue that the overview shows.
import { call } from "@/api";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { expressionOf } from "@/api/people";
import type { At } from "@/api/readPoint";
import { existsOf } from "@/features/analysis/rows";
import { findSales, loadRevenue } from "@/features/overview/sales";
import { type EventForm, eventAnalysis } from "./form";

export async function revenueForm(
  tables: readonly Table[],
  options: { at: At; signal: AbortSignal },
): Promise<EventForm | undefined> {
  const sales = findSales(tables);
  if (!sales) return undefined;
  const { events, statuses, values } = await loadRevenue(sales, options);
  const form = await eventAnalysis(tables).fromView({ view: "", events });

  // "No status, or not refunded" would join the user's own filters by "or" too.
  const { rows } = form;
  const [noStatus, ...others] = rows.filters;
  if (rows.match !== "or" || !noStatus) return form;
  const expression = expressionOf({ tree: existsOf({ ...rows, filters: [noStatus] }) });
  const found = await call(SegmentService.method.count, { expression, at: options.at }, options);
  if (found.count > 0n) return form;
  const isEvent = sales.status?.name === sales.table.event;
  const kept = (isEvent && statuses?.filter((status) => !values.includes(status))) || [];
  return {
    ...form,
    rows: { ...rows, match: "and", events: kept, filters: kept.length > 0 ? [] : others },
  };
}
