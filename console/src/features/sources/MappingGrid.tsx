// The first rows of a file, with each column's use and type in its header.
import { Checkbox, Group, Select, Stack, Text } from "@mantine/core";
import type { InvalidRow, UploadRow } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import {
  type Catalog,
  type Choices,
  DELETED,
  hasType,
  type MappedColumn,
  type Mapping,
  nameInTable,
  tableColumns,
  type Use,
  usesFor,
  withUse,
} from "./mapping";
import classes from "./sources.module.css";
import { identifierRole, typeName, useT } from "./texts";
import { useScrollAnchor } from "./useScrollAnchor";

const TYPES = ["text", "int", "decimal(18,2)", "float", "bool", "date", "timestamp"];

interface Props {
  mapping: Mapping;
  catalog: Catalog;
  choices: Choices;
  onChange(changes: Choices): void;
}

function ColumnHeader({
  column,
  mapping,
  catalog,
  choices,
  onChange,
}: Props & { column: MappedColumn }) {
  const [t, f] = [useT(), useFormat()];
  const { existing } = mapping;
  function labelOf(use: Use): string {
    if (use === "data") return t(existing ? "map.add" : "map.data");
    if (use === "skip" || use === "time" || use === "event" || use === "key")
      return t(`map.${use}`);
    if (use === `to:${DELETED}`) return t("map.deleted");
    const name = use.slice(3);
    const target = existing && tableColumns(existing).find((one) => one.name === name);
    if (target && !target.identifier) return f.name(target);
    return identifierRole(t, target?.identifier ?? name, catalog.types);
  }
  const uses = usesFor(column, mapping, catalog);
  const isTyped = hasType(column.use);
  return (
    <Stack gap={4} py={8} w={176}>
      <Group gap="xs" wrap="nowrap" justify="space-between">
        <Text fw={600} c="var(--text)" truncate title={column.header}>
          {column.header}
        </Text>
        {!existing && column.use === "data" && (
          <Checkbox
            size="xs"
            flex="none"
            fw={400}
            labelPosition="left"
            label={t("map.sensitive")}
            aria-label={t("map.sensitiveOf", { column: column.header })}
            checked={column.sensitive}
            onChange={({ target }) =>
              onChange({ sensitive: { ...choices.sensitive, [column.name]: target.checked } })
            }
          />
        )}
      </Group>
      <Select
        aria-label={t("map.use", { column: column.header })}
        data={uses.map((use) => ({ value: use, label: labelOf(use) }))}
        value={column.use}
        allowDeselect={false}
        onChange={(chosen) => {
          const use = uses.find((one) => one === chosen);
          if (use) onChange({ uses: withUse(mapping, column.name, use) });
        }}
      />
      {!existing && (
        <Select
          aria-label={t("map.type", { column: column.header })}
          data={[...new Set([...TYPES, column.type])].map((type) => ({
            value: type,
            label: typeName(t, type),
          }))}
          value={isTyped ? (column.chosenType ?? column.type) : "text"}
          disabled={!isTyped || mapping.parent?.on.includes(column.name)}
          allowDeselect={false}
          onChange={(type) =>
            type && onChange({ types: { ...choices.types, [column.name]: type } })
          }
        />
      )}
    </Stack>
  );
}

export function MappingGrid({
  rows,
  invalid,
  ...props
}: Props & { rows: UploadRow[]; invalid: InvalidRow[] }) {
  const [t, f] = [useT(), useFormat()];
  // The results of checking the file appear above the grid, at any moment.
  const anchor = useScrollAnchor();
  const wrong = new Map(invalid.map(({ row, column }) => [row, column]));
  const number: Column<UploadRow> = {
    key: "#",
    header: t("row"),
    width: 56,
    cell: ({ row }) => (
      <Text span c={wrong.has(row) ? "var(--danger)" : "dimmed"}>
        {f.number(row)}
      </Text>
    ),
  };
  const columns = props.mapping.columns.map(
    (column, index): Column<UploadRow> => ({
      key: column.name,
      header: <ColumnHeader column={column} {...props} />,
      cell: ({ row, values }) => (
        <span
          className={classes.cell}
          title={values[index]}
          data-skipped={column.use === "skip" || undefined}
          data-invalid={wrong.get(row) === nameInTable(column) || undefined}
        >
          {values[index]}
        </span>
      ),
    }),
  );
  return (
    <div ref={anchor}>
      <DataTable
        label={t("map.title")}
        rows={rows}
        rowKey={(row) => row.row}
        columns={[number, ...columns]}
        maxHeight={480}
      />
    </div>
  );
}
