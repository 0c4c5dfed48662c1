// A whole number with a unit of time.
import type { Edit } from "../context";
import type { SpanUnit, TimeUnit } from "../model/types";
import { readWhole } from "../model/values";
import { unitWords } from "../sentences";
import { useT } from "../texts";
import { Phrase, TokenInput, TokenSelect } from "./Token";

export const CLOCK_UNITS = ["hour", "day", "month", "year"] as const;

interface Props<U> {
  label?: string;
  value: { amount: string; unit: U };
  units: readonly U[];
  onChange: Edit<{ amount: string; unit: U }>;
}

export function LengthInput<U extends TimeUnit | SpanUnit>({
  label,
  value,
  units,
  onChange,
}: Props<U>) {
  const t = useT();
  const { amount, unit } = value;
  return (
    <Phrase>
      <TokenInput
        label={label ?? t("field.amount")}
        type="number"
        value={amount}
        invalid={readWhole(amount) === undefined}
        onChange={(typed, change) => onChange({ amount: typed, unit }, change)}
      />
      <TokenSelect
        label={t("field.unit")}
        value={unit}
        values={units}
        words={(each) => unitWords(t, each, amount)}
        onChange={(chosen) => onChange({ amount, unit: chosen })}
      />
    </Phrase>
  );
}
