// The inputs that a new lookalike and a score tag share.
import { MultiSelect, Select } from "@mantine/core";
import { useTags } from "@/api/catalog";
import { useFormat } from "@/i18n/format";
import { filterOptions } from "../people-panel/options";
import { MODELS, modelOf } from "./model";
import { useT } from "./texts";

export function ModelSelect({
  value,
  onChange,
}: {
  value?: string;
  onChange(value: string): void;
}) {
  const t = useT();
  return (
    <Select
      label={t("model")}
      data={MODELS.map((model) => ({ value: model, label: t(`model.${model}`) }))}
      value={modelOf(value)}
      onChange={(next) => next && onChange(next)}
    />
  );
}

export function TagsSelect(props: {
  label: string;
  value: string[];
  onChange(value: string[]): void;
}) {
  const [f, tags] = [useFormat(), useTags().data?.tags ?? []];
  const data = tags
    .filter(({ kind }) => kind !== "text")
    .map((tag) => ({ value: tag.name, label: f.name(tag) }));
  return (
    <MultiSelect
      {...props}
      flex={1}
      miw={200}
      searchable
      hidePickedOptions
      filter={filterOptions}
      data={data}
    />
  );
}

/** Returns a function that lists tags by their display names. */
export function useTagNames() {
  const [f, tags] = [useFormat(), useTags().data?.tags ?? []];
  return (names: string[]) =>
    f.list(names.map((name) => f.name(tags.find((tag) => tag.name === name) ?? { name })));
}
