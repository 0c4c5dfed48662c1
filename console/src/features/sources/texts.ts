// The texts of the sources screens, and the names of table kinds and column types.
import type { IdentifierType } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("sources", en, zh);
export type T = ReturnType<typeof useT>;

export const KINDS = ["events", "attributes", "keyed", "reference"] as const;
export type Kind = (typeof KINDS)[number];

const TYPES = ["text", "int", "decimal", "float", "bool", "date", "timestamp"] as const;

export function kindName(t: T, { kind, parent }: { kind: string; parent?: unknown }): string {
  if (parent) return t("rowKind.child");
  const known = KINDS.find((one) => one === kind);
  return known ? t(`kind.${known}`) : kind;
}

/** An identifier type, of which uploads name three in English. */
export function identifierName(t: T, type: string): string {
  return type === "phone" || type === "email" || type === "member" ? t(`id.${type}`) : type;
}

/** The role of an identifier column. That of a hashed form says what is hashed, and how. */
export function identifierRole(t: T, type: string, types: readonly IdentifierType[]): string {
  const form = types.find(({ name, hashOf }) => name === type && hashOf);
  if (!form) return t("map.id", { type: identifierName(t, type) });
  return t("map.hashedId", {
    type,
    plain: identifierName(t, form.hashOf),
    how: [form.normalize === "md5" ? "MD5" : "SHA-256", form.spelling].filter(Boolean).join(", "),
  });
}

/** A decimal keeps its precision and scale. */
export function typeName(t: T, type: string): string {
  const known = TYPES.find((one) => type.startsWith(one));
  return known ? `${t(`type.${known}`)} ${type.slice(known.length)}`.trim() : type;
}
