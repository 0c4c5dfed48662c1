// Creates an API token, and shows its secret once.
import { Button, Code, Group, Modal, Radio, Select, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Check, Copy } from "lucide-react";
import { type ReactNode, useState } from "react";
import { write } from "@/api";
import { AccessService } from "@/api/gen/tagma/access/v1/access_service_pb";
import { useSession } from "@/api/session";
import { useCommon } from "@/i18n";
import { copyText } from "@/ui/browser";
import { notifyError } from "@/ui/notify";
import { Warnings } from "@/ui/Warnings";
import { FormPanel } from "./FormPanel";
import { GrantFields, useGrantDraft } from "./GrantFields";
import { isValidName } from "./grant";
import { NameInput } from "./NameInput";
import { useT } from "./texts";

const LIFETIME_DAYS = [7, 30, 90, 365, 1095];
const DAY_SECONDS = 86_400n;

export function TokenPanel({ onClose }: { onClose(): void }) {
  const [t, common] = [useT(), useCommon()];
  const { whoAmI, can } = useSession();
  const isLocal = Boolean(whoAmI?.token?.user);
  const [name, setName] = useState("");
  const [days, setDays] = useState("90");
  const [kind, setKind] = useState(isLocal ? "personal" : "standalone");
  const [checked, setChecked] = useState(false);
  const draft = useGrantDraft(undefined, "service");
  const create = useMutation({
    // The secret must not outlive this panel in the cache.
    gcTime: 0,
    async mutationFn() {
      const grant =
        kind === "standalone" ? { ...draft.rights, scope: await draft.scope() } : undefined;
      const lifetimeSeconds = BigInt(days) * DAY_SECONDS;
      return await write(AccessService.method.createToken, { name, grant, lifetimeSeconds });
    },
  });
  if (create.data) {
    return (
      <Secret name={name} secret={create.data.secret} onClose={onClose}>
        <Warnings of={create.data} />
      </Secret>
    );
  }
  return (
    <FormPanel
      title={t("tokens.new")}
      submitLabel={common("create")}
      pending={create.isPending}
      error={create.error}
      onSubmit={() => {
        setChecked(true);
        if (isValidName(name)) create.mutate();
      }}
      onClose={onClose}
    >
      <NameInput label={common("name")} value={name} checked={checked} onChange={setName} />
      <Select
        label={t("tokens.lifetime")}
        allowDeselect={false}
        data={LIFETIME_DAYS.map((count) => ({
          value: String(count),
          label: t("tokens.days", { count }),
        }))}
        value={days}
        onChange={(value) => value && setDays(value)}
      />
      {isLocal && can("manage_access") ? (
        <Radio.Group label={t("tokens.kind")} value={kind} onChange={setKind}>
          <Stack gap="xs" mt="xs">
            {(["personal", "standalone"] as const).map((value) => (
              <Radio
                key={value}
                value={value}
                label={t(`tokens.kind.${value}`)}
                description={t(`tokens.about.${value}`)}
              />
            ))}
          </Stack>
        </Radio.Group>
      ) : (
        <Text c="dimmed">{t(isLocal ? "tokens.about.personal" : "tokens.about.standalone")}</Text>
      )}
      {kind === "standalone" && <GrantFields draft={draft} />}
    </FormPanel>
  );
}

interface SecretProps {
  name: string;
  secret: string;
  onClose(): void;
  children?: ReactNode;
}

export function Secret({ name, secret, onClose, children }: SecretProps) {
  const [t, common] = [useT(), useCommon()];
  const [copied, setCopied] = useState(false);
  return (
    <Modal
      opened
      onClose={onClose}
      closeOnClickOutside={false}
      closeOnEscape={false}
      withCloseButton={false}
      size={480}
      title={t("tokens.secretTitle", { name })}
    >
      <Stack gap="sm">
        <Text>{t("tokens.secretNote")}</Text>
        <Code p="sm" fz={13} style={{ wordBreak: "break-all", userSelect: "all" }}>
          {secret}
        </Code>
        {children}
        <Group gap="xs" justify="flex-end" mt={4}>
          <Button variant="default" onClick={onClose}>
            {t("tokens.done")}
          </Button>
          <Button
            data-autofocus
            leftSection={copied ? <Check size={16} /> : <Copy size={16} />}
            onClick={() => copyText(secret).then(() => setCopied(true), notifyError)}
          >
            {common(copied ? "copied" : "copy")}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
