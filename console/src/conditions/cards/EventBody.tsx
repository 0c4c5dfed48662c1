// Conditions on a person's rows: "did" or "did not do", and the change between two periods.
import { Checkbox } from "@mantine/core";
import type { Edit } from "../context";
import { reveal } from "../focus";
import { ColumnSelect } from "../inputs/ColumnSelect";
import { EventPicker } from "../inputs/EventPicker";
import { CLOCK_UNITS, LengthInput } from "../inputs/LengthInput";
import { AddFilter, FilterLines } from "../inputs/RowFilters";
import { TestInput } from "../inputs/TestInput";
import { TimeWindowInput } from "../inputs/TimeWindowInput";
import { Phrase, Sentence, TokenInput, TokenSelect } from "../inputs/Token";
import { changeGap } from "../model/gaps";
import { passes } from "../model/histogram";
import { AGGREGATES, CHANGES } from "../model/toTree";
import type { Aggregate, EventCard, GrowthCard, Measure, RowSelection, Test } from "../model/types";
import { verbWords } from "../sentences";
import { useT } from "../texts";
import { useVocabulary } from "../vocabulary";
import { Note } from "./CardStatus";
import type { BodyProps } from "./TagBody";

const ALL_AGGREGATES = Object.keys(AGGREGATES) as Aggregate[];
/** Aggregates that are 0, and not null, for a person without rows. */
const ZERO_WHEN_EMPTY: Aggregate[] = ["count", "sum", "distinct"];

interface MeasureProps {
  card: string;
  rows: RowSelection;
  /** Absent: at least once. */
  value?: Measure;
  optional?: boolean;
  onChange(measure: Measure | undefined): void;
}

function MeasureInput({ card, rows, value, optional, onChange }: MeasureProps) {
  const t = useT();
  function choose(aggregate: Aggregate | "once") {
    // Only a distinct count accepts columns that are not numbers.
    const column =
      value?.aggregate === "distinct" && aggregate !== "distinct" ? "" : (value?.column ?? "");
    onChange(aggregate === "once" ? undefined : { aggregate, column });
    reveal(card, "input");
  }
  const aggregate = (
    <TokenSelect<Aggregate | "once">
      label={t("field.measure")}
      value={value?.aggregate ?? "once"}
      values={optional ? ["once", ...ALL_AGGREGATES] : ALL_AGGREGATES}
      words={(each) => t(`measure.${each}`)}
      onChange={choose}
    />
  );
  if (!value || value.aggregate === "count") return aggregate;
  const column = (
    <ColumnSelect
      table={rows.table}
      events={rows.events}
      value={value.column}
      numeric={value.aggregate !== "distinct"}
      onChange={(name) => onChange({ ...value, column: name })}
    />
  );
  return t.rich("measure.of", { aggregate, column });
}

export function EventBody({ card, onChange }: BodyProps<EventCard>) {
  const v = useVocabulary();
  const { t } = v;
  const { did, rows, window, having } = card;
  const timeless = (table: string) => v.tables.get(table)?.time === "";
  const setRows: Edit<RowSelection> = (next, change) => {
    const moved = next.table !== rows.table && {
      having: having && { ...having, column: "" },
      window: timeless(next.table) ? { kind: "all" as const } : window,
    };
    onChange({ ...card, ...moved, rows: next }, change);
  };
  function setMeasure(measure: Measure | undefined) {
    const isCount = measure?.aggregate === "count" || measure?.aggregate === "distinct";
    const test: Test = having?.test ?? { op: "ge", type: "number", values: isCount ? ["2"] : [] };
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
        onChange={(next, change) => onChange({ ...card, window: next }, change)}
      />
    ),
  };
  return (
    <>
      <Sentence>
        {t.rich("card.event", parts)}
        <AddFilter value={rows} onChange={setRows} />
      </Sentence>
      <FilterLines value={rows} onChange={setRows} />
      {did && having && ZERO_WHEN_EMPTY.includes(having.aggregate) && passes(having.test, 0) && (
        <Note>{t("event.includesNever")}</Note>
      )}
    </>
  );
}

export function GrowthBody({ card, onChange }: BodyProps<GrowthCard>) {
  const t = useT();
  const { rows, measure } = card;
  const setRows: Edit<RowSelection> = (next, change) =>
    onChange(
      {
        ...card,
        rows: next,
        measure: next.table === rows.table ? measure : { ...measure, column: "" },
      },
      change,
    );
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
        onChange={(period, change) => onChange({ ...card, period }, change)}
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
