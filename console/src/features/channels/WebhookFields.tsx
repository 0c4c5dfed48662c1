// The two settings that a webhook needs: where it posts, and the secret that it signs with.
import { Button, Code, Group, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Content } from "@/features/deliveries/spec";
import { useWords } from "@/features/deliveries/words";
import { SecretInput } from "@/features/delivery-form/SecretInput";
import { copyText } from "@/ui/browser";
import { notify, notifyError } from "@/ui/notify";
import { newWebhookSecret } from "./defaults";
import { hasValidSecret } from "./document";
import { useT } from "./texts";

interface Props {
  value: Content;
  onChange(value: Content): void;
  checked: boolean;
}

export function WebhookFields({ value, onChange, checked }: Props) {
  const [t, words] = [useT(), useWords()];
  const [generated, setGenerated] = useState<string>();
  const [url, secret] = [String(value.url ?? ""), String(value.secret ?? "")];
  function generate() {
    const next = newWebhookSecret();
    setGenerated(next);
    onChange({ ...value, secret: next });
  }
  return (
    <>
      <TextInput
        data-autofocus
        label={words.name("field", "url")}
        description={t("webhook.url")}
        placeholder="https://crm.example.com/tagma"
        withAsterisk
        autoComplete="off"
        spellCheck={false}
        error={checked && !url && t("required")}
        value={url}
        onChange={({ target }) => onChange({ ...value, url: target.value.trim() || undefined })}
      />
      <Stack gap={4} align="stretch">
        <SecretInput
          label={words.name("field", "secret")}
          withAsterisk
          error={checked && !hasValidSecret(value) && t("webhook.secret")}
          value={secret}
          onChange={(next) => onChange({ ...value, secret: next || undefined })}
        />
        {secret === generated ? (
          <>
            <Text size="xs">{t("webhook.generated")}</Text>
            <Group gap="xs">
              <Code>{secret}</Code>
              <Button
                variant="subtle"
                size="compact-sm"
                onClick={() =>
                  copyText(secret).then(() => notify(t("operator.copied")), notifyError)
                }
              >
                {t("webhook.copy")}
              </Button>
            </Group>
          </>
        ) : (
          <Button variant="subtle" size="compact-sm" mr="auto" ml={-8} onClick={generate}>
            {t("webhook.generate")}
          </Button>
        )}
      </Stack>
    </>
  );
}
