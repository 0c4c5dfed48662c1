// Conditions on a person's rows: "did" or "did not do", and the change between two periods.
import { Checkbox } from "@mantine/core";
import { isOrderAmount, readsOnly } from "@/api/businessEvents";
import type { Edit } from "../context";
import { reveal } from "../focus";
import { ColumnSelect } from "../inputs/ColumnSelect";
import { EventPicker } from "../inputs/EventPicker";
import { CLOCK_UNITS, LengthInput } from "../inputs/LengthInput";
import { AddFilter, FilterLines } from "../inputs/RowFilters";
import { TestInput } from "../inputs/TestInput";
import { TimeWindowInput } from "../inputs/TimeWindowInput";
import { Phrase, Sentence, TokenInput, TokenMenu, TokenSelect } from "../inputs/Token";
import { changeGap } from "../model/gaps";
import { passes } from "../model/histogram";
import { measureFor, periodFor, windowFor } from "../model/source";
import { CHANGES } from "../model/toTree";
import type { Aggregate, EventCard, GrowthCard, Measure, RowSelection, Test } from "../model/types";
import { aggregateWords, verbWords } from "../sentences";
import { isStateTable, useVocabulary, type Vocabulary } from "../vocabulary";
import { Note } from "./CardStatus";
import type { BodyProps } from "./TagBody";

const OF_TABLES: Aggregate[] = ["count", "sum", "avg", "max", "min", "distinct"];
const OF_LINES: Aggregate[] = ["sum", "distinct", "max", "min"];
/** Built-in metrics that count people, repeat `count`, or are judged for each period of a chart. */
const NOT_PER_PERSON =
  /\.(people|buyers|repeat_buyers|repeat_rate|orders|(new|returning)_buyer(s|_sales))$/;

const isCount = ({ aggregate, column }: Measure) =>
  aggregate === "count" ||
  aggregate === "distinct" ||
  (aggregate === "metric" && column.endsWith(".count"));

const isExtreme = ({ aggregate }: Measure) => aggregate === "max" || aggregate === "min";

/** Whether a measure is 0, and not null, for a person without rows. */
const isZeroWhenEmpty = (measure: Measure) =>
  isCount(measure) ||
  measure.aggregate === "sum" ||
  /\.(sales|net_sales|refunds)$/.test(measure.column);

function measuresOf(v: Vocabulary, table: string): Measure[] {
  const plain = (aggregate: Aggregate) => ({ aggregate, column: "" });
  if (!v.events.has(table)) return OF_TABLES.map(plain);
  const metrics = [...v.metrics.values()]
    .filter((metric) => readsOnly(metric, table) && !NOT_PER_PERSON.test(metric.name))
    .map(({ name }): Measure => ({ aggregate: "metric", column: name }));
  return [...metrics, ...OF_LINES.map(plain)];
}

interface MeasureProps {
  card: string;
  rows: RowSelection;
  /** Absent: at least once. */
  value?: Measure;
  optional?: boolean;
  onChange(measure: Measure | undefined): void;
}

function MeasureInput({ card, rows, value, optional, onChange }: MeasureProps) {
  const v = useVocabulary();
  const { t } = v;
  function choose(next: Measure | undefined) {
    // Only a distinct count accepts columns that are not numbers.
    const keepsColumn =
      value &&
      next &&
      next.aggregate !== "metric" &&
      value.aggregate !== "metric" &&
      (value.aggregate !== "distinct" || next.aggregate === "distinct") &&
      (isExtreme(next) || !isOrderAmount(v.tables.get(rows.table), value.column));
    onChange(keepsColumn ? { ...next, column: value.column } : next);
    reveal(card, "input");
  }
  const once = t(isStateTable(v, rows.table) ? "state.once" : "measure.once");
  const words = (each?: Measure) => (each ? aggregateWords(v, rows.table, each) : once);
  const choices = () =>
    [...(optional ? [undefined] : []), ...measuresOf(v, rows.table)].map((each) => ({
      value: each,
      text: words(each),
    }));
  const aggregate = (
    <TokenMenu<Measure | undefined>
      label={t("field.measure")}
      text={words(value)}
      choices={choices}
      isChosen={(each) => words(each) === words(value)}
      onChange={choose}
    />
  );
  if (!value || value.aggregate === "count" || value.aggregate === "metric") return aggregate;
  const column = (
    <ColumnSelect
      table={rows.table}
      events={rows.events}
      value={value.column}
      numeric={value.aggregate !== "distinct"}
      extreme={isExtreme(value)}
      onChange={(name) => onChange({ ...value, column: name })}
    />
  );
  return t.rich("measure.of", { aggregate, column });
}

