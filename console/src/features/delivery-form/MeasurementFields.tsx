// The hold-out group and the goal of a delivery or campaign.
import { Button, Group, Input, NumberInput, Select, Stack, Textarea } from "@mantine/core";
import { useState } from "react";
import {
  hasAmounts,
  isBusinessEvent,
  NET_AMOUNT,
  readsTable,
  useBusinessEvents,
  useRowSources,
} from "@/api/businessEvents";
import {
  EventPicker,
  RowFilters,
  type RowSelection,
  rowsComplete,
  rowsToScalar,
} from "@/conditions";
import { Definition } from "@/features/business-events/Definition";
import { GoalRows, useGoalRows } from "@/features/deliveries/MessageView";
import { DEFAULT_WINDOW, type Goal, type Measurement } from "@/features/deliveries/spec";
import { serverSyntax } from "@/features/tag-builder/syntax";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { Warnings } from "@/ui/Warnings";
import { ConditionDialog } from "./ExpressionInput";
import { SpanInput } from "./SpanInput";
import { useT } from "./texts";

interface GoalProps {
  goal: Goal;
  onChange(part: Partial<Goal>): void;
}

function RowsDialog({ goal, onChange, onClose }: GoalProps & { onClose(): void }) {
  const [t, parsed] = [useT(), useGoalRows(goal)];
  const [edited, setEdited] = useState<RowSelection>();
  const [typed, setTyped] = useState(goal.where ?? "");
  async function apply() {
    const condition = edited && rowsToScalar(edited);
    onChange({
      where: edited ? condition && (await serverSyntax.printRow(condition)) : typed || undefined,
    });
  }
  return (
    <ConditionDialog
      title={t("goal.rows")}
      complete={!edited || rowsComplete(edited)}
      onApply={apply}
      onClose={onClose}
    >
      <Loaded query={parsed} height={64}>
        {(rows) =>
          rows ? (
            <Stack gap="xs" align="flex-start">
              <EventPicker table={goal.table} value={edited ?? rows} onChange={setEdited} />
              <RowFilters value={edited ?? rows} onChange={setEdited} />
            </Stack>
          ) : (
            <Textarea
              aria-label={t("goal.rows")}
              value={typed}
              onChange={({ target }) => setTyped(target.value)}
            />
          )
        }
      </Loaded>
    </ConditionDialog>
  );
}

function GoalFields({ goal, onChange }: GoalProps) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const [editing, setEditing] = useState(false);
  const table = useRowSources().data?.tables.find(({ name }) => name === goal.table);
  const isMoney = hasAmounts(table);
  const numbers = (table?.columns ?? []).filter(({ name, type }) =>
    isMoney ? [NET_AMOUNT, "amount", goal.value].includes(name) : /^(int|float|decimal)/.test(type),
  );
  return (
    <>
      <Input.Wrapper label={t("goal.rows")} labelElement="div">
        <Group gap="xs" wrap="nowrap" align="baseline">
          <span>
            <GoalRows goal={goal} /> <Definition event={goal.table} />
          </span>
          <Button
            variant="subtle"
            size="compact-sm"
            flex="none"
            aria-label={t("editField", { label: t("goal.rows") })}
            onClick={() => setEditing(true)}
          >
            {common("edit")}
          </Button>
        </Group>
      </Input.Wrapper>
      <Group align="flex-end">
        <SpanInput
          label={t("goal.within")}
          value={goal.within ?? DEFAULT_WINDOW}
          onChange={(within) => onChange({ within })}
        />
        {numbers.length > 0 && (
          <Select
            label={t("goal.value")}
            placeholder={common("none")}
            clearable={!isMoney}
            clearButtonProps={{ "aria-label": common("none") }}
            data={numbers.map((column) => ({ value: column.name, label: f.name(column) }))}
            value={goal.value ?? (isMoney ? NET_AMOUNT : null)}
            onChange={(value) => onChange({ value: value ?? undefined })}
          />
        )}
      </Group>
      {editing && <RowsDialog goal={goal} onChange={onChange} onClose={() => setEditing(false)} />}
    </>
  );
}

interface Props {
  value: Measurement;
  onChange(part: Measurement): void;
  autoFocus?: boolean;
  goalOnly?: boolean;
  /** Says what the hold-out gets. Default: no message. */
  holdoutNote?: string;
  holdoutMax?: number;
}

export function MeasurementFields({
  value: { holdout, goal },
  onChange,
  autoFocus,
  goalOnly,
  holdoutNote,
  holdoutMax = 99,
}: Props) {
  const [t, f] = [useT(), useFormat()];
  const tables =
    useRowSources().data?.tables.filter(({ time, kind }) => time && kind !== "reference") ?? [];
  const options = (events: boolean) =>
    tables
      .filter((table) => isBusinessEvent(table) === events)
      .map((table) => ({ value: table.name, label: f.name(table) }));
  const groups = [
    { group: t("goal.events"), items: options(true) },
    { group: t("goal.tables"), items: options(false) },
  ];
  const better = useBusinessEvents().data?.events.find(
    (event) => goal && !goal.where && readsTable(event, goal.table),
  );
  return (
    <Stack>
      {!goalOnly && (
        <NumberInput
          label={t("holdout")}
          description={holdoutNote ?? t("holdout.note")}
          styles={{ wrapper: { width: 96 } }}
          autoFocus={autoFocus}
          rightSection="%"
          min={0}
          max={holdoutMax}
          clampBehavior="strict"
          decimalScale={1}
          allowNegative={false}
          placeholder="0"
          value={holdout ?? ""}
          onChange={(percent) =>
            onChange({ holdout: percent === "" ? undefined : Number(percent) || 0 })
          }
        />
      )}
      <Select
        label={t("goal")}
        description={t("goal.note")}
        styles={{ wrapper: { maxWidth: 326 } }}
        placeholder={t("goal.none")}
        clearable
        clearButtonProps={{ "aria-label": t("goal.none") }}
        data={tables.some(isBusinessEvent) ? groups : options(false)}
        value={goal?.table ?? null}
        onChange={(table) =>
          onChange({ goal: table ? { table, within: goal?.within ?? DEFAULT_WINDOW } : undefined })
        }
      />
      {better && <Warnings of={{ warnings: [t("goal.everyRow", { event: f.name(better) })] }} />}
      {goal && (
        <GoalFields goal={goal} onChange={(part) => onChange({ goal: { ...goal, ...part } })} />
      )}
    </Stack>
  );
}
