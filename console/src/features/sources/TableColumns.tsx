// A table's columns, with their statistics in one loaded file.

import { Box, Group, Text } from "@mantine/core";
import { useIdentifierTypes } from "@/api/catalog";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { LoadQuality } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import { Advanced } from "@/app/advanced";
import { Bar } from "@/charts/Bar";
import { isCodeColumn } from "@/features/tags/codes";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Section } from "@/ui/Section";
import { tableColumns } from "./mapping";
import classes from "./sources.module.css";
import { identifierRole, typeName, useT } from "./texts";

type Row = ReturnType<typeof tableColumns>[number];

export function TableColumns({ table, quality }: { table: Table; quality?: LoadQuality }) {
  const [t, f] = [useT(), useFormat()];
  const types = useIdentifierTypes().data?.types ?? [];
  const rows = quality?.profile?.rows ?? 0n;
  const profileOf = ({ name }: Row) => quality?.profile?.columns.find((one) => one.name === name);
  const typeOf = ({ name }: Row) => table.columns.find((one) => one.name === name)?.type ?? "text";

  function role({ name, identifier }: Row): string {
    if (identifier) return identifierRole(t, identifier, types);
    if (name === table.time) return t("map.time");
    if (name === table.event) return t("map.event");
    return table.key.includes(name) ? t("map.key") : "";
  }
  function values(row: Row): string {
    const coverage = quality?.identifiers.find((one) => one.type === row.identifier);
    if (coverage) return t("table.coverage", { share: f.share(coverage.usable, coverage.rows) });
    const [profile, type] = [profileOf(row), typeOf(row)];
    if (type === "text" || type === "bool") {
      return f.list(profile?.top.map((top) => f.value(type, top.value)) ?? []) || "—";
    }
    if (profile?.min === undefined) return "—";
    const kind = /^(int|decimal)/.test(type) && isCodeColumn(table, row.name) ? "text" : type;
    return `${f.value(kind, profile.min)} – ${f.value(kind, profile.max)}`;
  }
  const columns: Column<Row>[] = [
    {
      key: "name",
      header: t("column"),
      cell: (row) => (
        <>
          {f.name(row)}
          {f.name(row) !== row.name && (
            <Advanced>
              <Text span size="xs" c="dimmed" ml="xs">
                {row.name}
              </Text>
            </Advanced>
          )}
        </>
      ),
    },
    { key: "type", header: t("kind"), cell: (row) => typeName(t, typeOf(row)) },
    { key: "role", header: t("table.use"), cell: role },
    {
      key: "filled",
      header: t("table.filled"),
      cell: (row) => {
        const profile = profileOf(row);
        if (!profile || !rows) return "—";
        return (
          <Group gap="xs" wrap="nowrap">
            <Box w={64}>
              <Bar share={Number(rows - profile.nulls) / Number(rows)} />
            </Box>
            <Box miw={52} ta="right">
              {f.share(rows - profile.nulls, rows)}
            </Box>
          </Group>
        );
      },
    },
    {
      key: "distinct",
      header: t("table.distinct"),
      align: "right",
      cell: (row) => {
        const profile = profileOf(row);
        return `${profile?.isExact === false ? "≈ " : ""}${f.number(profile?.distinct)}`;
      },
    },
    {
      key: "values",
      header: t("table.values"),
      cell: (row) => (
        <span className={classes.cell} data-wide title={values(row)}>
          {values(row)}
        </span>
      ),
    },
  ];
  const title = t("table.columns");
  return (
    <Section
      title={title}
      description={quality && t("table.statisticsOf", { file: quality.file })}
      flush
    >
      <DataTable
        label={title}
        rows={tableColumns(table)}
        rowKey={(row) => row.name}
        columns={columns}
        maxHeight={720}
      />
    </Section>
  );
}
