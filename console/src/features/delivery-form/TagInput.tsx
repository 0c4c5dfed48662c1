// Chooses a tag by its display name.
import { Select, type SelectProps } from "@mantine/core";
import { useTags } from "@/api/catalog";
import { useFormat } from "@/i18n/format";
import { matches } from "@/ui/pinyin";

interface Props extends Omit<SelectProps, "value" | "onChange"> {
  value: string | undefined;
  onChange(tag: string | undefined): void;
  /** Default: all kinds. */
  kinds?: readonly string[];
}

export function TagInput({ value, onChange, kinds, ...rest }: Props) {
  const [f, tags] = [useFormat(), useTags().data?.tags ?? []];
  const data = tags
    .filter(({ name, kind }) => name === value || (kinds?.includes(kind) ?? true))
    .map((tag) => ({ value: tag.name, label: f.name(tag) }));
  return (
    <Select
      searchable
      limit={100}
      data={data}
      filter={({ search }) =>
        data.filter((each) => matches(search, each.label, each.value)).slice(0, 100)
      }
      value={value || null}
      onChange={(chosen) => onChange(chosen ?? undefined)}
      {...rest}
    />
  );
}
