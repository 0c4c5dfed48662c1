// A mapping has no row filter, so a template also counts refunded and cancelled rows.
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { MappedTable } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { isStatus } from "@/features/overview/orders";

/** The columns that may mark such rows, and that the template does not read. */
export function unreadStatuses(table: Table, { columns, events }: MappedTable) {
  if (table.kind === "attributes") return [];
  return table.columns.filter((column) =>
    column.name === table.event
      ? events.length === 0
      : isStatus(column) && !columns.some(({ target }) => target === column.name),
  );
}
