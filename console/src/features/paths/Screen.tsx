// The paths page and its settings.
import { Checkbox, SegmentedControl, Select, SimpleGrid } from "@mantine/core";
import { Split } from "lucide-react";
import { useBusinessEvents } from "@/api/businessEvents";
import { TimeWindowInput, windowFor } from "@/conditions";
import { useVocabulary } from "@/conditions/vocabulary";
import { AnalysisPage, FormPart, type FormProps } from "@/features/analysis/AnalysisPage";
import { AudiencePart } from "@/features/analysis/AudiencePart";
import { RowsInput } from "@/features/analysis/RowsInput";
import { Starters } from "@/features/analysis/Starters";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { CHOICES, labelOf, type NUMBERS, type PathsForm, pathsAnalysis } from "./form";
import { Result } from "./Result";
import { useT } from "./texts";

/** The text columns that can name the steps, and the one that does. */
function useLabel({ start, label }: PathsForm) {
  const { tables, f } = useVocabulary();
  const table = tables.get(start.table);
  const options = (table?.columns ?? [])
    .filter(({ type }) => type === "text")
    .map((column) => ({ value: column.name, label: f.name(column) }));
  return { table, options, label: labelOf(table, label) };
}

/** Changes the start. The steps of a business event are named by its category, if it has one. */
function useWithStart() {
  const { tables } = useVocabulary();
  const events = useBusinessEvents().data?.events ?? [];
  return (form: PathsForm, start: PathsForm["start"]): PathsForm => {
    if (start.table === form.start.table) return { ...form, start };
    const event = events.find(({ name }) => name === start.table);
    return {
      ...form,
      start,
      period: windowFor(tables.get(start.table), form.period),
      label: event?.categoryProperty || event?.itemProperty || event?.properties[0] || form.label,
      only: undefined,
      labelFormula: undefined,
    };
  };
}

export default function Screen() {
  return (
    <AnalysisPage
      analysis={pathsAnalysis}
      title={useT()("title")}
      editor={(props) => <Editor {...props} />}
      result={(props) => <Outcome {...props} />}
    />
  );
}

function Outcome({ form, onChange }: FormProps<PathsForm>) {
  const [t, { table, label }] = [useT(), useLabel(form)];
  const withStart = useWithStart();
  if (!form.start.table) {
    return (
      <Starters
        icon={Split}
        title={t("begin")}
        choose={(events) => events.slice(0, 1)}
        onStart={([start = form.start]) => onChange(withStart(form, start))}
      />
    );
  }
  if (label) return <Result form={form} label={label} />;
  return table && <Empty icon={Split} title={t("label.none")} />;
}

function Editor({ form, onChange }: FormProps<PathsForm>) {
  const [t, f, { table, options, label }] = [useT(), useFormat(), useLabel(form)];
  const set = (changes: Partial<PathsForm>) => onChange({ ...form, ...changes });
  const numbers = (key: (typeof NUMBERS)[number]) => [...new Set([...CHOICES[key], form[key]])];
  function gapName(seconds: string): string {
    const offered = CHOICES.gap.find((each) => each === seconds);
    return offered ? t(`gap.${offered}`) : f.duration(1000 * Number(seconds));
  }
  const withStart = useWithStart();
  const choice = (key: keyof typeof CHOICES) => ({
    value: form[key],
    onChange: (value: string | null) => value && set({ [key]: value }),
  });
  return (
    <>
      <FormPart title={t("event")} hint={t("event.hint")}>
        <RowsInput value={form.start} onChange={(start) => onChange(withStart(form, start))} />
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
          <TimeWindowInput
            value={form.period}
            onChange={(period) => set({ period: windowFor(table, period) })}
          />
        </div>
      </FormPart>
      {form.only && (
        <FormPart title={t("only")}>
          <RowsInput
            value={form.only}
            table={form.start.table}
            onChange={(only) => set({ only })}
          />
        </FormPart>
      )}
      <FormPart title={t("steps")}>
        <SimpleGrid cols={2} spacing="xs">
          <Select label={t("steps.number")} {...choice("steps")} data={numbers("steps")} />
          <Select label={t("branches")} {...choice("branches")} data={numbers("branches")} />
          <Select
            label={t("label")}
            placeholder={form.labelFormula && t("label.formula")}
            value={form.labelFormula ? null : (label ?? null)}
            onChange={(value) => value && set({ label: value, labelFormula: undefined })}
            data={options}
          />
          <Select
            label={t("gap")}
            {...choice("gap")}
            data={numbers("gap").map((value) => ({ value, label: gapName(value) }))}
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
