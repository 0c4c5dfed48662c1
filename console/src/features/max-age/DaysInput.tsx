// Shows and edits a maximum age, such as `90d`. An empty one is no limit.
import { NumberInput, Text } from "@mantine/core";
import { useT } from "./texts";

const DAYS_MAX = 36_500;

/** The number of days, unless the age is empty or was set in a smaller unit through the API. */
function daysOf(age: string): number | undefined {
  return age.endsWith("d") ? Number(age.slice(0, -1)) : undefined;
}

export function AgeText({ age }: { age: string }) {
  const [t, count] = [useT(), daysOf(age)];
  return count === undefined ? age || t("forever") : t("days", { count });
}

interface Props {
  label: string;
  description: string;
  value: string;
  disabled?: boolean;
  onChange(age: string): void;
}

export function DaysInput({ value, onChange, ...rest }: Props) {
  const t = useT();
  return (
    <NumberInput
      {...rest}
      min={1}
      max={DAYS_MAX}
      allowDecimal={false}
      allowNegative={false}
      styles={{ wrapper: { maxWidth: 200 } }}
      placeholder={value || t("forever")}
      rightSectionWidth={48}
      rightSection={
        <Text size="sm" c="dimmed">
          {t("unit")}
        </Text>
      }
      value={daysOf(value) ?? ""}
      onChange={(days) => onChange(days === "" ? "" : `${days}d`)}
    />
  );
}
