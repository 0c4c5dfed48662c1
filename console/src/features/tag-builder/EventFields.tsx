// The rows that a method reads: event, filters and period.
import { TextInput } from "@mantine/core";
import { useState } from "react";
import { ColumnSelect, EventPicker, RowFilters, TimeWindowInput } from "@/conditions";
import { useVocabulary } from "@/conditions/vocabulary";
import { Field, type FormProps } from "./Field";
import { withSource } from "./form";
import { useT } from "./texts";

interface RowProps extends FormProps {
  label?: string;
  /** Offers only tables of these kinds that have a time column. */
  kinds?: readonly string[];
}

export function EventRowFields({ form, onChange, label, kinds }: RowProps) {
  const t = useT();
  const { tables } = useVocabulary();
  const { events } = form;
  // The field stays while the user clears it.
  const [hadFormula] = useState(events.formula !== "");
  const rows = {
    value: events.rows,
    onChange: (next: typeof events.rows) =>
      onChange(withSource(form, tables.get(next.table), next)),
  };
  const timed = Boolean(kinds) || ["firstLast", "rfm", "recommend"].includes(form.method);
  return (
    <>
      <Field label={label ?? t("event")}>
        <EventPicker {...rows} timed={timed} kinds={kinds} />
        <div style={{ flexBasis: events.rows.filters.length > 0 ? "100%" : undefined }}>
          <RowFilters {...rows} />
        </div>
      </Field>
      {(hadFormula || events.formula) && (
        <Field label={t("formula")}>
          <TextInput
            flex={1}
            aria-label={t("formula")}
            value={events.formula}
            onChange={({ target }) =>
              onChange({ ...form, events: { ...events, formula: target.value } })
            }
          />
        </Field>
      )}
    </>
  );
}

export function EventFields({ form, onChange }: FormProps) {
  const [t, { events }] = [useT(), form];
  return (
    <>
      <EventRowFields form={form} onChange={onChange} />
      <Field label={t("window")}>
        <TimeWindowInput
          value={events.window}
          onChange={(window) => onChange({ ...form, events: { ...events, window } })}
        />
      </Field>
    </>
  );
}

interface ColumnProps {
  form: FormProps["form"];
  value: string;
  numeric?: boolean;
  onChange(column: string): void;
}

/** A column of the chosen event. */
export function EventColumn({ form, ...select }: ColumnProps) {
  const { table, events } = form.events.rows;
  return <ColumnSelect table={table} events={events} token={{ disabled: !table }} {...select} />;
}
