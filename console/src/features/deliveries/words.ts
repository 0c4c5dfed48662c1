// Translates the server's names and lengths of time. An unknown name is shown as it is.
import { useFormat } from "@/i18n/format";
import { en } from "./en";
import { readSpan } from "./spec";
import { useT } from "./texts";

type Family = "kind" | "field" | "outcome" | "reason" | "state";

export function useWords() {
  const [t, f] = [useT(), useFormat()];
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
    points(difference: number): string {
      const size = f.number(Math.abs(difference * 100).toFixed(1));
      return `${difference < 0 ? "−" : difference > 0 ? "+" : ""}${size}`;
    },
  };
}
