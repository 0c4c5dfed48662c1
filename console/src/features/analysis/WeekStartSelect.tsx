// Chooses the first day of a week.
import { Select } from "@mantine/core";
import { useT } from "./texts";
import { WEEK_STARTS, type WeekStart } from "./weekStart";

interface Props {
  /** Absent: Monday. */
  value: WeekStart | undefined;
  onChange(start: WeekStart | undefined): void;
}

export function WeekStartSelect({ value = "monday", onChange }: Props) {
  const t = useT();
  return (
    <Select
      aria-label={t("weekStart")}
      data={WEEK_STARTS.map((day) => ({ value: day, label: t(`weekStart.${day}`) }))}
      value={value}
      onChange={(day) => day && onChange(day === "monday" ? undefined : day)}
    />
  );
}
