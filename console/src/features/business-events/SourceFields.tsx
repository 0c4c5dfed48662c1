// The form of one source of a business event, or of its table of refunds.
import { ActionIcon, Group, MultiSelect, Select, Stack, Text, TextInput } from "@mantine/core";
import { Sigma } from "lucide-react";
import { useState } from "react";
import { useTables } from "@/api/catalog";
import type { Column, Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { RowsInput } from "@/features/campaign-editor/forms/RowsInput";
import { useTableName } from "@/features/sources/tableName";
import { useCommon } from "@/i18n";
import { type Formats, type Named, useFormat } from "@/i18n/format";
import {
  type Layout,
  type LineKeys,
  type Lookup,
  layoutOf,
  NO_SHOW,
  type PropertyKeys,
  quoted,
  REFUND_FORMS,
  refundForm,
  type SourceKeys,
  sourceName,
  unquoted,
  withLayout,
  withLookups,
  withNoShow,
  withProperties,
} from "./document";
import classes from "./Events.module.css";
import { useT } from "./texts";

export const optionsOf = (f: Formats, items: readonly Named[]) =>
  items.map((item) => ({ value: item.name, label: f.name(item) }));
const typed = ({ columns }: Table, types: RegExp) => columns.filter(({ type }) => types.test(type));
export const NUMBER = /^(int|decimal|float)/;
const LAYOUTS = ["plain", "order", "flat"] as const;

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
  // A line's sign says nothing about an order that has a total or lines.
  const forms = REFUND_FORMS.filter((one) => one !== "where" || one === form || source.amount);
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
          data={forms.map((value) => ({ value, label: t(`refunds.${value}`) }))}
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

interface PropertyProps<Keys> {
  keys: Keys;
  table: Table;
  /** The order of these lines, or the lines of this order. */
  other?: PropertyKeys;
  onChange(keys: Keys): void;
}

function PropertyFields<Keys extends PropertyKeys>({
  keys,
  table,
  other,
  onChange,
}: PropertyProps<Keys>) {
  const t = useT();
  const f = useFormat();
  // A source can link each table once.
  const references = (useTables().data?.tables ?? []).filter(
    ({ kind, name }) => kind === "reference" && !other?.lookups?.some((one) => one.table === name),
  );
  const { lookups = [], properties = {} } = keys;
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
      ...keys,
      lookups: lookups.map((each) => (each === lookup ? { ...lookup, on } : each)),
    });
  }
  /** The own columns, and those of the first `count` lookups. */
  const columnsBefore = (count: number) => [
    ...optionsOf(f, table.columns),
    ...linked.slice(0, count).flatMap(({ reference }) =>
      reference.columns.map((column) => ({
        value: `${reference.name}.${column.name}`,
        label: `${f.name(reference)} · ${f.name(column)}`,
      })),
    ),
  ];
  const labels = new Map(
    Object.entries(properties).map(([name, value]) => [
      unquoted(value),
      name === NO_SHOW ? t("noShow") : name,
    ]),
  );
  const chosen = [...labels.keys()];
  for (const { value, label } of columnsBefore(linked.length)) labels.set(value, label);
  return (
    <>
      {references.length > 0 && (
        <div className={classes.fields}>
          <MultiSelect
            label={t("lookups")}
            description={t("lookups.help")}
            data={optionsOf(f, references)}
            value={lookups.map((lookup) => lookup.table)}
            onChange={(names) => {
              const tables = references.filter(({ name }) => names.includes(name));
              onChange(withLookups(keys, table, tables, other));
            }}
          />
          {linked.flatMap(({ lookup, reference }, place) =>
            reference.columns
              .filter(({ name }) => reference.key.includes(name))
              .map((key) => (
                <Select
                  key={`${reference.name}.${key.name}`}
                  label={t("lookup.on", { table: f.name(reference), key: f.name(key) })}
                  data={columnsBefore(place)}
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
        onChange={(paths) => onChange(withProperties(keys, table, paths, other))}
      />
    </>
  );
}

function LayoutField({ source, table, onChange }: Props & { table: Table }) {
  const t = useT();
  const f = useFormat();
  const children = useTables().data?.tables.filter(({ parent }) => parent?.table === table.name);
  const ofChild = (child: Table) => ({
    value: `child:${child.name}` as const,
    label: t("layout.child", { table: f.name(child) }),
  });
  return (
    <Select<Layout>
      label={t("layout")}
      data={[
        ...LAYOUTS.map((value) => ({ value, label: t(`layout.${value}`) })),
        ...(children ?? []).map(ofChild),
      ]}
      value={layoutOf(source)}
      onChange={(layout) => layout && onChange(withLayout(source, layout, table))}
    />
  );
}

function LineFields({ source, onChange }: Props) {
  const t = useT();
  const { lines } = source;
  const name = lines?.table ?? source.table;
  const table = useTables().data?.tables.find((one) => one.name === name);
  if (!lines || !table) return null;
  const set = (part: LineKeys) => onChange({ ...source, lines: { ...lines, ...part } });
  return (
    <Stack role="group" aria-label={t("lines")} gap="sm" className={classes.nested}>
      <Text fw={600}>{t("lines")}</Text>
      <div className={classes.fields}>
        <ExpressionField
          label={t("amount.line")}
          columns={typed(table, NUMBER)}
          value={lines.amount}
          onChange={(amount) => set({ amount })}
        />
        <ExpressionField
          label={t("lines.refund")}
          columns={typed(table, NUMBER)}
          value={lines.refund}
          onChange={(refund) => set({ refund })}
        />
      </div>
      {source.total && (
        <Text size="xs" c="dimmed">
          {t("lines.adjustment")}
        </Text>
      )}
      <RowsInput
        label={t("lines.where")}
        anyRow={t("where.all")}
        value={{ table: name, where: lines.where }}
        onChange={({ where }) => set({ where })}
      />
      <PropertyFields keys={lines} table={table} other={source} onChange={set} />
    </Stack>
  );
}

export function NoShowField({ source, onChange }: Props) {
  const t = useT();
  if (!source.table) return null;
  return (
    <Stack gap={0} mt="sm">
      <RowsInput
        label={t("noShow.where")}
        anyRow={t("noShow.none")}
        value={{ table: source.table, where: source.properties?.[NO_SHOW] }}
        onChange={({ where }) => onChange(withNoShow(source, where))}
      />
      <Text size="xs" c="dimmed">
        {t("noShow.help")}
      </Text>
    </Stack>
  );
}

/** Decides which source counts an order that two of them have. */
export function YieldField({ source, others, onChange }: Props & { others: SourceKeys[] }) {
  const t = useT();
  const tableName = useTableName();
  const names = new Set(
    others.map(sourceName).filter((name) => name && name !== sourceName(source)),
  );
  if (names.size === 0 || !source.table) return null;
  return (
    <Select
      mt="sm"
      label={t("yields")}
      placeholder={t("yields.both")}
      clearable
      clearButtonProps={{ "aria-label": t("yields.both") }}
      data={[...names].map((value) => ({
        value,
        label: t("yields.to", { source: tableName(value) }),
      }))}
      value={source.yields_to ?? null}
      onChange={(name) => onChange({ ...source, yields_to: name ?? undefined })}
    />
  );
}

export function SourceFields({ source, onChange, ofRefunds }: Props & { ofRefunds?: boolean }) {
  const t = useT();
  const f = useFormat();
  const tables =
    useTables().data?.tables.filter(({ kind }) => kind === "events" || kind === "keyed") ?? [];
  const table = tables.find(({ name }) => name === source.table);
  const set = (part: Partial<SourceKeys>) => onChange({ ...source, ...part });
  const layout = layoutOf(source);
  // The orders of a child table's lines are identified by their table's key.
  const isKeyedByParent = source.lines?.table && table?.kind === "keyed" && !source.occurrence;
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
            {layout === "plain" ? (
              <ExpressionField
                label={t("amount.line")}
                columns={typed(table, NUMBER)}
                value={source.amount}
                onChange={(amount) => set({ amount })}
              />
            ) : (
              <ExpressionField
                label={t("amount.total")}
                columns={typed(table, NUMBER)}
                value={source.total}
                onChange={(total) => set({ total: total ?? (source.lines ? undefined : "") })}
              />
            )}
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
          {!ofRefunds && <LayoutField {...{ source, table, onChange }} />}
          {!isKeyedByParent && (
            <MultiSelect
              searchable
              label={t("occurrence")}
              description={t("occurrence.help")}
              data={optionsOf(f, table.columns)}
              value={[source.occurrence ?? []].flat()}
              onChange={(key) => set({ occurrence: key.length > 0 ? key : undefined })}
            />
          )}
          <RowsInput
            label={t("where")}
            anyRow={t("where.all")}
            value={source}
            onChange={({ where }) => set({ where })}
          />
          {!ofRefunds && (source.amount || source.refunds || layout !== "plain") && (
            <RefundFields {...{ source, table, onChange }} />
          )}
          <PropertyFields keys={source} table={table} other={source.lines} onChange={onChange} />
          <LineFields key={layout} source={source} onChange={onChange} />
        </>
      )}
    </Stack>
  );
}
