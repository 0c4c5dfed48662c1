// The rules of a channel: opt-in, sharing, quiet hours, frequency caps and rate limits.
import {
  ActionIcon,
  Button,
  Checkbox,
  Group,
  Input,
  NumberInput,
  Select,
  Stack,
  TextInput,
} from "@mantine/core";
import { Plus, X } from "lucide-react";
import { MEDIA, mediumKey } from "@/features/consent-columns/columns";
import { useT as useConsentT } from "@/features/consent-columns/texts";
import { SpanInput } from "@/features/delivery-form/SpanInput";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { useZoneLabel } from "@/ui/zoneLabel";
import { type ChannelDocument, isAdPlatform, isThirdParty } from "./document";
import { useT } from "./texts";

interface Limit {
  amount: number;
  per: string;
}

const FIRST_LIMITS = {
  caps: { amount: 2, per: "7d" },
  sharedCaps: { amount: 3, per: "7d" },
  rate: { amount: 600, per: "1m" },
};
export const WHOLE = { hideControls: true, allowDecimal: false, allowNegative: false, min: 1 };

interface LimitProps {
  name: keyof typeof FIRST_LIMITS;
  limits: Limit[];
  onChange(limits: Limit[]): void;
}

export function Limits({ name, limits, onChange }: LimitProps) {
  const [t, common] = [useT(), useCommon()];
  return (
    <Input.Wrapper label={t(name)} description={t(`${name}.note`)} labelElement="div">
      <Stack gap="xs" mt={4} align="flex-start">
        {limits.map(({ amount, per }, index) => (
          <Group key={index} gap="xs" align="flex-end">
            <NumberInput
              {...WHOLE}
              w={128}
              label={t(`${name}.amount`)}
              value={amount || ""}
              error={!amount}
              onChange={(next) => onChange(limits.with(index, { amount: Number(next), per }))}
            />
            <SpanInput
              label={t("per")}
              value={per}
              onChange={(next) => onChange(limits.with(index, { amount, per: next }))}
            />
            <ActionIcon
              size={32}
              aria-label={common("delete")}
              onClick={() => onChange(limits.toSpliced(index, 1))}
            >
              <X size={16} />
            </ActionIcon>
          </Group>
        ))}
        <Button
          variant="subtle"
          size="compact-sm"
          leftSection={<Plus size={14} />}
          onClick={() => onChange([...limits, FIRST_LIMITS[name]])}
        >
          {t(`${name}.add`)}
        </Button>
      </Stack>
    </Input.Wrapper>
  );
}

interface Props {
  document: ChannelDocument;
  set(part: Partial<ChannelDocument>): void;
  /** A sync has neither quiet hours nor caps. */
  sends: boolean;
  /** The kind does not say how it reaches customers. */
  isGeneric: boolean;
}

function PriceInput({ document, set }: Pick<Props, "document" | "set">) {
  const t = useT();
  return (
    <NumberInput
      hideControls
      allowNegative={false}
      decimalScale={6}
      max={100_000}
      styles={{ wrapper: { width: 128 } }}
      label={t("cost")}
      description={t("cost.note")}
      // Uncontrolled, so that the zeros of "0.0" stay while "0.045" is typed.
      defaultValue={document.cost}
      onChange={(price) => set({ cost: price === "" ? undefined : Number(price) })}
    />
  );
}

export function RuleFields({ document, set, sends, isGeneric }: Props) {
  const consentT = useConsentT();
  const t = useT();
  const { quiet_hours: quiet, caps = [], rate = [] } = document;
  // UTC is only the default of a cluster, so quiet hours then need a zone of their own.
  const isUtc = useFormat().zone === "UTC";
  const timezone = isUtc ? Intl.DateTimeFormat().resolvedOptions().timeZone : undefined;
  const zone = useZoneLabel(quiet ? quiet.timezone : timezone);
  return (
    <>
      {(isGeneric || document.medium) && (
        <Select
          label={t("medium")}
          description={t("medium.note")}
          placeholder={t("medium.any")}
          data={MEDIA.filter((one) => one !== "all").map((value) => ({
            value,
            label: consentT(mediumKey(value)),
          }))}
          clearable
          clearButtonProps={{ "aria-label": t("medium.any") }}
          value={document.medium ?? null}
          onChange={(medium) => set({ medium: medium ?? undefined })}
        />
      )}
      <Checkbox
        label={t("optIn")}
        description={t("optIn.note")}
        checked={document.require_opt_in ?? false}
        onChange={({ target }) => set({ require_opt_in: target.checked })}
      />
      <Checkbox
        label={t("thirdParty")}
        description={t("thirdParty.note")}
        checked={isThirdParty(document)}
        disabled={isAdPlatform(document)}
        onChange={({ target }) => set({ third_party: target.checked || undefined })}
      />
      {sends && (
        <Checkbox
          label={t("quiet")}
          description={t("quiet.note", { zone })}
          checked={quiet !== undefined}
          onChange={({ target }) =>
            set({
              quiet_hours: target.checked ? { from: "20:00", to: "08:00", timezone } : undefined,
            })
          }
        />
      )}
      {quiet && (
        <Group gap="xs" ml={32}>
          {(["from", "to"] as const).map((end) => (
            <TextInput
              key={end}
              type="time"
              label={t(`quiet.${end}`)}
              value={quiet[end]}
              onChange={({ target }) => set({ quiet_hours: { ...quiet, [end]: target.value } })}
            />
          ))}
          <Select
            label={t("quiet.zone")}
            placeholder={t("quiet.clusterZone")}
            searchable
            data={[
              ...new Set([quiet.timezone ?? "UTC", "UTC", ...Intl.supportedValuesOf("timeZone")]),
            ]}
            value={quiet.timezone ?? null}
            onChange={(zone) => set({ quiet_hours: { ...quiet, timezone: zone ?? undefined } })}
          />
        </Group>
      )}
      {sends && (
        <Limits
          name="caps"
          limits={caps.map(({ messages, per }) => ({ amount: messages, per }))}
          onChange={(limits) =>
            set({ caps: limits.map(({ amount, per }) => ({ messages: amount, per })) })
          }
        />
      )}
      {sends && <PriceInput {...{ document, set }} />}
      <Limits
        name="rate"
        limits={rate.map(({ people, per }) => ({ amount: people, per }))}
        onChange={(limits) =>
          set({ rate: limits.map(({ amount, per }) => ({ people: amount, per })) })
        }
      />
    </>
  );
}

export function BatchInput({ document, set }: Pick<Props, "document" | "set">) {
  const t = useT();
  return (
    <NumberInput
      {...WHOLE}
      styles={{ wrapper: { width: 128 } }}
      label={t("batch")}
      description={t("batch.note")}
      value={document.batch_size ?? ""}
      onChange={(size) => set({ batch_size: Number(size) || undefined })}
    />
  );
}
