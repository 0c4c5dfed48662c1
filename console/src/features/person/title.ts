// What a person's page is called.
import { useIdentifierTypes } from "@/api/catalog";
import type { IdentifierType } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { usePersonName } from "@/ui/PersonLink";
import { useT } from "./texts";

/** Longer values are those of other systems, such as a unionid, which no customer knows. */
const MEMBER_NUMBER_LENGTH_MAX = 16;
const FULLY_MASKED = /^\*+$/;

interface Identifier {
  type: string;
  value: string;
}

/** The newest short value of the strongest type that is neither a contact nor a digest. */
export function memberNumber(
  identifiers: readonly Identifier[],
  types: readonly Pick<IdentifierType, "name" | "normalize" | "priority">[],
): string | undefined {
  return types
    .filter(({ normalize }) => !["phone", "email", "md5", "sha256"].includes(normalize))
    .toSorted((a, b) => a.priority - b.priority)
    .flatMap(({ name }) => identifiers.findLast(({ type }) => type === name)?.value ?? [])
    .find((value) => value.length <= MEMBER_NUMBER_LENGTH_MAX && !FULLY_MASKED.test(value));
}

/** The name, or else the member number. Undefined while they load. */
export function usePersonTitle(person?: { oneid: bigint; identifiers: readonly Identifier[] }) {
  const t = useT();
  const { name, isLoading } = usePersonName(person?.oneid);
  const types = useIdentifierTypes();
  if (name) return name;
  if (!person || isLoading || types.isLoading) return undefined;
  return memberNumber(person.identifiers, types.data?.types ?? []) ?? t("unnamed");
}
