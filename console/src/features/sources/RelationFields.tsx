// How the rows of a new table find their customer: through a parent table, or not at all.
import { Group, Select } from "@mantine/core";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { useFormat } from "@/i18n/format";
import { type Choices, guestColumns, type MappedColumn, type Mapping } from "./mapping";
import { useT } from "./texts";

interface Props {
  mapping: Mapping;
  choices: Choices;
  onChange(changes: Choices): void;
}

const optionsOf = (columns: MappedColumn[]) =>
  columns.map(({ name, header }) => ({ value: name, label: header }));

export function ParentFields({
  mapping,
  parents,
  choices,
  onChange,
}: Props & { parents: Table[] }) {
  const t = useT();
  const f = useFormat();
  if (!mapping.parent) return null;
  const { table, on } = mapping.parent;
  return (
    <Group gap="sm" align="flex-start">
      <Select
        w={200}
        label={t("parent")}
        data={parents.map((one) => ({ value: one.name, label: f.name(one) }))}
        value={table.name}
        onChange={(parent) => parent && onChange({ parent, on: {} })}
      />
      {table.key.map((key, position) => (
        <Select
          key={key}
          w={200}
          label={t("parent.on", {
            key: f.name(table.columns.find(({ name }) => name === key) ?? { name: key }),
          })}
          data={optionsOf(mapping.columns)}
          value={on[position] ?? null}
          onChange={(column) =>
            column && onChange({ parent: table.name, on: { ...choices.on, [key]: column } })
          }
        />
      ))}
    </Group>
  );
}

export function GuestsField({ mapping, onChange }: Omit<Props, "choices">) {
  const t = useT();
  const columns = optionsOf(guestColumns(mapping));
  if (columns.length === 0) return null;
  return (
    <Select
      label={t("guests.field")}
      description={t("guests.help")}
      placeholder={t("guests.reject")}
      clearable
      clearButtonProps={{ "aria-label": t("guests.reject") }}
      data={columns.map(({ value, label }) => ({
        value,
        label: t("guests.keep", { column: label }),
      }))}
      value={mapping.guestsBy[0] ?? null}
      onChange={(column) => onChange({ guestsBy: column ?? "" })}
    />
  );
}
