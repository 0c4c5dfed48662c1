// The fields that choose whom a model scores, and the columns that it reads.
import { MultiSelect, SegmentedControl, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { EventPicker, RowFilters, type RowSelection } from "@/conditions";
import { TokenInput } from "@/conditions/inputs/Token";
import { useVocabulary, type Vocabulary } from "@/conditions/vocabulary";
import { filterOptions } from "../people-panel/options";
import classes from "../tag-builder/Builder.module.css";
import { Field } from "../tag-builder/Field";
import { type ModelFields, modelGaps } from "./fields";
import { inputName } from "./names";
import { useT } from "./texts";

export const ACTIVITY_KINDS = ["business_event", "events", "keyed"];
const BUILT_IN_TABLE = /^(delivery_outcomes$|consent_history$|manual_)/;

export interface FieldsProps {
  model: ModelFields;
  set(part: Partial<ModelFields>): void;
}

function EligibleRows({ model, set }: FieldsProps) {
  const [t, { eligible }] = [useT(), model];
  // The field stays while the user clears it.
  const [hadFormula] = useState(eligible.formula !== "");
  const change = (part: Partial<typeof eligible>) => set({ eligible: { ...eligible, ...part } });
  const rows = {
    value: eligible.rows,
    onChange: (next: RowSelection) =>
      change({ rows: next, formula: next.table === eligible.rows.table ? eligible.formula : "" }),
  };
  const days = (
    <TokenInput
      type="number"
      label={t("eligible.days")}
      value={eligible.days}
      invalid={modelGaps("predict", model).includes("eligibleDays")}
      onChange={(typed) => change({ days: typed })}
    />
  );
  return (
    <Field label={t("eligible.rows")}>
      <EventPicker {...rows} timed kinds={ACTIVITY_KINDS} />
      {t.rich("eligible.within", { days })}
      <div style={{ flexBasis: eligible.rows.filters.length > 0 ? "100%" : undefined }}>
        <RowFilters {...rows} />
      </div>
      {hadFormula && (
        <TextInput
          flex="1 1 100%"
          aria-label={t("eligible.formula")}
          value={eligible.formula}
          onChange={({ target }) => change({ formula: target.value })}
        />
      )}
    </Field>
  );
}

/** `event` is proposed as what makes a person eligible. */
export function EligibleFields({ model, set, event }: FieldsProps & { event: RowSelection }) {
  const [t, { restricted, eligible }] = [useT(), model];
  const rows = eligible.rows.table ? eligible.rows : event;
  return (
    <>
      <Field label={t("eligible")}>
        <SegmentedControl
          data={(["all", "some"] as const).map((value) => ({
            value,
            label: t(`eligible.${value}`),
          }))}
          value={restricted ? "some" : "all"}
          onChange={(chosen) =>
            set({ restricted: chosen === "some", eligible: { ...eligible, rows } })
          }
        />
      </Field>
      {restricted && <EligibleRows model={model} set={set} />}
    </>
  );
}

/** The tables that a model can read, and their columns that could describe a person. */
function inputs(v: Vocabulary) {
  const tables = [...v.tables.values()].filter(({ name }) => !BUILT_IN_TABLE.test(name));
  const columns = tables.flatMap((table) => {
    const isActivity = table.time !== "" && ACTIVITY_KINDS.includes(table.kind);
    const technical = [table.time, table.version, ...table.identifiers.map((one) => one.column)];
    return table.columns
      .filter(({ name }) => !technical.includes(name))
      .filter(({ type }) => !(isActivity && (type === "date" || type === "timestamp")))
      .map(({ name }) => `${table.name}.${name}`);
  });
  return { tables: tables.map(({ name }) => name), columns };
}

export function ColumnFields({ model, set }: FieldsProps) {
  const [t, v] = [useT(), useVocabulary()];
  const [startsOpen] = useState(model.include.length + model.exclude.length > 0);
  const { tables, columns } = inputs(v);
  const select = (key: "include" | "exclude", offered: string[], other: string[]) => (
    <MultiSelect
      searchable
      hidePickedOptions
      limit={100}
      filter={filterOptions}
      label={t(key)}
      description={t(`${key}.about`)}
      data={[...new Set([...offered.filter((name) => !other.includes(name)), ...model[key]])].map(
        (value) => ({ value, label: inputName(v, value) }),
      )}
      value={model[key]}
      onChange={(names) => set({ [key]: names })}
    />
  );
  return (
    <details className={classes.details} open={startsOpen || undefined}>
      <summary>{t("inputs")}</summary>
      <Stack gap="sm" mt="xs">
        <Text c="dimmed">{t("inputs.about")}</Text>
        {select("include", columns, model.exclude)}
        {select("exclude", [...tables, ...columns], model.include)}
      </Stack>
    </details>
  );
}
