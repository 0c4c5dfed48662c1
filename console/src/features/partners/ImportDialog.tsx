// Sends a file of hashes to be matched.
import { FileInput, NumberInput, Select, Stack, TextInput } from "@mantine/core";
import { useState } from "react";
import { write } from "@/api";
import { useIdentifierTypes } from "@/api/catalog";
import { PartnerService } from "@/api/gen/tagma/insight/v1/partner_service_pb";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon } from "@/i18n";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { nameFrom } from "../audience-builder/document";
import { useT } from "./texts";

const FILE_BYTES_MAX = 63 * 1024 * 1024;
const GROUP_SIZE_MIN = 50;

export function ImportDialog({ onClose }: { onClose(): void }) {
  const [t, common] = [useT(), useCommon()];
  const types = useIdentifierTypes().data?.types ?? [];
  const [file, setFile] = useState<File | null>(null);
  const [typed, setTyped] = useState<string>();
  const [chosen, setChosen] = useState<string | null>(null);
  const [minimum, setMinimum] = useState<string | number>(GROUP_SIZE_MIN);
  const display = typed ?? file?.name.replace(/\.\w+$/, "") ?? "";
  const name = nameFrom(display);
  const identifierType =
    chosen ?? types.find(({ normalize }) => normalize === "phone" || normalize === "email")?.name;
  const isLarge = (file?.size ?? 0) > FILE_BYTES_MAX;
  async function submit() {
    const hashes = await file?.text();
    await write(PartnerService.method.importPartner, {
      name,
      identifierType,
      hashes,
      minGroupSize: BigInt(minimum),
    });
    go(paths.partner(name));
  }
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title={t("import")}
      confirmLabel={t("import.submit")}
      disabled={!file || isLarge || !name || !identifierType}
      onConfirm={submit}
    >
      <Stack>
        <FileInput
          label={t("file")}
          description={t("file.hint")}
          placeholder={t("file.choose")}
          error={isLarge && t("file.large")}
          value={file}
          onChange={setFile}
        />
        <TextInput
          label={common("name")}
          value={display}
          onChange={(event) => setTyped(event.currentTarget.value)}
        />
        <Select
          label={t("identifier")}
          data={types.map((type) => type.name)}
          value={identifierType ?? null}
          onChange={setChosen}
        />
        <NumberInput
          label={t("minimum")}
          description={t("minimum.hint")}
          min={GROUP_SIZE_MIN}
          allowDecimal={false}
          allowNegative={false}
          hideControls
          value={minimum}
          onChange={setMinimum}
        />
      </Stack>
    </ConfirmDialog>
  );
}
