// Reads what users type as exact numbers and dates.

const DAY_MS = 86_400_000;
const DIGITS_MAX = 38;

/** The number in the language's spelling. Accepts full-width digits and thousands separators. */
export function readNumber(typed: string): string | undefined {
  const plain = typed.normalize("NFKC").trim().replace("。", ".");
  const ungrouped = /^[-+]?\d{1,3}(,\d{3})+(\.\d*)?$/.test(plain)
    ? plain.replaceAll(",", "")
    : plain;
  const digits = ungrouped.replace(/^\+(?!-)/, "").replace(/^(-?)\.(?=\d)/, "$10.");
  const fits = digits.replace(/^-?0*|\./g, "").length <= DIGITS_MAX;
  return /^-?\d+(\.\d*)?$/.test(digits) && fits ? digits : undefined;
}

/** A whole number from `min` to `max`. */
export function readWhole(typed: string, min = 1, max = 99_999): number | undefined {
  const digits = readNumber(typed);
  if (digits === undefined || !/^\d+$/.test(digits)) return undefined;
  const value = Number(digits);
  return value >= min && value <= max ? value : undefined;
}

/** The number times 10^`scale`, or undefined if that is not whole. */
export function readScaled(typed: string, scale: number): bigint | undefined {
  const [whole, fraction = ""] = readNumber(typed)?.split(".") ?? [];
  if (whole === undefined || fraction.replace(/0+$/, "").length > scale) return undefined;
  return BigInt(whole + fraction.padEnd(scale, "0").slice(0, scale));
}

/** The inverse of `readScaled` for a number that is not negative, without trailing zeros. */
export function printScaled(value: bigint, scale: number): string {
  const digits = String(value).padStart(scale + 1, "0");
  const fraction = digits.slice(-scale).replace(/0+$/, "");
  return digits.slice(0, -scale) + (fraction && `.${fraction}`);
}

/** Days since 1970 of a `YYYY-MM-DD` date. */
export function readDate(typed: string): number | undefined {
  if (!/^\d{4}-\d\d-\d\d$/.test(typed) || typed.startsWith("0000")) return undefined;
  const days = Date.parse(`${typed}T00:00:00Z`) / DAY_MS;
  return printDate(days) === typed ? days : undefined;
}

export function printDate(days: number): string {
  return new Date(days * DAY_MS).toJSON()?.slice(0, 10) ?? "";
}

/** Whether the number `low` is greater than the number `high`. */
export function isReversed(low: string, high: string): boolean {
  return (readScaled(low, DIGITS_MAX) ?? 0n) > (readScaled(high, DIGITS_MAX) ?? 0n);
}
