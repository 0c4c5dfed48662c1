// The exact values of an event analysis, as they are shown and compared.
import type { EventPoint } from "@/api/gen/tagma/insight/v1/event_analysis_service_pb";
import type { Measure } from "./query";

/** Rounds a decimal number half away from zero, if it has more digits after the point. */
export function rounded(text: string, digits: number): string {
  const [whole = "", fraction = ""] = text.replace("-", "").split(".");
  if (fraction.length <= digits) return text;
  const units = (BigInt(whole + fraction.slice(0, digits + 1)) + 5n) / 10n;
  const padded = units.toString().padStart(digits + 1, "0");
  const sign = text.startsWith("-") && units > 0n ? "-" : "";
  return `${sign}${padded.slice(0, -digits)}.${padded.slice(-digits)}`;
}

/** A value with as many digits as are worth reading. A sum loses only zeros. */
export function shortened(measure: Measure | undefined, value: string): string {
  if (measure === "average") return rounded(value, /^-?0\./.test(value) ? 4 : 2);
  return value.replace(/(\.\d\d\d*?)0+$/, "$1");
}

/** Undefined for an average of no values. */
export const numberOf = (point?: EventPoint) => (point?.value ? Number(point.value) : undefined);

/** The guests' share of a total. Undefined unless it is a part of it, which a ratio is not. */
export function guestShare(guests?: EventPoint, all?: EventPoint): number | undefined {
  const share = (numberOf(guests) ?? 0) / (numberOf(all) ?? 0);
  return share > 0 && share <= 1 ? share : undefined;
}

/**
 * The change as a share of the earlier value; undefined if that is missing or zero. For a metric
 * whose `format` is a percentage, it is the difference of the two rates.
 */
export function changeOf(current?: EventPoint, previous?: EventPoint, format?: string) {
  const now = numberOf(current);
  const before = numberOf(previous);
  if (now === undefined || before === undefined) return undefined;
  if (format === "percent") return now - before;
  return before ? (now - before) / Math.abs(before) : undefined;
}
