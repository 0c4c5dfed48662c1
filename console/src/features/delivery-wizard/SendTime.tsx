// The choice between sending now and at a later time.
import { Group, Input, SegmentedControl, TextInput } from "@mantine/core";
import { useFormat } from "@/i18n/format";
import { useZoneLabel } from "@/ui/zoneLabel";
import { useT } from "./texts";

const DAY_US = 86_400_000_000;

interface Props {
  /** Absent: now. Empty: not complete yet. */
  value: string | undefined;
  onChange(value: string | undefined): void;
}

export function SendTime({ value, onChange }: Props) {
  const [t, f, zone] = [useT(), useFormat(), useZoneLabel()];
  const tomorrow = () => `${f.date(Date.now() * 1000 + DAY_US)} 10:00`;
  const isLater = value !== undefined;
  return (
    <Input.Wrapper
      label={t("time")}
      description={isLater && t("time.note", { zone })}
      labelElement="div"
    >
      <Group gap="xs" mt={4} align="flex-start">
        <SegmentedControl
          aria-label={t("time")}
          value={isLater ? "later" : "now"}
          onChange={(next) => onChange(next === "later" ? tomorrow() : undefined)}
          data={(["now", "later"] as const).map((value) => ({ value, label: t(`time.${value}`) }))}
        />
        {isLater && (
          <TextInput
            w={220}
            type="datetime-local"
            aria-label={t("time.input")}
            error={!value}
            value={f.value("timestamp", value).replace(" ", "T").slice(0, 16)}
            onChange={({ target }) => onChange(target.value.replace("T", " "))}
          />
        )}
      </Group>
    </Input.Wrapper>
  );
}
