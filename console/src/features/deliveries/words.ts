// Translates the server's names and lengths of time. An unknown name is shown as it is.
import { useFormat } from "@/i18n/format";
import { en } from "./en";
import { readSpan } from "./spec";
import { useT } from "./texts";

type Family = "kind" | "field" | "outcome" | "reason" | "state";

export function useWords() {
  const [t, f] = [useT(), useFormat()];
  const signed = (value: number, decimals: number) =>
    `${value < 0 ? "−" : value > 0 ? "+" : ""}${f.number(Math.abs(value).toFixed(decimals))}`;
  return {
    name(family: Family, name: string): string {
      const key = `${family}.${name}`;
      return key in en ? t(key as Parameters<typeof t>[0]) : name;
    },
    span(span: string): string {
      const { amount, unit } = readSpan(span);
      return t(`span.${unit}`, { count: Number(amount) });
    },
    /** A difference of two rates, in percentage points with its sign. */
    points: (difference: number) => signed(difference * 100, 1),
    /** An estimated amount of money, with its sign. */
    amount: (value: number) => signed(value, Math.abs(value) < 100 ? 2 : 0),
    cost: (value: number) => f.number(value.toFixed(value > 0 && value < 0.1 ? 4 : 2)),
    multiple: (value: number) => `${signed(value, 1).replace("+", "")}×`,
  };
}
