// A password field for a secret setting. It also accepts a reference, which it shows in clear.
import { CloseButton, TextInput, type TextInputProps } from "@mantine/core";
import { useState } from "react";
import { isReference, STORED } from "./secrets";
import { useT } from "./texts";

interface Props extends Omit<TextInputProps, "value" | "onChange"> {
  value: string;
  onChange(value: string): void;
  /** The text is always the secret itself, never a reference. */
  literal?: boolean;
}

export function SecretInput({ value, onChange, description, literal, ...rest }: Props) {
  const t = useT();
  // An empty field keeps the stored secret, until the user removes it.
  const [hasStored, setHasStored] = useState(value === STORED);
  const [isEdited, setEdited] = useState(false);
  const text = hasStored && !isEdited ? "" : value;
  function edit(next: string) {
    setEdited(next !== "");
    onChange(next === "" && hasStored ? STORED : next);
  }
  function remove() {
    setHasStored(false);
    onChange("");
  }
  return (
    <TextInput
      {...rest}
      type={!literal && text !== STORED && isReference(text) ? "text" : "password"}
      autoComplete="new-password"
      spellCheck={false}
      description={[description, !literal && t("secret")].filter(Boolean).join(". ")}
      placeholder={hasStored ? t("secret.stored") : undefined}
      rightSection={hasStored && <CloseButton aria-label={t("secret.remove")} onClick={remove} />}
      rightSectionPointerEvents="all"
      value={text}
      onChange={({ target }) => edit(target.value)}
      onPaste={(event) => {
        // The field would drop the line breaks of a PEM key.
        const pasted = event.clipboardData.getData("text").trim();
        if (!pasted.includes("\n")) return;
        event.preventDefault();
        edit(pasted);
      }}
    />
  );
}
