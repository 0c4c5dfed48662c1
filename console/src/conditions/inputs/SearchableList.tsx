// A list of options that is searched in the browser.
import { useState } from "react";
import { matches } from "@/ui/pinyin";
import { type Option, OptionList } from "./OptionList";

export interface Searchable extends Option {
  /** Other names that a search finds, such as the technical one. */
  aliases?: string[];
}

const namesOf = (option: Searchable) => [option.label, ...(option.aliases ?? [])];

export const isExact = (option: Searchable, search: string): boolean =>
  namesOf(option).some((name) => name.toLowerCase() === search.trim().toLowerCase());

/** The options that match. Enter takes the first, so exact matches come first. */
export function searchOptions<O extends Searchable>(options: O[], search: string): O[] {
  if (!search.trim()) return options;
  const found = options.filter((option) => matches(search, ...namesOf(option)));
  return found.sort((a, b) => Number(isExact(b, search)) - Number(isExact(a, search)));
}

interface Props<O> {
  label: string;
  options: O[];
  /** What is listed until the user searches. Default: all options. */
  listed?: O[];
  onPick(option: O): void;
  loading?: boolean;
  error?: unknown;
}

export function SearchableList<O extends Searchable>({
  options,
  listed = options,
  ...list
}: Props<O>) {
  const [search, setSearch] = useState("");
  return (
    <OptionList
      {...list}
      search={search}
      onSearch={setSearch}
      options={search.trim() ? searchOptions(options, search) : listed}
    />
  );
}
