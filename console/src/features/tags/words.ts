// Words for the API's names of kinds, levels and sensitivities.
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { LEVELS, SENSITIVITIES } from "./document";
import type { T } from "./texts";

const KINDS = ["bool", "category", "set", "int", "decimal", "date", "timestamp", "text"] as const;

export function kindName(t: T, kind: string): string {
  const known = KINDS.find((each) => kind.startsWith(each));
  return known ? t(`kind.${known}`) : kind;
}

export function levelName(t: T, level: string): string {
  const known = LEVELS.find((each) => each === level);
  return known ? t(`level.${known}`) : level;
}

/** The level in effect, and why it differs from the declared one. */
export function sensitivityInEffect(t: T, tag: Tag): string {
  const inherited = tag.inheritedSensitivity;
  const level = inherited
    ? t("sensitivity.inherited", { level: sensitivityName(t, inherited) })
    : sensitivityName(t, tag.sensitivity);
  return tag.identifying ? t("sensitivity.identifying", { level }) : level;
}

export function sensitivityName(t: T, sensitivity: string): string {
  const known = SENSITIVITIES.find((each) => each === sensitivity);
  return known ? t(`sensitivity.${known}`) : sensitivity;
}
