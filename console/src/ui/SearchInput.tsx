// A search field that reports nothing while an input method is composing a word.
import { TextInput, type TextInputProps } from "@mantine/core";
import { Search } from "lucide-react";
import { useState } from "react";

interface Props extends Omit<TextInputProps, "value" | "onChange" | "label"> {
  value: string;
  onChange(text: string): void;
  /** The accessible name, and the default placeholder. */
  label: string;
}

export function SearchInput({ value, onChange, label, ...rest }: Props) {
  const [composing, setComposing] = useState<string>();
  return (
    <TextInput
      type="search"
      aria-label={label}
      placeholder={label}
      leftSection={<Search size={16} />}
      {...rest}
      value={composing ?? value}
      onChange={({ currentTarget }) =>
        (composing === undefined ? onChange : setComposing)(currentTarget.value)
      }
      onCompositionStart={({ currentTarget }) => setComposing(currentTarget.value)}
      onCompositionEnd={({ currentTarget }) => {
        setComposing(undefined);
        onChange(currentTarget.value);
      }}
    />
  );
}
