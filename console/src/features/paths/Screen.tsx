// The paths page and its settings.
import { Checkbox, SegmentedControl, Select, SimpleGrid } from "@mantine/core";
import { Split } from "lucide-react";
import { useFragmentJson } from "@/app/navigation";
import { TimeWindowInput } from "@/conditions";
import { useVocabulary } from "@/conditions/vocabulary";
import classes from "@/features/event-analysis/Analysis.module.css";
import { FormPart, type FormProps } from "@/features/event-analysis/AnalysisPage";
import { AudiencePart } from "@/features/event-analysis/AudiencePart";
import { RowsInput } from "@/features/event-analysis/RowsInput";
import { Starters } from "@/features/event-analysis/Starters";
import { useT as useAnalysisT } from "@/features/event-analysis/texts";
import { Empty } from "@/ui/Empty";
import { Page } from "@/ui/Page";
import { CHOICES, initial, isForm, type PathsForm } from "./form";
import { Result } from "./Result";
import { useT } from "./texts";

/** The text columns that can name the steps, and the one that does. */
function useLabel({ start, label }: PathsForm) {
  const { tables, f } = useVocabulary();
  const table = tables.get(start.table);
  const options = (table?.columns ?? [])
    .filter(({ type }) => type === "text")
    .map((column) => ({ value: column.name, label: f.name(column) }));
  const named = (name?: string) => options.find(({ value }) => value === name);
  return { table, options, label: (named(label) ?? named(table?.event) ?? options[0])?.value };
}

export default function Screen() {
  const [t, shared] = [useT(), useAnalysisT()];
  const [form, setForm] = useFragmentJson("form", initial, isForm);
  const { table, label } = useLabel(form);
  return (
    <Page fill title={t("title")}>
      <div className={classes.panes}>
        <section className={classes.form} aria-label={shared("form")}>
          <Editor form={form} onChange={(next) => setForm(next)} />
        </section>
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
        <section className={classes.result} aria-label={shared("result")} tabIndex={0}>
          {!form.start.table && (
            <Starters
              icon={Split}
              title={t("begin")}
              choose={(events) => events.slice(0, 1)}
              onStart={([start = form.start]) => setForm({ ...form, start }, { push: true })}
            />
          )}
          {label ? (
            <Result form={form} label={label} />
          ) : (
            table && <Empty icon={Split} title={t("label.none")} />
          )}
        </section>
      </div>
    </Page>
  );
}

function Editor({ form, onChange }: FormProps<PathsForm>) {
  const [t, { options, label }] = [useT(), useLabel(form)];
  const set = (changes: Partial<PathsForm>) => onChange({ ...form, ...changes });
  const choice = (key: keyof typeof CHOICES | "label") => ({
    value: form[key],
    onChange: (value: string | null) => value && set({ [key]: value }),
  });
  return (
    <>
      <FormPart title={t("event")} hint={t("event.hint")}>
        <RowsInput value={form.start} onChange={(start) => set({ start })} />
        {(["direction", "occurrence"] as const).map((key) => (
          <SegmentedControl
            key={key}
            aria-label={t(key)}
            {...choice(key)}
            data={CHOICES[key].map((value) => ({ value, label: t(value) }))}
          />
        ))}
      </FormPart>
      <FormPart title={t("period")}>
        <div>
          <TimeWindowInput value={form.period} onChange={(period) => set({ period })} />
        </div>
      </FormPart>
      <FormPart title={t("steps")}>
        <SimpleGrid cols={2} spacing="xs">
          <Select label={t("steps.number")} {...choice("steps")} data={CHOICES.steps} />
          <Select label={t("branches")} {...choice("branches")} data={CHOICES.branches} />
          <Select label={t("label")} {...choice("label")} value={label ?? null} data={options} />
          <Select
            label={t("gap")}
            {...choice("gap")}
            data={CHOICES.gap.map((value) => ({ value, label: t(`gap.${value}`) }))}
          />
        </SimpleGrid>
        <Checkbox
          mt={4}
          label={t("merge")}
          checked={form.mergeRepeats}
          onChange={() => set({ mergeRepeats: !form.mergeRepeats })}
        />
      </FormPart>
      <AudiencePart value={form.audience} onChange={(audience) => set({ audience })} />
    </>
  );
}
