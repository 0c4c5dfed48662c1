// Edits a message: one content, or variants by layer and A/B splits.
import {
  ActionIcon,
  Box,
  Button,
  Group,
  NumberInput,
  Paper,
  Select,
  Stack,
  Text,
  TextInput,
} from "@mantine/core";
import { Plus, Trash2 } from "lucide-react";
import { useRead } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { useSession } from "@/api/session";
import { useChannel } from "@/features/deliveries/queries";
import {
  DEFAULT_WEIGHT,
  forPurpose,
  type Message,
  purposeOf,
  type Variant,
} from "@/features/deliveries/spec";
import { LibraryButtons } from "@/features/saved-messages/LibraryButtons";
import { useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { hasOwnName, shareOf, withoutVariant, withVariant } from "./edits";
import { Fields } from "./Fields";
import { MessageKindContext } from "./InsertButtons";
import { PurposeInput } from "./PurposeInput";
import { TagInput } from "./TagInput";
import { TopicInput } from "./TopicInput";
import { useT } from "./texts";

const LAYERS_MAX = 100;

export function LayerInput({ value, onChange }: { value?: string; onChange(tag?: string): void }) {
  const t = useT();
  return (
    <TagInput
      label={t("layer")}
      description={t("layer.note")}
      placeholder={t("layer.none")}
      styles={{ wrapper: { maxWidth: 326 } }}
      kinds={["category", "bool"]}
      clearable
      clearButtonProps={{ "aria-label": t("layer.none") }}
      value={value}
      onChange={onChange}
    />
  );
}

interface HeadProps {
  variant: Variant;
  all: readonly Variant[];
  layer?: string;
  onChange(part: Partial<Variant>): void;
  onRemove(): void;
}

function VariantHead({ variant, all, layer, onChange, onRemove }: HeadProps) {
  const [t, f] = [useT(), useFormat()];
  const suggested = useRead(
    InsightService.method.suggestValues,
    layer ? { source: { case: "tag", value: layer }, limit: LAYERS_MAX } : undefined,
  ).data?.values;
  const values = [variant.layer ?? [], suggested?.map(({ value }) => value) ?? []].flat();
  const shown = useTagValues();
  return (
    <Group gap="xs" align="flex-end">
      <TextInput
        w={112}
        label={t("variant.name")}
        value={variant.name}
        error={!hasOwnName(variant, all)}
        onChange={({ target }) => onChange({ name: target.value })}
      />
      {layer && (
        <Select
          w={176}
          label={t("variant.layer")}
          placeholder={t("variant.others")}
          clearable
          clearButtonProps={{ "aria-label": t("variant.others") }}
          data={shown
            .sorted(layer, [...new Set(values)], (value) => value)
            .map((value) => ({ value, label: shown.text(layer, value) }))}
          value={variant.layer ?? null}
          onChange={(value) => onChange({ layer: value ?? undefined })}
        />
      )}
      <NumberInput
        w={72}
        label={t("variant.weight")}
        hideControls
        min={1}
        max={1000}
        allowDecimal={false}
        allowNegative={false}
        placeholder={String(DEFAULT_WEIGHT)}
        value={variant.weight ?? ""}
        onChange={(weight) => onChange({ weight: Number(weight) || undefined })}
      />
      <Text c="dimmed" lh="32px" flex={1}>
        {f.percent(shareOf(variant, all))}
      </Text>
      <ActionIcon
        size={32}
        aria-label={t("variant.remove", { name: variant.name })}
        onClick={onRemove}
      >
        <Trash2 size={16} />
      </ActionIcon>
    </Group>
  );
}

interface Props<M extends Message> {
  value: M;
  onChange(message: M): void;
  /** The tag whose values the variants can be for. */
  layer?: string;
  checked: boolean;
  autoFocus?: boolean;
  /** The message goes to staff, so it has no coupons or tracked links. */
  isAlert?: boolean;
}

export function MessageEditor<M extends Message>(props: Props<M>) {
  const { can } = useSession();
  const { value, onChange } = props;
  const { kind } = useChannel(value.channel);
  const toStaff = props.isAlert || kind?.addressType === "staff";
  return (
    <MessageKindContext value={toStaff ? undefined : kind?.name}>
      <Contents {...props} />
      {kind && !toStaff && (can("send_service") || purposeOf(value) !== "marketing") && (
        <Box mt="sm">
          <PurposeInput
            of="send"
            value={purposeOf(value)}
            onChange={(purpose) => onChange({ ...value, ...forPurpose(value, purpose) })}
          />
        </Box>
      )}
      {kind && !toStaff && purposeOf(value) === "marketing" && (
        <Box mt="sm">
          <TopicInput value={value.topic} onChange={(topic) => onChange({ ...value, topic })} />
        </Box>
      )}
    </MessageKindContext>
  );
}

function Contents<M extends Message>({ value, onChange, layer, checked, autoFocus }: Props<M>) {
  const [t, { kind }] = [useT(), useChannel(value.channel)];
  const { content, variants = [] } = value;
  if (!kind) return null;
  const fields = kind.content;
  const plain = variants.length === 0;
  return (
    <Stack gap="sm">
      {(plain || Object.keys(content ?? {}).length > 0) && (
        <Fields
          templates
          fields={plain ? fields : fields.filter(({ name }) => content && name in content)}
          value={content}
          onChange={(next) => onChange({ ...value, content: next })}
          checked={checked && plain}
          autoFocus={autoFocus}
        />
      )}
      {plain && (
        <LibraryButtons
          kind={kind}
          content={content ?? {}}
          onUse={(next) => onChange({ ...value, content: next })}
        />
      )}
      {variants.map((variant, index) => {
        const set = (part: Partial<Variant>) =>
          onChange({ ...value, variants: variants.with(index, { ...variant, ...part }) });
        return (
          <Paper
            key={index}
            withBorder
            p="sm"
            role="group"
            aria-label={t("variant", { name: variant.name })}
          >
            <Stack gap="sm">
              <VariantHead
                variant={variant}
                all={variants}
                layer={layer}
                onChange={set}
                onRemove={() => onChange(withoutVariant(value, index))}
              />
              <Fields
                templates
                fields={fields}
                value={variant.content}
                inherited={content}
                onChange={(next) => set({ content: next })}
                checked={checked}
              />
              <LibraryButtons
                kind={kind}
                content={{ ...content, ...variant.content }}
                onUse={(next) => set({ content: next })}
              />
            </Stack>
          </Paper>
        );
      })}
      <Group gap="sm">
        <Button
          variant="default"
          leftSection={<Plus size={16} />}
          onClick={() => onChange(withVariant(value))}
        >
          {t("variant.add")}
        </Button>
        <Text size="xs" c="dimmed" flex="1 1 200px">
          {t(
            !plain && variants.every((each) => each.layer !== undefined)
              ? "variant.uncovered"
              : "variant.note",
          )}
        </Text>
      </Group>
    </Stack>
  );
}
