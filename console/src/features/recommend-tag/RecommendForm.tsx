// The tag builder's form for recommendations.
import { Checkbox, MultiSelect, Stack, TagsInput, TextInput } from "@mantine/core";
import { useTags } from "@/api/catalog";
import { TokenInput } from "@/conditions/inputs/Token";
import { EventColumn, EventFields } from "@/features/tag-builder/EventFields";
import { Field, type FormProps } from "@/features/tag-builder/Field";
import { methodGaps } from "@/features/tag-builder/gaps";
import { useFormat } from "@/i18n/format";
import { REASONS, type RecommendFields } from "./keys";
import { useT } from "./texts";

const TAG_KINDS = ["category", "set", "bool"];
const TAGS_MAX = 20;

export function RecommendForm({ form, onChange }: FormProps) {
  const [t, f, { recommend }] = [useT(), useFormat(), form];
  const set = (part: Partial<RecommendFields>) =>
    onChange({ ...form, recommend: { ...recommend, ...part } });
  const usable = useTags().data?.tags.filter(
    ({ name, kind }) => TAG_KINDS.includes(kind) && name !== form.settings.name,
  );
  return (
    <>
      <EventFields form={form} onChange={onChange} />
      <Field label={t("column")}>
        <EventColumn form={form} value={recommend.column} onChange={(column) => set({ column })} />
      </Field>
      <Field label={t("top")}>
        <TokenInput
          type="number"
          label={t("top")}
          value={recommend.top}
          invalid={methodGaps(form).some(({ id }) => id === "top")}
          onChange={(top) => set({ top })}
        />
      </Field>
      <Field label={t("tags")}>
        <MultiSelect
          searchable
          flex={1}
          limit={100}
          maxValues={TAGS_MAX}
          aria-label={t("tags")}
          placeholder={t("tags.hint")}
          data={usable?.map((tag) => ({ value: tag.name, label: f.name(tag) }))}
          value={recommend.tags}
          onChange={(tags) => set({ tags })}
        />
      </Field>
      <Field label={t("only")}>
        <TagsInput
          flex={1}
          splitChars={[]}
          aria-label={t("only")}
          placeholder={t("only.hint")}
          value={recommend.only}
          onChange={(only) => set({ only })}
        />
      </Field>
      <Wording value={recommend} set={set} />
    </>
  );
}

function Wording({
  value: { includeBought, withReasons, reasons },
  set,
}: {
  value: RecommendFields;
  set(part: Partial<RecommendFields>): void;
}) {
  const t = useT();
  const filled = {
    ...reasons,
    purchase: reasons.purchase || t("example.purchase"),
    default: reasons.default || t("example.default"),
  };
  return (
    <>
      <Field label={t("value")}>
        <Stack gap="xs" py={6}>
          <Checkbox
            label={t("includeBought")}
            checked={includeBought}
            onChange={() => set({ includeBought: !includeBought })}
          />
          <Checkbox
            label={t("withReasons")}
            description={withReasons && t("reasons.hint")}
            checked={withReasons}
            onChange={() => set({ withReasons: !withReasons, reasons: filled })}
          />
        </Stack>
      </Field>
      {withReasons &&
        REASONS.map((key) => (
          <Field key={key} label={t(`reason.${key}`)}>
            <TextInput
              flex={1}
              maxLength={300}
              aria-label={t(`reason.${key}`)}
              placeholder={key === "tag" ? t("reason.tag.hint") : undefined}
              value={reasons[key]}
              onChange={({ target }) => set({ reasons: { ...reasons, [key]: target.value } })}
            />
          </Field>
        ))}
    </>
  );
}
