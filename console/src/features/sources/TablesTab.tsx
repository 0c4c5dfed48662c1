// The tables, with the freshness and quality of their last load.

import { Group, Text } from "@mantine/core";
import { Database } from "lucide-react";
import { useRpc } from "@/api";
import { useRowCounts, useTables } from "@/api/catalog";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { QualityService } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import { useAdvanced } from "@/app/advanced";
import { go, Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { DriftBadge } from "./DriftWarnings";
import { isDeclared } from "./mapping";
import { useTableName } from "./tableName";
import { identifierName, kindName, useT } from "./texts";

export function TablesTab() {
  const [t, f] = [useT(), useFormat()];
  const advanced = useAdvanced();
  const query = useTables();
  const tableName = useTableName();
  const counts = useRowCounts();
  const reports = useRpc(QualityService.method.listQuality, {}).data?.loads;
  const lastLoad = (table: Table) => reports?.find((report) => report.table === table.name);
  const columns: Column<Table>[] = [
    {
      key: "name",
      header: t("table"),
      sortBy: f.name,
      cell: (table) => (
        <Group gap="xs" align="baseline">
          <Link to={paths.table(table.name)}>{f.name(table)}</Link>
          {advanced && f.name(table) !== table.name && (
            <Text span size="xs" c="dimmed">
              {table.name}
            </Text>
          )}
        </Group>
      ),
    },
    { key: "kind", header: t("kind"), cell: (table) => kindName(t, table) },
    {
      key: "ids",
      header: t("identifiers"),
      cell: ({ parent, identifiers }) =>
        parent
          ? t("parent.through", { table: tableName(parent.table) })
          : f.list(identifiers.map((id) => identifierName(t, id.type))) || "—",
    },
    {
      key: "rows",
      header: t("rows"),
      align: "right",
      sortBy: (table) => counts[table.name],
      cell: (table) => f.number(counts[table.name]),
    },
    {
      key: "loaded",
      header: t("tables.lastLoad"),
      sortBy: (table) => lastLoad(table)?.finishedUnixUs,
      cell: (table) => {
        const at = lastLoad(table)?.finishedUnixUs;
        return <span title={at ? f.time(at) : undefined}>{f.ago(at)}</span>;
      },
    },
    { key: "quality", header: t("quality"), cell: (table) => <DriftBadge of={lastLoad(table)} /> },
  ];
  return (
    <Section flush>
      <Loaded query={query}>
        {({ tables }) => (
          <DataTable
            label={t("tab.tables")}
            rows={advanced ? tables : tables.filter(isDeclared)}
            rowKey={(table) => table.name}
            columns={columns}
            onRowClick={(table) => go(paths.table(table.name))}
            empty={
              <Empty
                icon={Database}
                title={t("tables.empty")}
                description={t("tables.emptyHelp")}
              />
            }
          />
        )}
      </Loaded>
    </Section>
  );
}
