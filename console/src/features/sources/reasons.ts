// Groups rejected rows by their reasons, which the server stores as English sentences.
import type { T } from "./texts";

/** For each reason code, a text that only its sentences contain. The server filters by it. */
export const REASON_FILTERS = {
  no_identifier: "no identifier:",
  unusable_identifier: "no usable identifier",
  value: "`: `",
  fields: " fields, expected",
  no_key: "key column `",
  quarantined: "quarantine",
  encoding: "the row is not valid",
  too_long: "bytes long",
  open_quote: "unclosed quote",
  not_an_object: "not a JSON object",
} as const;

export type ReasonCode = keyof typeof REASON_FILTERS;

const CODES = Object.keys(REASON_FILTERS) as ReasonCode[];

export function reasonName(t: T, code: string): string {
  return t(`why.${CODES.find((known) => known === code) ?? "other"}`);
}

/** The number of sentences with each code that occurs, commonest first. */
export function countReasons(reasons: readonly string[]): [ReasonCode, number][] {
  return CODES.map((code): [ReasonCode, number] => [
    code,
    reasons.filter((reason) => reason.includes(REASON_FILTERS[code])).length,
  ])
    .filter(([, count]) => count > 0)
    .toSorted((a, b) => b[1] - a[1]);
}

/** The columns of a rejected row, those that its reason names first. Absent for a raw row. */
export function fieldsOf({ original, reason }: { original: string; reason: string }) {
  // A number keeps its digits, which a float would round.
  const exact = (_: string, value: unknown, context?: { source?: string }) =>
    typeof value === "number" ? (context?.source ?? value) : value;
  if (!original.startsWith("{")) return undefined;
  try {
    const row: Record<string, unknown> = JSON.parse(original, exact);
    const rank = (name: string) => Number(!reason.includes(`\`${name}\``));
    return Object.entries(row)
      .map(([name, value]): [string, string] => [
        name,
        value && typeof value === "object" ? JSON.stringify(value) : String(value ?? ""),
      ])
      .toSorted(([a], [b]) => rank(a) - rank(b));
  } catch {
    return undefined;
  }
}
