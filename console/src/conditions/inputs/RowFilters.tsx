// Edits the column filters of a row selection.
import { ActionIcon } from "@mantine/core";
import { ListFilter, X } from "lucide-react";
import { Fragment } from "react";
import { hasSeveralLines, isOrderAmount, NET_AMOUNT, ORDER_AMOUNT } from "@/api/businessEvents";
import type { Change, Edit } from "../context";
import { reveal } from "../focus";
import { opposite } from "../model/edit";
import { nodeId } from "../model/ids";
import { fieldKind } from "../model/operators";
import type { RowFilter, RowSelection } from "../model/types";
import { defaultTest } from "../model/valueTest";
import { useT } from "../texts";
import { findColumn, useVocabulary } from "../vocabulary";
import { ColumnSelect } from "./ColumnSelect";
import classes from "./Inputs.module.css";
import { TestInput } from "./TestInput";
import { Sentence, Token } from "./Token";

interface Props {
  value: RowSelection;
  onChange: Edit<RowSelection>;
}

/** The filters, one to a line, and the button that adds one. */
export function RowFilters(props: Props) {
  return (
    <div>
      <FilterLines {...props} />
      <AddFilter {...props} />
    </div>
  );
}

export function AddFilter({ value, onChange }: Props) {
  const t = useT();
  if (!value.table) return null;
  return (
    <ColumnSelect
      table={value.table}
      events={value.events}
      value=""
      token={{
        label: undefined,
        tone: "action",
        icon: ListFilter,
        text: t("addFilter"),
        unfilled: false,
      }}
      onChange={(column, kind) => {
        const filter = { id: nodeId(), column, test: defaultTest(kind) };
        onChange({ ...value, filters: [...value.filters, filter] });
        reveal(filter.id, "input");
      }}
    />
  );
}

export function FilterLines({ value, onChange }: Props) {
  const v = useVocabulary();
  const { t } = v;
  const { table, events, match, filters } = value;
  const replace = (id: string, by: RowFilter[], change?: Change) =>
    onChange(
      { ...value, filters: filters.flatMap((each) => (each.id === id ? by : [each])) },
      change,
    );
  const event = v.events.get(table);
  const hasOrderAmount =
    event && isOrderAmount(v.tables.get(table), ORDER_AMOUNT) && hasSeveralLines(event, v.tables);
  if (filters.length === 0) return null;
  return (
    <div className={classes.filters}>
      {filters.map((filter, index) => {
        const declared = findColumn(v, table, filter.column);
        return (
          <Fragment key={filter.id}>
            {index === 0 ? (
              <span className={classes.lead}>{t("where")}</span>
            ) : (
              <Token
                tone="action"
                text={t(match)}
                title={t(`junction.${match}`)}
                onClick={() => onChange({ ...value, match: opposite(match) })}
              />
            )}
            <div data-node={filter.id}>
              <Sentence>
                <ColumnSelect
                  table={table}
                  events={events}
                  value={filter.column}
                  onChange={(column, kind) =>
                    column === filter.column ||
                    replace(filter.id, [{ ...filter, column, test: defaultTest(kind) }])
                  }
                />
                <TestInput
                  test={filter.test}
                  kind={declared && fieldKind(declared.type)}
                  source={{ table, column: declared?.name ?? filter.column, events }}
                  onChange={(test, change) => replace(filter.id, [{ ...filter, test }], change)}
                />
                {hasOrderAmount && ["amount", NET_AMOUNT].includes(filter.column) && (
                  <Token
                    tone="action"
                    text={t("wholeOrder")}
                    onClick={() => replace(filter.id, [{ ...filter, column: ORDER_AMOUNT }])}
                  />
                )}
                <ActionIcon
                  variant="subtle"
                  color="gray"
                  size={24}
                  aria-label={t("removeFilter")}
                  onClick={() => replace(filter.id, [])}
                >
                  <X size={14} />
                </ActionIcon>
              </Sentence>
            </div>
          </Fragment>
        );
      })}
    </div>
  );
}
