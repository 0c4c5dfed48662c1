// Chooses the events and filters of a step, and names a choice in words.
import { Button } from "@mantine/core";
import { useLoad } from "@/api";
import { textOf } from "@/api/people";
import { EventPicker, emptyRows } from "@/conditions";
import { AddFilter, FilterLines } from "@/conditions/inputs/RowFilters";
import { Sentence } from "@/conditions/inputs/Token";
import { rowsWords } from "@/conditions/sentences";
import { useVocabulary } from "@/conditions/vocabulary";
import { CodeBlock } from "@/ui/CodeBlock";
import { type EventRows, existsOf } from "./rows";
import { useT } from "./texts";

interface Props {
  value: EventRows;
  onChange(rows: EventRows): void;
  /** Offers only this table's events. */
  table?: string;
}

export function RowsInput({ value, onChange, table }: Props) {
  if (value.formula) return <Formula value={value} onChange={onChange} />;
  return (
    <div>
      <Sentence>
        <EventPicker value={value} onChange={onChange} table={table} timed />
        <AddFilter value={value} onChange={onChange} />
      </Sentence>
      <FilterLines value={value} onChange={onChange} />
    </div>
  );
}

function Formula({ value, onChange }: Props) {
  const t = useT();
  const text = useLoad(["print", value.formula], ({ signal }) =>
    textOf({ tree: existsOf(value) }, { signal }),
  );
  return (
    <div>
      <CodeBlock>{text.data ?? ""}</CodeBlock>
      <Button
        variant="subtle"
        size="compact-sm"
        mt={4}
        onClick={() => onChange(emptyRows(value.table))}
      >
        {t("formula.replace")}
      </Button>
    </div>
  );
}

export function useRowsName(): (rows: EventRows) => string {
  const [t, vocabulary] = [useT(), useVocabulary()];
  return (rows) =>
    rows.formula ? t("formula") : rowsWords(vocabulary, rows, rows.events.length === 0);
}
