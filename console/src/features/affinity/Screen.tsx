// The affinity page and its settings.
import { Group, SegmentedControl, Select } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useMemo } from "react";
import { usePurchase } from "@/api/businessEvents";
import { useTags } from "@/api/catalog";
import { useFragmentJson } from "@/app/navigation";
import { ColumnSelect, TimeWindowInput, windowFor } from "@/conditions";
import { Sentence } from "@/conditions/inputs/Token";
import { useVocabulary } from "@/conditions/vocabulary";
import classes from "@/features/analysis/Analysis.module.css";
import { FormPart, type FormProps } from "@/features/analysis/AnalysisPage";
import { AudiencePart } from "@/features/analysis/AudiencePart";
import { RowsInput } from "@/features/analysis/RowsInput";
import { useFormat } from "@/i18n/format";
import { Page } from "@/ui/Page";
import {
  type AffinityForm,
  ITEM_LIMITS,
  initial,
  isForm,
  onPurchase,
  PEOPLE_MINIMUMS,
} from "./form";
import { Result } from "./Result";
import { useT } from "./texts";

const TYPING_PAUSE_MS = 120;

export default function Screen() {
  const t = useT();
  const { tables } = useVocabulary();
  const { purchase } = usePurchase();
  const start = useMemo(() => (purchase ? onPurchase(purchase) : initial), [purchase]);
  const [form, store] = useFragmentJson("form", start, isForm);
  const setForm: typeof store = (next, options) =>
    store({ ...next, window: windowFor(tables.get(next.rows.table), next.window) }, options);
  const [settled] = useDebouncedValue(form, TYPING_PAUSE_MS);
  return (
    <Page fill title={t("title")}>
      <div className={classes.panes}>
        <section className={classes.form} aria-label={t("form")}>
          <Editor form={form} onChange={setForm} />
        </section>
        <section
          className={classes.result}
          aria-label={t("result")}
          aria-busy={settled !== form}
          // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
          tabIndex={0}
        >
          <Result form={settled} onChange={(next) => setForm(next, { push: true })} />
        </section>
      </div>
    </Page>
  );
}

function Editor({ form, onChange }: FormProps<AffinityForm>) {
  const t = useT();
  const set = (changes: Partial<AffinityForm>) => onChange({ ...form, ...changes });
  return (
    <>
      <Source form={form} onChange={(next) => onChange({ ...next, item: "" })} />
      {!form.fromTag && (
        <FormPart title={t("window")}>
          <Sentence>
            <TimeWindowInput value={form.window} onChange={(window) => set({ window })} />
          </Sentence>
        </FormPart>
      )}
      <AudiencePart value={form.audience} onChange={(audience) => set({ audience })} />
      <FormPart title={t("limits")}>
        <Group gap="xs" grow align="flex-end">
          <Select
            label={t("items")}
            data={ITEM_LIMITS}
            value={form.items}
            onChange={(items) => items && set({ items })}
          />
          <Select
            label={t("minimum")}
            data={PEOPLE_MINIMUMS}
            value={form.minimum}
            onChange={(minimum) => minimum && set({ minimum })}
          />
        </Group>
      </FormPart>
    </>
  );
}

function Source({ form, onChange }: FormProps<AffinityForm>) {
  const [t, f] = [useT(), useFormat()];
  const set = (changes: Partial<AffinityForm>) => onChange({ ...form, ...changes });
  const sets = useTags().data?.tags.filter(({ kind }) => kind === "set");
  const { table, events } = form.rows;
  return (
    <FormPart title={t("source")}>
      <SegmentedControl
        aria-label={t("source")}
        value={form.fromTag ? "tag" : "rows"}
        data={(["rows", "tag"] as const).map((value) => ({ value, label: t(`source.${value}`) }))}
        onChange={(source) => set({ fromTag: source === "tag" })}
      />
      {form.fromTag ? (
        <Select
          searchable
          aria-label={t("tag")}
          placeholder={t("tag")}
          nothingFoundMessage={t("tag.none")}
          value={form.tag || null}
          data={sets?.map((tag) => ({ value: tag.name, label: f.name(tag) }))}
          onChange={(tag) => set({ tag: tag ?? "" })}
        />
      ) : (
        <>
          <RowsInput
            value={form.rows}
            onChange={(rows) => set({ rows, column: rows.table === table ? form.column : "" })}
          />
          <Sentence>
            <ColumnSelect
              table={table}
              events={events}
              value={form.column}
              token={{ disabled: !table }}
              onChange={(column) => set({ column })}
            />
          </Sentence>
        </>
      )}
    </FormPart>
  );
}
