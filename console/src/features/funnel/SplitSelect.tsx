// Chooses the step and the property by which a funnel is split.
import { Select } from "@mantine/core";
import { useBusinessEvents } from "@/api/businessEvents";
import { useVocabulary } from "@/conditions/vocabulary";
import type { FormProps } from "@/features/analysis/AnalysisPage";
import { type FunnelForm, withSplit } from "./form";
import { useT } from "./texts";

export function SplitSelect({ form, onChange }: FormProps<FunnelForm>) {
  const t = useT();
  const { tables, f } = useVocabulary();
  const events = useBusinessEvents().data?.events ?? [];
  const options = form.steps.flatMap((step, index) => {
    const event = events.find(({ name }) => name === step.rows.table);
    const isOffered = (name: string) =>
      !event ||
      name === step.split ||
      event.properties.includes(name) ||
      (name === "source" && event.sources.length > 1);
    return (tables.get(step.rows.table)?.columns ?? [])
      .filter(({ name, type }) => /^(text|int|bool|date)/.test(type) && isOffered(name))
      .map((column) => ({
        step,
        column: column.name,
        value: `${index}.${column.name}`,
        label: t("split.property", { step: index + 1, name: f.name(column) }),
      }));
  });
  return (
    <Select
      aria-label={t("split")}
      placeholder={t("split.choose")}
      searchable
      clearable
      clearButtonProps={{ "aria-label": t("split.clear") }}
      disabled={options.length === 0}
      data={options.map(({ value, label }) => ({ value, label }))}
      value={options.find(({ step, column }) => step.split === column)?.value ?? null}
      onChange={(value) => {
        const chosen = options.find((option) => option.value === value);
        onChange(withSplit(form, chosen?.step.id, chosen?.column));
      }}
    />
  );
}
