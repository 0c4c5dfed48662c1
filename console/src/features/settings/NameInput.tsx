// The name of a new user or token, with its rule.
import { TextInput } from "@mantine/core";
import { isValidName } from "./grant";
import { useT } from "./texts";

interface Props {
  label: string;
  value: string;
  onChange(name: string): void;
  /** Whether a name that breaks the rule is marked. */
  checked: boolean;
  /** The server's objection to this name. */
  error?: string;
}

export function NameInput({ label, value, onChange, checked, error }: Props) {
  const t = useT();
  const shown = checked && !isValidName(value) ? t("nameRule") : error;
  return (
    <TextInput
      label={label}
      autoComplete="off"
      data-autofocus
      description={!shown && t("nameRule")}
      error={shown}
      inputWrapperOrder={["label", "input", "description", "error"]}
      value={value}
      onChange={(event) => onChange(event.currentTarget.value.trim())}
    />
  );
}
