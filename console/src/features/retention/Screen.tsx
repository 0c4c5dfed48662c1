// The retention page and its settings.
import { Checkbox, Group, SegmentedControl, TextInput } from "@mantine/core";
import { emptyRows } from "@/conditions";
import { AnalysisPage, FormPart, type FormProps } from "@/features/analysis/AnalysisPage";
import { AudiencePart } from "@/features/analysis/AudiencePart";
import { RowsInput } from "@/features/analysis/RowsInput";
import { WeekStartSelect } from "@/features/analysis/WeekStartSelect";
import { PERIODS, periodsOf, type RetentionForm, retention, UNITS, type Unit } from "./form";
import { Result } from "./Result";
import { useT } from "./texts";

export default function Screen() {
  return (
    <AnalysisPage
      analysis={retention}
      title={useT()("title")}
      editor={(props) => <Editor {...props} />}
      result={(props) => <Result {...props} />}
    />
  );
}

function Editor({ form, onChange }: FormProps<RetentionForm>) {
  const t = useT();
  const set = (changes: Partial<RetentionForm>) => onChange({ ...form, ...changes });
  return (
    <>
      <FormPart title={t("first")} hint={t("first.hint")}>
        <RowsInput value={form.first} onChange={(first) => set({ first })} />
      </FormPart>
      <FormPart title={t("again")}>
        <Checkbox
          label={t("again.same")}
          checked={!form.again}
          onChange={() => set({ again: form.again ? undefined : emptyRows() })}
        />
        {form.again && <RowsInput value={form.again} onChange={(again) => set({ again })} />}
      </FormPart>
      <FormPart title={t("periods")} hint={t(`periods.${form.unit}`)}>
        <Group gap="xs" align="flex-start" wrap="nowrap">
          <SegmentedControl
            aria-label={t("unit")}
            value={form.unit}
            onChange={(unit) => set({ unit: unit as Unit })}
            data={(Object.keys(UNITS) as Unit[]).map((value) => ({
              value,
              label: t(`unit.${value}`),
            }))}
          />
          <TextInput
            flex={1}
            inputMode="numeric"
            aria-label={t("periods.number")}
            rightSection={t(`units.${form.unit}`)}
            rightSectionWidth={64}
            rightSectionPointerEvents="none"
            value={form.periods}
            error={periodsOf(form) === undefined && t("periods.invalid", PERIODS)}
            onChange={(event) => set({ periods: event.currentTarget.value })}
          />
        </Group>
        {form.unit === "week" && (
          <WeekStartSelect value={form.weekStart} onChange={(weekStart) => set({ weekStart })} />
        )}
      </FormPart>
      <AudiencePart value={form.audience} onChange={(audience) => set({ audience })} />
    </>
  );
}
