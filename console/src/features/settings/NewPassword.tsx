// A field for a new password, with its rule.
import { PasswordInput } from "@mantine/core";
import { isValidPassword } from "./grant";
import { useT } from "./texts";

interface Props {
  label: string;
  value: string;
  onChange(password: string): void;
  /** Whether a password that breaks the rule is marked. */
  checked?: boolean;
}

export function NewPassword({ label, value, onChange, checked }: Props) {
  const t = useT();
  const invalid = checked && !isValidPassword(value);
  return (
    <PasswordInput
      label={label}
      autoComplete="new-password"
      description={!invalid && t("password.rule")}
      error={invalid && t("password.rule")}
      inputWrapperOrder={["label", "input", "description", "error"]}
      visibilityToggleButtonProps={{ "aria-label": t("password.show") }}
      value={value}
      onChange={(event) => onChange(event.currentTarget.value)}
    />
  );
}
