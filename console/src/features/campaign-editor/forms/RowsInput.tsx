// Chooses an event with conditions on its details, and a column of its table.
import { Button, Group, Input, Select, Stack, Text, Textarea } from "@mantine/core";
import { useState } from "react";
import { isOrderAmount } from "@/api/businessEvents";
import {
  EventPicker,
  emptyRows,
  RowFilters,
  type RowSelection,
  rowsComplete,
  rowsToScalar,
} from "@/conditions";
import { useVocabulary } from "@/conditions/vocabulary";
import type { Rows } from "@/features/campaigns/spec";
import { GoalRows, useGoalRows } from "@/features/deliveries/MessageView";
import { ConditionDialog } from "@/features/delivery-form/ExpressionInput";
import { useT as useFormT } from "@/features/delivery-form/texts";
import { serverSyntax } from "@/features/tag-builder/syntax";
import { useCommon } from "@/i18n";
import { Loaded } from "@/ui/Loaded";
import { useT } from "../texts";

/** The kinds of table whose rows are events. */
const KINDS = ["business_event", "events", "keyed"];

interface Props {
  label: string;
  error?: string | false;
  /** Only the condition can change. Says what it means to have none. */
  anyRow?: string;
  value: Rows;
  onChange(rows: Rows): void;
}

function RowsDialog({ label, anyRow, value, onChange, onClose }: Props & { onClose(): void }) {
  const parsed = useGoalRows(value);
  const [edited, setEdited] = useState<RowSelection | undefined>(
    value.table ? undefined : emptyRows(),
  );
  const [typed, setTyped] = useState(value.where ?? "");
  async function apply() {
    if (!edited) return onChange({ table: value.table, where: typed || undefined });
    const condition = rowsToScalar(edited);
    onChange({ table: edited.table, where: condition && (await serverSyntax.printRow(condition)) });
  }
  return (
    <ConditionDialog
      title={label}
      complete={!edited || rowsComplete(edited)}
      onApply={apply}
      onClose={onClose}
    >
      <Loaded query={parsed} height={64}>
        {(saved) => {
          const rows = edited ?? saved;
          return rows ? (
            <Stack gap="xs" align="flex-start">
              <EventPicker
                table={anyRow && value.table}
                kinds={KINDS}
                value={rows}
                onChange={setEdited}
              />
              <RowFilters value={rows} onChange={setEdited} />
            </Stack>
          ) : (
            <Textarea
              aria-label={label}
              value={typed}
              onChange={({ target }) => setTyped(target.value)}
            />
          );
        }}
      </Loaded>
    </ConditionDialog>
  );
}

export function RowsInput(props: Props) {
  const { label, error, anyRow, value } = props;
  const [t, form, common] = [useT(), useFormT(), useCommon()];
  const [editing, setEditing] = useState(false);
  const isNew = !value.table && !anyRow;
  return (
    <Input.Wrapper label={label} error={error} labelElement="div">
      <Group gap="xs" wrap="nowrap" align="baseline">
        {anyRow && !value.where ? (
          <Text c="dimmed">{anyRow}</Text>
        ) : (
          !isNew && (
            <span>
              <GoalRows goal={value} />
            </span>
          )
        )}
        {/* One button for both states, so that it gets the focus back from the dialog. */}
        <Button
          variant={isNew ? "default" : "subtle"}
          size={isNew ? "sm" : "compact-sm"}
          flex="none"
          aria-label={isNew ? undefined : form("editField", { label })}
          onClick={() => setEditing(true)}
        >
          {isNew ? t("event.choose") : common("edit")}
        </Button>
      </Group>
      {editing && <RowsDialog {...props} onClose={() => setEditing(false)} />}
    </Input.Wrapper>
  );
}

interface ColumnProps {
  label: string;
  description: string;
  /** Says what it means to have no column. */
  placeholder: string;
  table: string;
  /** The types to offer. Default: those of keys. */
  types?: RegExp;
  value: string | undefined;
  onChange(column: string | undefined): void;
}

export function ColumnInput({
  table,
  types = /^(text|int)/,
  value,
  onChange,
  ...texts
}: ColumnProps) {
  const { f, tables } = useVocabulary();
  const columns = tables.get(table)?.columns ?? [];
  const keys = columns.filter(
    ({ name, type }) =>
      name === value || (types.test(type) && !isOrderAmount(tables.get(table), name)),
  );
  return (
    <Select
      {...texts}
      clearable
      clearButtonProps={{ "aria-label": texts.placeholder }}
      data={keys.map((column) => ({ value: column.name, label: f.name(column) }))}
      value={value ?? null}
      onChange={(column) => onChange(column ?? undefined)}
    />
  );
}
