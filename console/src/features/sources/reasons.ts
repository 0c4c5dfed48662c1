// Groups rejected rows by the message IDs of their reasons.
import type { StoredDeadLetter } from "@/api/gen/tagma/ingest/v1/dead_letter_service_pb";
import type { T } from "./texts";

/** The message ID of each reason code. The server filters by it. */
export const REASON_IDS = {
  no_identifier: "row_no_identifier",
  unusable_identifier: "row_unusable_identifier",
  value: "row_invalid_value",
  fields: "row_field_count",
  no_key: "row_no_key",
  quarantined: "row_quarantined",
  encoding: "row_encoding",
  too_long: "row_oversized",
  open_quote: "row_open_quote",
  not_an_object: "row_not_an_object",
} as const;

export type ReasonCode = keyof typeof REASON_IDS;

const CODES = Object.keys(REASON_IDS) as ReasonCode[];

export function reasonName(t: T, code: string): string {
  return t(`why.${CODES.find((known) => known === code) ?? "other"}`);
}

/** The number of rows with each code that occurs, commonest first. */
export function countReasons(letters: readonly StoredDeadLetter[]): [ReasonCode, number][] {
  return CODES.map((code): [ReasonCode, number] => [
    code,
    letters.filter((letter) => letter.reasonDetail?.id === REASON_IDS[code]).length,
  ])
    .filter(([, count]) => count > 0)
    .toSorted((a, b) => b[1] - a[1]);
}

/** The columns of a rejected row, the one that its reason names first. Absent for a raw row. */
export function fieldsOf({ original, reasonDetail }: StoredDeadLetter) {
  // A number keeps its digits, which a float would round.
  const exact = (_: string, value: unknown, context?: { source?: string }) =>
    typeof value === "number" ? (context?.source ?? value) : value;
  if (!original.startsWith("{")) return undefined;
  try {
    const row: Record<string, unknown> = JSON.parse(original, exact);
    const rank = (name: string) => Number(name !== reasonDetail?.arguments.column);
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
