// What a new channel starts with.
import type { IdentifierType, Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { ChannelKind } from "@/api/gen/tagma/delivery/v1/channel_service_pb";

const HEADERS = { phone: /phone|mobile|手机/i, email: /e_?mail|邮箱/i };

/** `table.column` with the addresses that `kind` needs. Undefined: the OneID, or none is known. */
export function defaultAddress(
  kind: ChannelKind,
  tables: readonly Table[],
  types: readonly IdentifierType[],
): string | undefined {
  const isMessage = kind.addressType === "any" && kind.mode === "send" && !kind.simulated;
  // An identifier reaches the people of every table, so it is preferred to a column.
  const ordered = tables
    .filter(({ identifiers }) => identifiers.length > 0)
    .toSorted((a, b) => Number(b.kind === "attributes") - Number(a.kind === "attributes"));
  for (const wanted of ["phone", "email"] as const) {
    if (!isMessage && kind.addressType !== wanted) continue;
    const fits = (type: string) => types.some((t) => t.name === type && t.normalize === wanted);
    for (const { name, identifiers } of ordered) {
      const found = identifiers.find(({ type }) => fits(type));
      if (found) return `${name}.${found.column}`;
    }
    for (const { name, columns } of ordered.filter((table) => table.kind === "attributes")) {
      const found = columns.find((one) => one.type === "text" && HEADERS[wanted].test(one.name));
      if (found) return `${name}.${found.name}`;
    }
  }
  return undefined;
}

/** The suffix that makes `name` unused: none, 2, 3 and so on. */
export function freeNumber(name: string, taken: readonly string[]): number | undefined {
  if (!taken.includes(name)) return undefined;
  let number = 2;
  while (taken.includes(`${name}_${number}`)) number += 1;
  return number;
}

/** A signing secret in the form of Standard Webhooks. */
export const newWebhookSecret = () =>
  `whsec_${btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(32))))}`;

export function isWebhookSecret(text: string): boolean {
  const [, encoded] = /^whsec_([A-Za-z\d+/]+={0,2})$/.exec(text.trim()) ?? [];
  const bytes = encoded && encoded.length % 4 === 0 ? atob(encoded).length : 0;
  return bytes >= 24 && bytes <= 64;
}
