// The form of one source of a business event, or of its table of refunds.
import { ActionIcon, Group, MultiSelect, Select, Stack, TextInput } from "@mantine/core";
import { Sigma } from "lucide-react";
import { useState } from "react";
import { useTables } from "@/api/catalog";
import type { Column, Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { RowsInput } from "@/features/campaign-editor/forms/RowsInput";
import { useCommon } from "@/i18n";
import { type Formats, type Named, useFormat } from "@/i18n/format";
import {
  type Lookup,
  quoted,
  REFUND_FORMS,
  refundForm,
  type SourceKeys,
  unquoted,
  withLookups,
  withProperties,
} from "./document";
import classes from "./Events.module.css";
import { useT } from "./texts";

export const optionsOf = (f: Formats, items: readonly Named[]) =>
  items.map((item) => ({ value: item.name, label: f.name(item) }));
const typed = ({ columns }: Table, types: RegExp) => columns.filter(({ type }) => types.test(type));
export const NUMBER = /^(int|decimal|float)/;

interface ExpressionProps {
  label: string;
  columns: Column[];
  value: string | undefined;
  onChange(expression: string | undefined): void;
}

/** A column, or a formula such as `price * quantity`. */
function ExpressionField({ label, columns, value = "", onChange }: ExpressionProps) {
  const t = useT();
  const common = useCommon();
  const f = useFormat();
  const column = columns.find(({ name }) => name === unquoted(value));
  const [wantsFormula, setWantsFormula] = useState(Boolean(value) && !column);
  const isFormula = wantsFormula || (Boolean(value) && !column);
  return (
    <Group gap={4} wrap="nowrap" align="flex-end">
      {isFormula ? (
        <TextInput
          flex={1}
          label={label}
          value={value}
          onChange={({ target }) => onChange(target.value || undefined)}
        />
      ) : (
        <Select
          flex={1}
          label={label}
          placeholder={common("none")}
          clearable
          clearButtonProps={{ "aria-label": common("none") }}
          data={optionsOf(f, columns)}
          value={column?.name ?? null}
          onChange={(name) => onChange(name ? quoted(name) : undefined)}
        />
      )}
      <ActionIcon
        variant={isFormula ? "light" : "subtle"}
        color="gray"
        mb={2}
        aria-label={t("formula.for", { label })}
        title={t("formula")}
        aria-pressed={isFormula}
        onClick={() => setWantsFormula(!isFormula)}
      >
        <Sigma size={14} />
      </ActionIcon>
    </Group>
  );
}

interface Props {
  source: SourceKeys;
  onChange(source: SourceKeys): void;
}

function RefundFields({ source, table, onChange }: Props & { table: Table }) {
  const t = useT();
  const common = useCommon();
  const { refunds = {} } = source;
  const form = refundForm(source);
  const set = (next: SourceKeys["refunds"]) => onChange({ ...source, refunds: next });
  const initial = {
    column: { column: "" },
    where: { where: `${source.amount} < 0` },
    table: { table: "" },
  };
  return (
    <>
      <div className={classes.fields}>
        <Select
          label={t("refunds")}
          placeholder={common("none")}
          clearable
          clearButtonProps={{ "aria-label": common("none") }}
          data={REFUND_FORMS.map((value) => ({ value, label: t(`refunds.${value}`) }))}
          value={form ?? null}
          onChange={(chosen) => set(chosen ? initial[chosen] : undefined)}
        />
        {form === "column" && (
          <ExpressionField
            label={t("refunds.column")}
            columns={typed(table, NUMBER)}
            value={refunds.column}
            onChange={(column = "") => set({ column })}
          />
        )}
        {form === "where" && (
          <TextInput
            label={t("refunds.condition")}
            value={refunds.where}
            onChange={({ target }) => set({ where: target.value })}
          />
        )}
      </div>
      {form === "table" && (
        <div className={classes.nested}>
          <SourceFields ofRefunds source={{ table: "", ...refunds }} onChange={set} />
        </div>
      )}
    </>
  );
}

function PropertyFields({ source, table, onChange }: Props & { table: Table }) {
  const t = useT();
  const f = useFormat();
  const references = useTables().data?.tables.filter(({ kind }) => kind === "reference") ?? [];
  const { lookups = [], properties = {} } = source;
  const linked = lookups.flatMap((lookup) => {
    const reference = references.find(({ name }) => name === lookup.table);
    return reference ? { lookup, reference } : [];
  });
  function match(lookup: Lookup, key: string, own: string) {
    const on = {
      ...Object.fromEntries(Object.entries(lookup.on).filter(([, to]) => to !== key)),
      [own]: key,
    };
    onChange({
      ...source,
      lookups: lookups.map((each) => (each === lookup ? { ...lookup, on } : each)),
    });
  }
  const labels = new Map(
    Object.entries(properties).map(([name, value]) => [unquoted(value), name]),
  );
  const chosen = [...labels.keys()];
  for (const column of table.columns) labels.set(column.name, f.name(column));
  for (const { reference } of linked) {
    for (const column of reference.columns)
      labels.set(`${reference.name}.${column.name}`, `${f.name(reference)} · ${f.name(column)}`);
  }
  return (
    <>
      {references.length > 0 && (
        <div className={classes.fields}>
          <MultiSelect
            label={t("lookups")}
            description={t("lookups.help")}
            data={optionsOf(f, references)}
            value={lookups.map((lookup) => lookup.table)}
            onChange={(names) =>
              onChange(
                withLookups(
                  source,
                  table,
                  references.filter(({ name }) => names.includes(name)),
                ),
              )
            }
          />
          {linked.flatMap(({ lookup, reference }) =>
            reference.columns
              .filter(({ name }) => reference.key.includes(name))
              .map((key) => (
                <Select
                  key={`${reference.name}.${key.name}`}
                  label={t("lookup.on", { table: f.name(reference), key: f.name(key) })}
                  data={optionsOf(f, table.columns)}
                  value={Object.keys(lookup.on).find((own) => lookup.on[own] === key.name) ?? null}
                  onChange={(own) => own && match(lookup, key.name, own)}
                />
              )),
          )}
        </div>
      )}
      <MultiSelect
        searchable
        hidePickedOptions
        label={t("properties")}
        description={t("properties.help")}
        data={[...labels].map(([value, label]) => ({ value, label }))}
        value={chosen}
        onChange={(paths) => onChange(withProperties(source, paths))}
      />
    </>
  );
}

export function SourceFields({ source, onChange, ofRefunds }: Props & { ofRefunds?: boolean }) {
  const t = useT();
  const f = useFormat();
  const tables =
    useTables().data?.tables.filter(({ kind }) => kind === "events" || kind === "keyed") ?? [];
  const table = tables.find(({ name }) => name === source.table);
  const set = (part: Partial<SourceKeys>) => onChange({ ...source, ...part });
  return (
    <Stack gap="sm">
      <div className={classes.fields}>
        <Select
          label={t("table")}
          data={optionsOf(f, tables)}
          value={source.table || null}
          onChange={(name) => name && onChange({ table: name })}
        />
        {table && (
          <>
            <Select
              label={t("time")}
              data={optionsOf(f, typed(table, /^(date|timestamp)/))}
              value={source.time ?? (table.time || null)}
              onChange={(time) => time && set({ time })}
            />
            <ExpressionField
              label={t("amount.line")}
              columns={typed(table, NUMBER)}
              value={source.amount}
              onChange={(amount) => set({ amount })}
            />
            <ExpressionField
              label={t("status")}
              columns={typed(table, /^(text|int|bool)/)}
              value={source.status?.value}
              onChange={(value) => set({ status: value ? { value } : undefined })}
            />
          </>
        )}
      </div>
      {table && (
        <>
          <MultiSelect
            searchable
            label={t("occurrence")}
            description={t("occurrence.help")}
            data={optionsOf(f, table.columns)}
            value={[source.occurrence ?? []].flat()}
            onChange={(key) => set({ occurrence: key.length > 0 ? key : undefined })}
          />
          <RowsInput
            label={t("where")}
            anyRow={t("where.all")}
            value={source}
            onChange={({ where }) => set({ where })}
          />
          {!ofRefunds && (source.amount || source.refunds) && (
            <RefundFields {...{ source, table, onChange }} />
          )}
          <PropertyFields {...{ source, table, onChange }} />
        </>
      )}
    </Stack>
  );
}