export function EventBody({ card, onChange }: BodyProps<EventCard>) {
  const v = useVocabulary();
  const { t } = v;
  const { did, rows, window, having } = card;
  const timeless = (table: string) => v.tables.get(table)?.time === "" || isStateTable(v, table);
  const setRows: Edit<RowSelection> = (next, change) => {
    const source = v.tables.get(next.table);
    const moved = next.table !== rows.table && {
      having: having && { ...having, ...measureFor(source, having) },
      window: timeless(next.table) ? { kind: "all" as const } : windowFor(source, window),
    };
    onChange({ ...card, ...moved, rows: next }, change);
  };
  function setMeasure(measure: Measure | undefined) {
    const values = measure && isCount(measure) ? ["2"] : [];
    const test: Test = having?.test ?? { op: "ge", type: "number", values };
    onChange({ ...card, having: measure && { ...measure, test } });
  }
  const parts = {
    verb: (
      <TokenSelect
        label={t("field.verb")}
        value={did ? "did" : "didNot"}
        values={["did", "didNot"]}
        words={(verb) => verbWords(v, rows.table, verb === "did")}
        onChange={(verb) => onChange({ ...card, did: verb === "did" })}
      />
    ),
    rows: <EventPicker value={rows} onChange={setRows} />,
    having: did && (having || v.tables.get(rows.table)?.kind !== "attributes") && (
      <Phrase>
        <MeasureInput card={card.id} rows={rows} value={having} optional onChange={setMeasure} />
        {having && (
          <TestInput
            test={having.test}
            required
            onChange={(test, change) => onChange({ ...card, having: { ...having, test } }, change)}
          />
        )}
      </Phrase>
    ),
    window: !(timeless(rows.table) && window.kind === "all") && (
      <TimeWindowInput
        value={window}
        onChange={(next, change) =>
          onChange({ ...card, window: windowFor(v.tables.get(rows.table), next) }, change)
        }
      />
    ),
  };
  return (
    <>
      <Sentence>
        {t.rich(isStateTable(v, rows.table) ? "card.state" : "card.event", parts)}
        <AddFilter value={rows} onChange={setRows} />
      </Sentence>
      <FilterLines value={rows} onChange={setRows} />
      {did && having && isZeroWhenEmpty(having) && passes(having.test, 0) && (
        <Note>{t("event.includesNever")}</Note>
      )}
    </>
  );
}

export function GrowthBody({ card, onChange }: BodyProps<GrowthCard>) {
  const { t, tables } = useVocabulary();
  const { rows, measure } = card;
  const setRows: Edit<RowSelection> = (next, change) => {
    const source = tables.get(next.table);
    const moved = next.table !== rows.table && {
      measure: measureFor(source, measure),
      period: periodFor(source, card.period),
    };
    onChange({ ...card, ...moved, rows: next }, change);
  };
  const parts = {
    rows: <EventPicker value={rows} onChange={setRows} timed />,
    measure: (
      <MeasureInput
        card={card.id}
        rows={rows}
        value={measure}
        onChange={(next) => onChange({ ...card, measure: next ?? measure })}
      />
    ),
    period: (
      <LengthInput
        value={card.period}
        units={CLOCK_UNITS}
        onChange={(period, change) =>
          onChange({ ...card, period: periodFor(tables.get(rows.table), period) }, change)
        }
      />
    ),
    against: (
      <TokenSelect
        label={t("field.against")}
        value={card.against}
        values={["previous", "lastYear"]}
        words={(each) => t(`growth.${each}`)}
        onChange={(against) => onChange({ ...card, against })}
      />
    ),
    change: (
      <TokenSelect
        label={t("field.change")}
        value={card.change}
        values={Object.keys(CHANGES) as GrowthCard["change"][]}
        words={(each) => t(`growth.${each}`)}
        onChange={(change) => onChange({ ...card, change })}
      />
    ),
    percent: (
      <Phrase>
        <TokenInput
          label={t("field.percent")}
          type="number"
          value={card.percent}
          invalid={!!changeGap(card)}
          onChange={(percent, change) => onChange({ ...card, percent }, change)}
        />
        %
      </Phrase>
    ),
  };
  return (
    <>
      <Sentence>
        {t.rich("card.growth", parts)}
        <AddFilter value={rows} onChange={setRows} />
      </Sentence>
      <FilterLines value={rows} onChange={setRows} />
      <Note>
        {!card.fromZero && t("growth.zeroSkipped")}
        {(card.fromZero || card.change.startsWith("up")) && (
          <Checkbox
            size="xs"
            label={t("growth.fromZero")}
            checked={card.fromZero}
            onChange={(event) => onChange({ ...card, fromZero: event.currentTarget.checked })}
          />
        )}
      </Note>
    </>
  );
}
