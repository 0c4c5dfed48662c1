// The settings of an event analysis.
import { Anchor, Checkbox, Group, SegmentedControl, Select, TextInput } from "@mantine/core";
import { readAt } from "@/api";
import { isBusinessEvent, isOrderAmount, useMetrics } from "@/api/businessEvents";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { EventPicker } from "@/conditions";
import { AddFilter, FilterLines } from "@/conditions/inputs/RowFilters";
import { Sentence } from "@/conditions/inputs/Token";
import { useVocabulary } from "@/conditions/vocabulary";
import { FormPart, type FormProps } from "@/features/analysis/AnalysisPage";
import { AudiencePart } from "@/features/analysis/AudiencePart";
import { RowsInput } from "@/features/analysis/RowsInput";
import type { EventRows } from "@/features/analysis/rows";
import { WeekStartSelect } from "@/features/analysis/WeekStartSelect";
import { MetricPicker } from "@/features/business-events/MetricPicker";
import { useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { defaultMetrics, type EventForm, LENGTHS, onTable, timeColumns } from "./form";
import {
  isNumeric,
  MEASURES,
  type Measure,
  needsColumn,
  type Settings,
  UNITS,
  type Unit,
  withoutRange,
} from "./query";
import { useT } from "./texts";

const GROUPS = [5, 10, 20, 50];
const GROUPS_DEFAULT = 10;
const BUYERS = "buyers";
const DAY_US = 86_400_000_000n;

interface PartProps {
  table?: Table;
  settings: Settings;
  onChange(settings: Settings): void;
}

interface Option {
  value: string;
  label: string;
}

/** A saved view can have a value that the form does not offer. */
function including(options: Option[], value: string | undefined, label = value): Option[] {
  const isMissing = value && !options.some((option) => option.value === value);
  return isMissing ? [...options, { value, label: label ?? value }] : options;
}

export function Editor({ form, onChange }: FormProps<EventForm>) {
  const [t, { tables }] = [useT(), useVocabulary()];
  const metrics = useMetrics();
  const { rows, settings } = form;
  const setRows = (next: EventRows) =>
    onChange({
      ...form,
      rows: next,
      settings:
        next.table === rows.table ? settings : onTable(settings, tables.get(next.table), metrics),
    });
  const part: PartProps = {
    table: tables.get(rows.table),
    settings,
    onChange: (next) => onChange({ ...form, settings: next }),
  };
  return (
    <>
      <FormPart title={t("rows")}>
        {rows.formula ? (
          <RowsInput value={rows} onChange={setRows} />
        ) : (
          <div>
            <Sentence>
              <EventPicker value={rows} onChange={setRows} />
              <AddFilter value={rows} onChange={setRows} />
            </Sentence>
            <FilterLines value={rows} onChange={setRows} />
          </div>
        )}
      </FormPart>
      {settings.metrics ? <MetricsPart {...part} /> : <MeasurePart {...part} />}
      <TimePart {...part} />
      <SplitPart {...part} />
      <AudiencePart
        value={form.audience}
        onChange={(audience) => onChange({ ...form, audience })}
      />
    </>
  );
}

function MetricsPart({ table, settings, onChange }: PartProps) {
  const t = useT();
  return (
    <FormPart title={t("metrics")}>
      <MetricPicker
        event={table?.name}
        value={settings.metrics ?? []}
        onChange={(metrics) => onChange({ ...settings, metrics })}
      />
      <Anchor
        component="button"
        size="xs"
        ta="left"
        onClick={() => onChange({ ...settings, metrics: undefined })}
      >
        {t("metrics.custom")}
      </Anchor>
    </FormPart>
  );
}

function MeasurePart({ table, settings, onChange }: PartProps) {
  const [t, f] = [useT(), useFormat()];
  const { measure = "count", column } = settings;
  const known = useMetrics();
  const event = isBusinessEvent(table) ? table?.name : undefined;
  const numbers =
    table?.columns.filter((one) => isNumeric(one) && !isOrderAmount(table, one.name)) ?? [];
  function choose(next: Measure) {
    const proposed = column ?? (numbers.length === 1 ? numbers[0]?.name : undefined);
    onChange({ ...settings, measure: next, column: needsColumn(next) ? proposed : undefined });
  }
  const options = numbers.map((one) => ({ value: one.name, label: f.name(one) }));
  return (
    <FormPart
      title={t("measure")}
      hint={event ? t("measure.event.hint") : t(`measure.${measure}.hint`)}
    >
      <SegmentedControl
        aria-label={t("measure")}
        value={measure}
        onChange={(next) => choose(next as Measure)}
        data={(Object.keys(MEASURES) as Measure[]).map((value) => ({
          value,
          label: t(`measure.${value}`),
          disabled: needsColumn(value) && numbers.length === 0 && !column,
        }))}
      />
      {needsColumn(measure) && (
        <Select
          aria-label={t("column")}
          placeholder={t("column")}
          value={column ?? null}
          data={including(options, column)}
          onChange={(next) => next && onChange({ ...settings, column: next })}
        />
      )}
      {event && (
        <Anchor
          component="button"
          size="xs"
          ta="left"
          onClick={() =>
            onChange({
              ...settings,
              metrics: defaultMetrics(event, known),
              measure: undefined,
              column: undefined,
            })
          }
        >
          {t("metrics.defined")}
        </Anchor>
      )}
    </FormPart>
  );
}

function TimePart({ table, settings, onChange }: PartProps) {
  const [t, f] = [useT(), useFormat()];
  const { period = "day", from, to, time } = settings;
  const times = timeColumns(table).map((one) => ({ value: one.name, label: f.name(one) }));
  const setPeriod = (next: Unit) => onChange({ ...settings, period: next, periods: undefined });
  const date = (key: "from" | "to") => (
    <TextInput
      type="date"
      aria-label={t(key)}
      value={settings[key] ?? ""}
      error={from !== undefined && !!to && from > to}
      onChange={({ currentTarget: { value } }) =>
        onChange({ ...settings, [key]: key === "to" ? value || undefined : value })
      }
    />
  );
  return (
    <FormPart title={t("time")}>
      <Group gap="xs" wrap="nowrap">
        <SegmentedControl
          flex="none"
          aria-label={t("unit")}
          value={period}
          onChange={(next) => setPeriod(next as Unit)}
          data={(Object.keys(UNITS) as Unit[]).map((value) => ({
            value,
            label: t(`unit.${value}`),
          }))}
        />
        <RangeSelect settings={settings} onChange={onChange} />
      </Group>
      {period === "week" && (
        <WeekStartSelect
          value={settings.week_start}
          onChange={(week_start) => onChange({ ...settings, week_start })}
        />
      )}
      {from !== undefined && (
        <Group gap="xs" grow wrap="nowrap">
          {date("from")}
          {date("to")}
        </Group>
      )}
      {!isBusinessEvent(table) && (times.length > 1 || time) && (
        <Select
          label={t("time.column")}
          value={time ?? table?.time}
          data={including(times, time)}
          onChange={(next) =>
            next && onChange({ ...settings, time: next === table?.time ? undefined : next })
          }
        />
      )}
      <Checkbox
        label={t("compare")}
        checked={settings.compare ?? false}
        onChange={() => onChange({ ...settings, compare: !settings.compare })}
      />
    </FormPart>
  );
}

function RangeSelect({ settings, onChange }: PartProps) {
  const [t, f] = [useT(), useFormat()];
  const { period = "day", days, from, to } = settings;
  const periods = settings.periods ?? LENGTHS[period][1];
  const options = LENGTHS[period].map((count) => ({
    value: String(count),
    label: t(`last.${period}`, { count }),
  }));
  const length = days ? t("last.day", { count: days }) : t(`last.${period}`, { count: periods });
  const value = from !== undefined ? "dates" : days || to ? "saved" : String(periods);

  async function choose(next: string) {
    if (next !== "dates") return onChange({ ...withoutRange(settings), periods: Number(next) });
    const { asOfUnixUs } = await readAt();
    const length = { day: 30n, week: 84n, month: 365n }[period];
    const first = f.date(asOfUnixUs - (length - 1n) * DAY_US);
    onChange({ ...withoutRange(settings), from: first, to: f.date(asOfUnixUs) });
  }
  return (
    <Select
      flex={1}
      aria-label={t("range")}
      value={value}
      data={including(
        [...options, { value: "dates", label: t("range.dates") }],
        value,
        to ? t("range.until", { length, to }) : length,
      )}
      onChange={(next) => next && next !== value && void choose(next)}
    />
  );
}

function SplitPart({ table, settings, onChange }: PartProps) {
  const [t, { f, tags }, values] = [useT(), useVocabulary(), useTagValues()];
  const { split_column: column, split_tag: tag, groups = GROUPS_DEFAULT } = settings;
  const unique = [...tags.values()].filter(({ text }) => text).map(({ source }) => source);
  const isIdentifying = (name: string) =>
    (isBusinessEvent(table) && name === "occurrence") ||
    table?.key.join() === name ||
    table?.identifiers.some((one) => one.column === name) ||
    unique.includes(`${table?.name}.${name}`);
  const columns = (table?.columns ?? [])
    .filter(
      ({ name, type }) =>
        ["text", "int", "bool"].includes(type) &&
        !isIdentifying(name) &&
        !isOrderAmount(table, name),
    )
    .map((one) => ({ value: `column:${one.name}`, label: f.name(one) }));
  const categories = [...tags.values()]
    .filter(({ name, kind }) => ["category", "bool"].includes(kind) && !values.isUnique(name))
    .map((one) => ({ value: `tag:${one.name}`, label: f.name(one) }));
  function choose(next: string | null) {
    const [kind, name] = next?.split(":") ?? [];
    onChange({
      ...settings,
      split_column: kind === "column" ? name : undefined,
      split_tag: kind === "tag" ? name : undefined,
      split_buyers: kind === BUYERS || undefined,
      // Most tags have few values, which should all be shown.
      groups: kind === "column" ? (settings.groups ?? GROUPS[0]) : undefined,
    });
  }
  const buyers = isBusinessEvent(table) ? [{ value: BUYERS, label: t("split.buyers") }] : [];
  const chosen = column ? `column:${column}` : tag && `tag:${tag}`;
  const top = (count: number) => ({ value: String(count), label: t("split.top", { count }) });
  return (
    <FormPart
      title={t("split")}
      hint={settings.split_buyers ? t("split.buyersHint") : tag && t("split.tagHint")}
    >
      <Group gap="xs" wrap="nowrap">
        <Select
          flex={1}
          searchable
          clearable
          aria-label={t("split")}
          placeholder={t("split.none")}
          nothingFoundMessage={t("split.missing")}
          clearButtonProps={{ "aria-label": t("split.clear") }}
          value={settings.split_buyers ? BUYERS : chosen || null}
          data={[
            ...buyers,
            {
              group: t("split.columns"),
              items: including(columns, column && `column:${column}`, column),
            },
            { group: t("split.tags"), items: including(categories, tag && `tag:${tag}`, tag) },
          ]}
          onChange={choose}
        />
        {(column || tag) && (
          <Select
            w={104}
            aria-label={t("split.groups")}
            value={String(groups)}
            data={including(GROUPS.map(top), String(groups), top(groups).label)}
            onChange={(next) => next && onChange({ ...settings, groups: Number(next) })}
          />
        )}
      </Group>
    </FormPart>
  );
}
