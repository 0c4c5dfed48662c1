// Search in the options of a select, by label, technical name or pinyin initials.
import type { ComboboxItem, OptionsFilter } from "@mantine/core";
import { matches } from "@/ui/pinyin";

export const filterOptions: OptionsFilter = ({ options, search }) => {
  const found = (item: ComboboxItem) =>
    matches(search, item.label, item.value.replace(/^\w+:/, ""));
  return options
    .map((option) =>
      "group" in option ? { ...option, items: option.items.filter(found) } : option,
    )
    .filter((option) => ("group" in option ? option.items.length > 0 : found(option)));
};
