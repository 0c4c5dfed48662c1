// The forms of the aggregate, first-or-last and preference methods.
import { Checkbox, SegmentedControl } from "@mantine/core";
import { TokenInput, TokenSelect } from "@/conditions/inputs/Token";
import { AGGREGATE_FUNCTIONS } from "../tags/document";
import { useT as useTagsT } from "../tags/texts";
import { Bins } from "./Bins";
import { EventColumn, EventFields } from "./EventFields";
import { Field, type FormProps } from "./Field";
import { canBeZero, dependsOnOrders, FIRST_LAST_VALUES, needsColumn, type TagForm } from "./form";
import { methodGaps } from "./gaps";
import { OrderLines } from "./OrderLines";
import { threeBins } from "./templates";
import { useT } from "./texts";

export function AggregateForm({ form, onChange }: FormProps) {
  const [t, words] = [useT(), useTagsT()];
  const { aggregate } = form;
  const set = (part: Partial<TagForm["aggregate"]>) =>
    onChange({ ...form, aggregate: { ...aggregate, ...part } });
  return (
    <>
      <EventFields form={form} onChange={onChange} />
      <Field label={t("measure")}>
        <TokenSelect
          label={t("measure")}
          value={aggregate.function}
          values={AGGREGATE_FUNCTIONS}
          words={(each) => words(`function.${each}`)}
          // Only distinct values can be counted in a column that is not numeric.
          onChange={(chosen) =>
            set({
              function: chosen,
              column:
                aggregate.function === "count_distinct" && chosen !== "count_distinct"
                  ? ""
                  : aggregate.column,
            })
          }
        />
        {needsColumn(aggregate.function) && (
          <EventColumn
            form={form}
            value={aggregate.column}
            numeric={aggregate.function !== "count_distinct"}
            onChange={(column) => set({ column })}
          />
        )}
        {canBeZero(aggregate.function) && (
          <Checkbox
            ml="xs"
            label={t("includeZero")}
            checked={aggregate.includeZero ?? !form.settings.keepLast}
            onChange={({ target }) => set({ includeZero: target.checked })}
          />
        )}
      </Field>
      <OrderLines
        form={form}
        lines={aggregate}
        hasOrders={dependsOnOrders(aggregate.function)}
        amount={aggregate.function.startsWith("count") ? "" : aggregate.column}
        onChange={set}
      />
      <Field label={t("bins")}>
        <Checkbox
          my={6}
          label={t("bins.use")}
          checked={aggregate.bins.length > 0}
          onChange={({ target }) => set({ bins: target.checked ? threeBins(t) : [] })}
        />
        {aggregate.bins.length > 0 && (
          <Bins bins={aggregate.bins} onChange={(bins) => set({ bins })} />
        )}
      </Field>
    </>
  );
}

export function FirstLastForm({ form, onChange }: FormProps) {
  const [t, words] = [useT(), useTagsT()];
  const { firstLast } = form;
  const set = (part: Partial<TagForm["firstLast"]>) =>
    onChange({ ...form, firstLast: { ...firstLast, ...part } });
  const ends = (["first", "last"] as const).map((value) => ({
    value,
    label: words(`end.${value}`),
  }));
  return (
    <>
      <EventFields form={form} onChange={onChange} />
      <Field label={t("end")}>
        <SegmentedControl data={ends} value={firstLast.end} onChange={(end) => set({ end })} />
      </Field>
      <Field label={t("result")}>
        <TokenSelect
          label={t("result")}
          value={firstLast.value}
          values={FIRST_LAST_VALUES}
          words={(each) => words(`result.${each}`)}
          onChange={(value) => set({ value })}
        />
        {firstLast.value === "column" && (
          <EventColumn
            form={form}
            value={firstLast.column}
            onChange={(column) => set({ column })}
          />
        )}
        {firstLast.value === "column" && (
          <Checkbox
            ml="xs"
            label={t("skipBlanks")}
            checked={firstLast.skipBlanks ?? false}
            onChange={({ target }) => set({ skipBlanks: target.checked })}
          />
        )}
      </Field>
    </>
  );
}

export function PreferenceForm({ form, onChange }: FormProps) {
  const t = useT();
  const { preference } = form;
  const set = (part: Partial<TagForm["preference"]>) =>
    onChange({ ...form, preference: { ...preference, ...part } });
  const ranks = (["byCount", "byAmount"] as const).map((value) => ({
    value,
    label: t(`preference.${value}`),
  }));
  return (
    <>
      <EventFields form={form} onChange={onChange} />
      <Field label={t("preference.column")}>
        <EventColumn form={form} value={preference.column} onChange={(column) => set({ column })} />
      </Field>
      <Field label={t("preference.rank")}>
        <SegmentedControl
          data={ranks}
          value={preference.byAmount ? "byAmount" : "byCount"}
          onChange={(rank) => set({ byAmount: rank === "byAmount" })}
        />
        {preference.byAmount && (
          <EventColumn
            form={form}
            numeric
            value={preference.amount}
            onChange={(amount) => set({ amount })}
          />
        )}
      </Field>
      <Field label={t("preference.top")}>
        <TokenInput
          type="number"
          label={t("preference.top")}
          value={preference.top}
          invalid={methodGaps(form).some(({ id }) => id === "top")}
          onChange={(top) => set({ top })}
        />
      </Field>
    </>
  );
}
