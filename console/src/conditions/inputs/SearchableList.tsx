// A list of options that is searched in the browser.
import { useState } from "react";
import { matches } from "@/ui/pinyin";
import { type Option, OptionList } from "./OptionList";

export interface Searchable extends Option {
  /** Other names that a search finds, such as the technical one. */
  aliases?: string[];
}

export const searchOptions = <O extends Searchable>(options: O[], search: string): O[] =>
  search.trim()
    ? options.filter((option) => matches(search, option.label, ...(option.aliases ?? [])))
    : options;

interface Props<O> {
  label: string;
  options: O[];
  onPick(option: O): void;
  loading?: boolean;
  error?: unknown;
}

export function SearchableList<O extends Searchable>({ options, ...list }: Props<O>) {
  const [search, setSearch] = useState("");
  return (
    <OptionList
      {...list}
      search={search}
      onSearch={setSearch}
      options={searchOptions(options, search)}
    />
  );
}
