// Sets or removes a manual value, for a person or an audience.
import { Group, Radio, Stack, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { write } from "@/api";
import { type ManualTag, ManualTagService } from "@/api/gen/tagma/tag/v1/manual_tag_service_pb";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { notify } from "@/ui/notify";
import { useTagValues } from "../tags/values";
import { useT } from "./texts";
import { ValueField } from "./ValueField";

const NOTE_MAX = 500;

interface Props {
  tag: ManualTag;
  /** Undefined until the user has chosen the people. */
  target?: { person: string } | { audience: string };
  remove: boolean;
  /** The value to remove, if it is already chosen. */
  chosen?: string;
  opened?: boolean;
  onClose(): void;
  children?: ReactNode;
}

export function ChangeDialog({
  tag,
  target,
  remove,
  chosen,
  opened = true,
  onClose,
  children,
}: Props) {
  const shown = useTagValues();
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const [values, setValues] = useState(chosen ? [chosen] : []);
  const [expiry, setExpiry] = useState(tag.days ? "default" : "never");
  const [[date, setDate], [note, setNote]] = [useState(""), useState("")];
  const needsValue = !remove || tag.kind === "set";
  const needsDate = !remove && expiry === "date";

  async function save() {
    const { people, unpublished } = await write(ManualTagService.method.setManualValue, {
      ...target,
      tag: tag.name,
      values: needsValue ? values : [],
      remove,
      expires: needsDate ? date : expiry === "never" ? expiry : "",
      note: note.trim(),
    });
    notify(unpublished ? t("unpublished") : t("done", { people: f.number(people) }));
  }
  return (
    <ConfirmDialog
      opened={opened}
      onClose={onClose}
      title={chosen ? t("removeValue", { value: shown.text(tag.name, chosen) }) : f.name(tag)}
      confirmLabel={remove ? t("remove") : common("save")}
      danger={remove}
      disabled={!target || (needsValue && values.length === 0) || (needsDate && !date)}
      onConfirm={save}
    >
      <Stack gap="sm">
        {children}
        {needsValue && !chosen && <ValueField tag={tag} values={values} onChange={setValues} />}
        {!remove && (
          <Radio.Group label={t("expiry")} value={expiry} onChange={setExpiry}>
            <Group mt={4}>
              {tag.days > 0 && (
                <Radio value="default" label={t("expiry.default", { days: tag.days })} />
              )}
              <Radio value="never" label={t("expiry.never")} />
              <Radio value="date" label={t("expiry.date")} />
            </Group>
          </Radio.Group>
        )}
        {needsDate && (
          <TextInput
            type="date"
            label={t("expiryDate")}
            value={date}
            onChange={({ target }) => setDate(target.value)}
          />
        )}
        <TextInput
          label={t("note")}
          maxLength={NOTE_MAX}
          value={note}
          onChange={({ target }) => setNote(target.value)}
        />
      </Stack>
    </ConfirmDialog>
  );
}
