// One of the template's tables, with the user's table, columns and events that stand for it.
import { Select, Text } from "@mantine/core";
import { Fragment } from "react";
import { useTables } from "@/api/catalog";
import type { MappedField, MappedTable } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { useFormat } from "@/i18n/format";
import classes from "./Mapping.module.css";
import { useT } from "./texts";

/** Mantine's options cannot have an empty value, and no name has a space. */
const NONE = " ";

export const fieldName = ({ key, display }: Pick<MappedField, "key" | "display">) => ({
  name: key.replace(/.*[.:]/, ""),
  display,
});

interface Props {
  mapped: MappedTable;
  disabled: boolean;
  onChoose(key: string, target: string): void;
}

export function MappingFields({ mapped: { table, columns, events }, disabled, onChoose }: Props) {
  const [t, f, tables] = [useT(), useFormat(), useTables().data?.tables ?? []];
  if (!table) return null;
  const [own, title] = [tables.find(({ name }) => name === table.target), f.name(fieldName(table))];
  const named = (name: string, all?: readonly { name: string }[]) =>
    f.name(all?.find((one) => one.name === name) ?? { name });
  const row = (field: MappedField, text: string, label: (target: string) => string) => (
    <Fragment key={field.key}>
      <Text fw={field === table ? 600 : undefined} pl={field === table ? 0 : "md"}>
        {text}
      </Text>
      <Select
        aria-label={field === table ? text : `${title} · ${text}`}
        allowDeselect={false}
        searchable={field.candidates.length > 8}
        disabled={disabled || field.candidates.length === 0}
        styles={field.target ? undefined : { input: { color: "var(--text-dimmed)" } }}
        data={[
          { value: NONE, label: t(field.candidates.length ? "map.none" : "map.unsuitable") },
          ...field.candidates.map((value) => ({ value, label: label(value) })),
        ]}
        value={field.target || NONE}
        onChange={(target) => onChoose(field.key, target === NONE ? "" : (target ?? ""))}
      />
    </Fragment>
  );
  const eventLabel = (name: string) => {
    const display = own?.eventDisplay.find(({ event }) => event === name)?.display;
    return own?.event ? f.name({ name, display }) : t("map.everyRow");
  };
  return (
    <div className={classes.table}>
      {row(table, title, (name) => named(name, tables))}
      {columns.map((one) => row(one, f.name(fieldName(one)), (name) => named(name, own?.columns)))}
      {events.map((one) => row(one, t("map.event", { name: f.name(fieldName(one)) }), eventLabel))}
    </div>
  );
}
