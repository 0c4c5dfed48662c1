// The form of one offer: who gets it, what it shows, when and how often.
import { Checkbox, Group, NumberInput, Select, Stack, Text, TextInput } from "@mantine/core";
import { Advanced } from "@/app/advanced";
import { useOptionGroups } from "@/features/audience-detail/AudienceSelect";
import { DEFAULT_WINDOW } from "@/features/deliveries/spec";
import { ExpressionInput } from "@/features/delivery-form/ExpressionInput";
import { SpanInput } from "@/features/delivery-form/SpanInput";
import { filterOptions } from "@/features/people-panel/options";
import { useCommon } from "@/i18n";
import { ContentFields } from "./ContentFields";
import { type Offer, offerNames, sharesWithPrevious, WEIGHT_MAX, withSharing } from "./draft";
import { useT } from "./texts";

interface PartProps {
  offer: Offer;
  set(part: Partial<Offer>): void;
}

const WHOLE_NUMBER = { min: 1, allowDecimal: false, allowNegative: false, w: 200 };

function AudienceFields({ offer: { audience }, set }: PartProps) {
  const t = useT();
  const common = useCommon();
  const groups = useOptionGroups(undefined);
  const saved = /^(segment|list)\('([^']+)'\)$/.exec(audience ?? "");
  return (
    <>
      <Select
        label={t("audience")}
        placeholder={audience ? t("audience.custom") : common("everybody")}
        searchable
        clearable
        clearButtonProps={{ "aria-label": common("everybody") }}
        filter={filterOptions}
        nothingFoundMessage={t("audience.none")}
        data={groups}
        value={saved && `${saved[1]}:${saved[2]}`}
        onChange={(key) => set({ audience: key?.replace(/:(.*)/, "('$1')") })}
      />
      <ExpressionInput
        label={t("conditions")}
        placeholder={common("everybody")}
        value={audience}
        onChange={(next) => set({ audience: next })}
      />
    </>
  );
}

function LimitFields({ offer, set }: PartProps) {
  const t = useT();
  const { cap } = offer;
  return (
    <>
      <Group align="flex-end">
        {(["from", "until"] as const).map((key) => (
          <TextInput
            key={key}
            w={200}
            // A document can have a time, which a date field would not show.
            type={/\d[T ]\d/.test(offer[key] ?? "") ? "text" : "date"}
            label={t(key)}
            value={offer[key] ?? ""}
            onChange={({ target }) => set({ [key]: target.value || undefined })}
          />
        ))}
      </Group>
      <Group align="flex-end">
        <NumberInput
          {...WHOLE_NUMBER}
          label={t("cap")}
          placeholder={t("cap.none")}
          value={cap?.impressions ?? ""}
          onChange={(typed) =>
            set({ cap: Number(typed) ? { ...cap, impressions: Number(typed) } : undefined })
          }
        />
        {cap && (
          <Checkbox
            mb={6}
            label={t("cap.recent")}
            checked={cap.within !== undefined}
            onChange={({ target }) =>
              set({ cap: { ...cap, within: target.checked ? DEFAULT_WINDOW : undefined } })
            }
          />
        )}
        {cap?.within !== undefined && (
          <SpanInput
            label={t("cap.within")}
            value={cap.within}
            onChange={(within) => set({ cap: { ...cap, within } })}
          />
        )}
      </Group>
    </>
  );
}

interface Props {
  offers: Offer[];
  offer: Offer;
  fields: string[];
  onChange(offers: Offer[]): void;
}

export function OfferForm({ offers, offer, fields, onChange }: Props) {
  const t = useT();
  const index = offers.indexOf(offer);
  const set = (part: Partial<Offer>) => onChange(offers.with(index, { ...offer, ...part }));
  const hasPeers = offers.some((each) => each !== offer && each.priority === offer.priority);
  return (
    <Stack gap="sm">
      <TextInput
        label={t("offer.title")}
        description={t("offer.title.note")}
        value={offer.title ?? ""}
        onChange={({ target }) => set({ title: target.value || undefined })}
      />
      <AudienceFields offer={offer} set={set} />
      <div>
        <Text fw={600}>{t("content")}</Text>
        <Text size="xs" c="dimmed">
          {t("content.note")}
        </Text>
      </div>
      <ContentFields
        templates
        fields={fields}
        value={offer.content}
        onChange={(content) => set({ content })}
      />
      <Text fw={600}>{t("limits")}</Text>
      <LimitFields offer={offer} set={set} />
      {index > 0 && (
        <Checkbox
          label={t("share")}
          description={t("share.note")}
          checked={sharesWithPrevious(offers, index)}
          onChange={({ target }) => onChange(withSharing(offers, index, target.checked))}
        />
      )}
      {hasPeers && (
        <NumberInput
          {...WHOLE_NUMBER}
          max={WEIGHT_MAX}
          label={t("weight")}
          placeholder="1"
          value={offer.weight ?? ""}
          onChange={(typed) => set({ weight: Number(typed) || undefined })}
        />
      )}
      <Advanced>
        <TextInput
          label={t("code")}
          description={t("offer.code.note")}
          placeholder={offerNames(offers)[index]}
          value={offer.name}
          onChange={({ target }) => set({ name: target.value.trim().toLowerCase() })}
        />
      </Advanced>
    </Stack>
  );
}
