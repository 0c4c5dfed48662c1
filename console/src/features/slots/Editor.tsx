// The form of a slot, with live counts and a preview for one person.
import { Box, Fieldset, Select, Stack, Text, TextInput } from "@mantine/core";
import { useSession } from "@/api/session";
import { MeasurementFields } from "@/features/delivery-form/MeasurementFields";
import { SENSITIVITIES } from "@/features/tags/document";
import { useT as useTagT } from "@/features/tags/texts";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Section } from "@/ui/Section";
import { ContentFields } from "./ContentFields";
import { type Draft, fieldsOf, HOLDOUT_MAX, slotName } from "./draft";
import { Numbers } from "./Numbers";
import { OfferList } from "./OfferList";
import { PersonPreview } from "./PersonPreview";
import { useCounts, useSubject } from "./queries";
import classes from "./Slots.module.css";
import { useT } from "./texts";

interface FormProps {
  draft: Draft;
  set(part: Partial<Draft>): void;
  /** The user tried to save. */
  checked: boolean;
}

function NameFields({ draft, set, checked, editable }: FormProps & { editable: boolean }) {
  const t = useT();
  const isNew = draft.revision === "0";
  return (
    <Stack gap="sm" maw={640}>
      {editable && (
        <TextInput
          autoFocus={isNew}
          withAsterisk={isNew}
          label={t("slot.title")}
          placeholder={t("slot.title.example")}
          error={checked && !slotName(draft) && t("slot.title.missing")}
          value={draft.title ?? ""}
          onChange={({ target }) => set({ title: target.value || undefined })}
        />
      )}
      <TextInput
        label={t("code")}
        description={t("slot.code.note")}
        readOnly={!isNew || !editable}
        placeholder={slotName(draft)}
        value={draft.slot}
        onChange={({ target }) => set({ slot: target.value.trim().toLowerCase() })}
      />
    </Stack>
  );
}

function SettingFields({ draft, set }: Pick<FormProps, "draft" | "set">) {
  const t = useT();
  const tagText = useTagT();
  return (
    <Stack>
      <MeasurementFields
        value={draft}
        onChange={set}
        holdoutNote={t("holdout.note")}
        holdoutMax={HOLDOUT_MAX}
      />
      <Select
        label={t("sensitivity")}
        description={t("sensitivity.note")}
        allowDeselect={false}
        data={SENSITIVITIES.map((value) => ({ value, label: tagText(`sensitivity.${value}`) }))}
        value={draft.sensitivity ?? "internal"}
        onChange={(sensitivity) => set({ sensitivity: sensitivity ?? undefined })}
      />
    </Stack>
  );
}

interface Props extends FormProps {
  /** The name of the saved slot, if `draft` has no edits. */
  unchanged: string | undefined;
  editable: boolean;
}

export function Editor({ unchanged, editable, ...form }: Props) {
  const [t, { can }] = [useT(), useSession()];
  const { draft, set } = form;
  const subject = useSubject(draft, unchanged);
  const query = useCounts(subject);
  const counts = query.data?.slot;
  const isCounting = subject.isStale || query.isFetching;
  const fields = fieldsOf(draft);
  const fieldset = { variant: "unstyled", disabled: !editable, miw: 0 };
  return (
    <div className={classes.editor}>
      <Stack miw={0} aria-busy={isCounting}>
        <Section>
          <NameFields {...form} editable={editable} />
        </Section>
        <Section flush title={t("offers")} description={t("offers.note")}>
          {query.error && (
            <Box px="md" pb="sm">
              <ErrorNotice error={query.error} onRetry={query.refetch} />
            </Box>
          )}
          <OfferList
            offers={draft.offers}
            counts={query.data?.offers}
            onChange={(offers) => set({ offers })}
            {...{ fields, editable }}
          />
        </Section>
        <Section title={t("default")} description={t("default.note")}>
          <Stack gap="sm" maw={640} data-testid="default">
            <Numbers
              title={t("default")}
              numbers={[
                [t("count.default"), counts?.defaultPeople],
                [t("count.heldOut"), counts?.heldOut],
              ]}
            />
            {counts && counts.refusing > 0n && (
              <Text size="xs" c="dimmed">
                {t("count.refusing", { count: counts.refusing })}
              </Text>
            )}
            <Fieldset {...fieldset}>
              <ContentFields
                fields={fields}
                value={draft.default}
                onChange={(content) => set({ default: content })}
              />
            </Fieldset>
          </Stack>
        </Section>
      </Stack>
      <Stack miw={0}>
        {can("lookup") && <PersonPreview subject={subject} />}
        <Section title={t("settings")}>
          <Fieldset {...fieldset}>
            <SettingFields draft={draft} set={set} />
          </Fieldset>
        </Section>
      </Stack>
    </div>
  );
}
