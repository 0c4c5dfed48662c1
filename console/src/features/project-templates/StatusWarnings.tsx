// Warns that the template counts the rows of a mapped table whatever their status.
import { useRead } from "@/api";
import { useTables } from "@/api/catalog";
import type { Column, Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { MappedTable } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { useSession } from "@/api/session";
import { isVoid } from "@/features/overview/orders";
import { useFormat } from "@/i18n/format";
import { Warnings } from "@/ui/Warnings";
import { unreadStatuses } from "./statuses";
import { useT } from "./texts";

const VALUES_MAX = 200;

function StatusWarning({ table, column }: { table: Table; column: Column }) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const source = { case: "column", value: { table: table.name, name: column.name } } as const;
  const { data, isLoading } = useRead(
    InsightService.method.suggestValues,
    can("count") ? { source, limit: VALUES_MAX } : undefined,
  );
  if (isLoading) return null;
  // Without such values today, or without access to them, a later file can still have some.
  const voided = data?.values.map(({ value }) => value).filter(isVoid) ?? [];
  const events = column.name === table.event ? table.eventDisplay : [];
  const label = (name: string) =>
    f.name({ name, display: events.find(({ event }) => event === name)?.display });
  const text = t(voided.length > 0 ? "status.found" : "status.possible", {
    table: f.name(table),
    column: f.name(column),
    values: f.list(voided.map(label)),
  });
  return <Warnings of={{ warnings: [text] }} />;
}

export function StatusWarnings({ mapped }: { mapped: MappedTable[] }) {
  const tables = useTables().data?.tables ?? [];
  return tables.flatMap((table) => {
    const uses = mapped.filter((one) => one.table?.target === table.name);
    const columns = new Set(uses.flatMap((one) => unreadStatuses(table, one)));
    return [...columns].map((column) => (
      <StatusWarning key={`${table.name}.${column.name}`} {...{ table, column }} />
    ));
  });
}
