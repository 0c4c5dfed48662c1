// A length of time, such as `7d`, as a number and a unit.
import { Group, Select, TextInput } from "@mantine/core";
import { isSpan, readSpan, UNITS } from "@/features/deliveries/spec";
import { useT } from "./texts";

interface Props {
  label: string;
  value: string;
  onChange(span: string): void;
}

export function SpanInput({ label, value, onChange }: Props) {
  const t = useT();
  const { amount, unit } = readSpan(value);
  return (
    <Group gap={4} wrap="nowrap" align="flex-end">
      <TextInput
        w={96}
        label={label}
        labelProps={{ style: { whiteSpace: "nowrap" } }}
        inputMode="numeric"
        maxLength={5}
        value={amount}
        error={!isSpan(value)}
        onChange={({ target }) => onChange(target.value.replace(/\D/g, "") + unit)}
      />
      <Select
        w={104}
        aria-label={t("unit", { label })}
        allowDeselect={false}
        data={UNITS.map((each) => ({ value: each, label: t(`unit.${each}`) }))}
        value={unit}
        onChange={(chosen) => onChange(amount + chosen)}
      />
    </Group>
  );
}
