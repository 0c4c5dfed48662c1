// Chooses a business event or, as the advanced choice, a table and its events.
import { Button } from "@mantine/core";
import { Table2 } from "lucide-react";
import { useState } from "react";
import { isBusinessEvent } from "@/api/businessEvents";
import { Definition } from "@/features/business-events/Definition";
import type { Edit } from "../context";
import { emptyRows } from "../model/rows";
import type { RowSelection } from "../model/types";
import { eventOptions } from "../picker/entries";
import { eventsWords } from "../sentences";
import { useT } from "../texts";
import { useDescriptions, useVocabulary } from "../vocabulary";
import classes from "./Inputs.module.css";
import { SearchableList } from "./SearchableList";
import { TokenPanel } from "./Token";
import { toggled } from "./ValuesInput";

interface Props {
  value: RowSelection;
  onChange: Edit<RowSelection>;
  /** Offers only this table's events. */
  table?: string;
  /** Offers only tables that have a time column. */
  timed?: boolean;
  /** Offers only tables of these kinds. */
  kinds?: readonly string[];
}

export function EventPicker(props: Props) {
  const v = useVocabulary();
  const { value, table } = props;
  return (
    <>
      <TokenPanel
        label={v.t("field.event")}
        tone="subject"
        text={value.table ? eventsWords(v, value, !table) : v.t("choose.event")}
        unfilled={!value.table}
      >
        {(close) => <EventList {...props} onDone={close} />}
      </TokenPanel>
      {!table && <Definition event={value.table} />}
    </>
  );
}

export function ShowTables({ onClick }: { onClick(): void }) {
  const t = useT();
  return (
    <div className={classes.footer}>
      <Button
        variant="subtle"
        size="compact-sm"
        leftSection={<Table2 size={14} />}
        onClick={onClick}
      >
        {t("picker.tables")}
      </Button>
    </div>
  );
}

function EventList({ value, onChange, table, timed, kinds, onDone }: Props & { onDone(): void }) {
  const v = useVocabulary();
  const [several, setSeveral] = useState(value.events.length > 1);
  const tables = [...v.tables.values()].filter((each) =>
    table ? each.name === table : (!timed || each.time) && (!kinds || kinds.includes(each.kind)),
  );
  const [showsTables, setShowsTables] = useState(
    Boolean(value.table) && !v.events.has(value.table),
  );
  const hidesTables = !showsTables && tables.some(isBusinessEvent);
  const described = useDescriptions(tables.filter((each) => each.event).map((each) => each.name));
  const options = eventOptions(v, tables, described.data).map((option) => {
    const chosen =
      option.event === undefined ? value.events.length === 0 : value.events.includes(option.event);
    return {
      ...option,
      icon: undefined,
      checked: several ? option.table === value.table && chosen : undefined,
    };
  });

  function pick({ table: picked, event }: (typeof options)[number]) {
    if (!several) onDone();
    // Filters name columns, so they cannot follow to another table.
    if (picked !== value.table) onChange(emptyRows(picked, event));
    else if (event === undefined) onChange({ ...value, events: [] });
    else onChange({ ...value, events: several ? toggled(value.events, event) : [event] });
  }
  return (
    <>
      <SearchableList
        label={v.t("field.event")}
        options={options}
        listed={hidesTables ? options.filter((option) => v.events.has(option.table)) : options}
        onPick={pick}
        loading={v.loading}
        error={v.error ?? described.error}
      />
      {hidesTables ? (
        !table && <ShowTables onClick={() => setShowsTables(true)} />
      ) : (
        <div className={classes.footer}>
          <Button
            variant="subtle"
            size="compact-sm"
            onClick={several ? onDone : () => setSeveral(true)}
          >
            {v.t(several ? "values.done" : "values.several")}
          </Button>
        </div>
      )}
    </>
  );
}
