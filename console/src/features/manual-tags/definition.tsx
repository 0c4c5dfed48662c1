// The key `manual` of a tag: its fields in the tag builder, and its description in words.
import { TagsInput, Text, TextInput } from "@mantine/core";
import { useFormat } from "@/i18n/format";
import { Field, type FormProps } from "../tag-builder/Field";
import type { TagDocument } from "../tags/document";
import { useT } from "./texts";

export function ManualForm({ form, onChange }: FormProps) {
  const [t, { manual }] = [useT(), form];
  return (
    <>
      <Field label={t("values")}>
        <TagsInput
          flex={1}
          aria-label={t("values")}
          placeholder={t("valuesHint")}
          splitChars={[]}
          value={manual.values}
          onChange={(values) => onChange({ ...form, manual: { ...manual, values } })}
        />
      </Field>
      <Field label={t("days")}>
        <TextInput
          w={180}
          inputMode="numeric"
          aria-label={t("days")}
          placeholder={t("expiry.never")}
          value={manual.days}
          onChange={({ target }) =>
            onChange({ ...form, manual: { ...manual, days: target.value } })
          }
        />
      </Field>
    </>
  );
}

/** Takes the place of the preview, because there is nothing to compute. */
export function ManualHint() {
  return <Text>{useT()("afterPublishing")}</Text>;
}

export function useManualFacts(manual: TagDocument["manual"]) {
  const [t, f] = [useT(), useFormat()];
  if (!manual) return [];
  const { values = [], days } = manual === true ? {} : manual;
  return [
    { label: t("source"), value: t("byHand") },
    { label: t("values"), value: f.list(values) || t("any") },
    { label: t("expiry"), value: days ? t("expiry.default", { days }) : t("expiry.never") },
  ];
}
