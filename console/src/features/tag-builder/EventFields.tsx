// The rows that a method reads: event, filters and period.
import { TextInput } from "@mantine/core";
import { useState } from "react";
import { ColumnSelect, EventPicker, RowFilters, TimeWindowInput } from "@/conditions";
import { Field, type FormProps } from "./Field";
import { withRows } from "./form";
import { useT } from "./texts";

export function EventFields({ form, onChange }: FormProps) {
  const t = useT();
  const { events } = form;
  // The field stays while the user clears it.
  const [hadFormula] = useState(events.formula !== "");
  const rows = {
    value: events.rows,
    onChange: (next: typeof events.rows) => onChange(withRows(form, next)),
  };
  return (
    <>
      <Field label={t("event")}>
        <EventPicker {...rows} timed={["firstLast", "rfm", "recommend"].includes(form.method)} />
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
