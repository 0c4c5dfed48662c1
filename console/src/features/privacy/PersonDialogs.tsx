// The dialogs that export one person's data and unblock one identifier.
import { Radio, Select, Stack, Text, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { call, write } from "@/api";
import { useIdentifierTypes } from "@/api/catalog";
import { PrivacyService } from "@/api/gen/tagma/privacy/v1/privacy_service_pb";
import { useCommon, useLanguage } from "@/i18n";
import { saveFile } from "@/ui/browser";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { notify } from "@/ui/notify";
import { useT } from "./texts";

/** The chosen identifier type, and the control that chooses it. */
export function useIdentifierType(withOneId: boolean): [string, ReactNode] {
  const [t, types] = [useT(), useIdentifierTypes().data?.types ?? []];
  const [chosen, setChosen] = useState<string | null>(null);
  const usual = types.find(({ normalize }) => normalize === "phone") ?? types[0];
  const type = chosen ?? usual?.name ?? "oneid";
  const data = types.map(({ name }) => ({ value: name, label: name }));
  if (withOneId) data.push({ value: "oneid", label: "OneID" });
  const select = (
    <Select label={t("type")} allowDeselect={false} data={data} value={type} onChange={setChosen} />
  );
  return [type, select];
}

/** `type:value`, empty until a value is typed, and its fields. */
function useIdentifier(withOneId: boolean): [string, ReactNode] {
  const [t, [type, select]] = [useT(), useIdentifierType(withOneId)];
  const [value, setValue] = useState("");
  const fields = (
    <>
      {select}
      <TextInput
        label={t("value")}
        value={value}
        onChange={(event) => setValue(event.currentTarget.value)}
      />
    </>
  );
  return [value.trim() && `${type}:${value.trim()}`, fields];
}

export function ExportDialog({ oneid, onClose }: { oneid?: bigint; onClose(): void }) {
  const [t, common, language] = [useT(), useCommon(), useLanguage()];
  const [typed, fields] = useIdentifier(true);
  const [format, setFormat] = useState("html");
  const person = oneid === undefined ? typed : `oneid:${oneid}`;
  async function save() {
    const exported = await call(PrivacyService.method.exportPerson, { person, format, language });
    const type = format === "html" ? "text/html" : "application/json";
    saveFile(`person-${exported.oneid}.${format}`, new Blob([exported.content], { type }));
  }
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title={t("export")}
      confirmLabel={common("export")}
      disabled={!person}
      onConfirm={save}
    >
      <Stack>
        <Text>{t("export.hint")}</Text>
        {oneid === undefined && fields}
        <Radio.Group label={t("export.format")} value={format} onChange={setFormat}>
          <Stack gap="xs" mt="xs">
            <Radio value="html" label={t("export.html")} />
            <Radio value="json" label={t("export.json")} />
          </Stack>
        </Radio.Group>
      </Stack>
    </ConfirmDialog>
  );
}

export function UnblockDialog({ onClose }: { onClose(): void }) {
  const [t, [identifier, fields]] = [useT(), useIdentifier(false)];
  async function unblock() {
    await write(PrivacyService.method.unblock, { identifier });
    notify(t("unblock.done"));
  }
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title={t("unblock")}
      confirmLabel={t("unblock.confirm")}
      disabled={!identifier}
      onConfirm={unblock}
    >
      <Stack>
        <Text>{t("unblock.hint")}</Text>
        {fields}
      </Stack>
    </ConfirmDialog>
  );
}
