// Enters the stored secrets of a channel or connector whose document is in a repository.
import { Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { FormPanel } from "@/features/settings/FormPanel";
import { useCommon } from "@/i18n";
import { SecretInput } from "./SecretInput";
import { useT } from "./texts";

interface Props {
  title: string;
  /** The settings whose value is `stored`. */
  fields: { name: string; label: string }[];
  onSave(secrets: Record<string, string>): Promise<unknown>;
  onClose(): void;
}

export function SecretsPanel({ title, fields, onSave, onClose }: Props) {
  const [t, common] = [useT(), useCommon()];
  const [typed, setTyped] = useState<Record<string, string>>({});
  const save = useMutation({ mutationFn: onSave, onSuccess: onClose });
  const entered = Object.entries(typed).filter(([, value]) => value.trim());
  return (
    <FormPanel
      title={title}
      submitLabel={common("save")}
      pending={save.isPending}
      error={save.error}
      onSubmit={() => (entered.length ? save.mutate(Object.fromEntries(entered)) : onClose())}
      onClose={onClose}
    >
      <Text c="dimmed">{t("secrets.note")}</Text>
      {fields.map(({ name, label }) => (
        <SecretInput
          key={name}
          label={label}
          literal
          value={typed[name] ?? ""}
          onChange={(value) => setTyped({ ...typed, [name]: value })}
        />
      ))}
    </FormPanel>
  );
}
