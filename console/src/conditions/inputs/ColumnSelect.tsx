// Chooses a column of a table.
import type { ComponentProps } from "react";
import { isOrderAmount } from "@/api/businessEvents";
import { type FieldKind, fieldKind } from "../model/operators";
import { KIND_ICONS } from "../picker/entries";
import { columnName, useDescriptions, useVocabulary } from "../vocabulary";
import { SearchableList } from "./SearchableList";
import { TokenPanel } from "./Token";

interface Props {
  table: string;
  value: string;
  onChange(column: string, kind: FieldKind): void;
  /** Offers only number columns. */
  numeric?: boolean;
  /** The numbers are compared and not added up, so the order's amount is offered too. */
  extreme?: boolean;
  /** Columns that these events never fill are not offered. */
  events?: string[];
  /** Replaces the button's properties, to make it an "add" button. */
  token?: Partial<ComponentProps<typeof TokenPanel>>;
}

export function ColumnSelect({ token, ...props }: Props) {
  const v = useVocabulary();
  return (
    <TokenPanel
      label={v.t("field.column")}
      tone="subject"
      text={columnName(v, props.table, props.value) || v.t("choose.column")}
      unfilled={!props.value}
      {...token}
    >
      {(close) => <ColumnList {...props} onDone={close} />}
    </TokenPanel>
  );
}

function ColumnList({
  table,
  onChange,
  numeric,
  extreme,
  events = [],
  onDone,
}: Props & { onDone(): void }) {
  const v = useVocabulary();
  const described = useDescriptions([table], events.length > 0).data?.get(table);
  const chosen = described?.events.filter((event) => events.includes(event.name)) ?? [];
  const filled = new Set(chosen.flatMap((event) => event.summary?.filledColumns ?? []));
  const definition = v.tables.get(table);
  const options = (definition?.columns ?? [])
    .filter(
      ({ name }) =>
        !(events.length > 0 && name === definition?.event) &&
        (filled.size === 0 || filled.has(name)),
    )
    .map((column) => {
      const kind = fieldKind(column.type);
      const aliases = [column.name, ...Object.values(column.display)];
      return { key: column.name, label: v.f.name(column), aliases, icon: KIND_ICONS[kind], kind };
    })
    .filter(({ kind }) => !numeric || kind === "number")
    .filter(({ key }) => !numeric || extreme || !isOrderAmount(definition, key));
  return (
    <SearchableList
      label={v.t("field.column")}
      options={options}
      onPick={({ key, kind }) => {
        onDone();
        onChange(key, kind);
      }}
    />
  );
}
