// The document of a saved message: which channels it fits, and the name of a new one.
import type { Content } from "@/features/deliveries/spec";
import { isBlank } from "@/features/delivery-form/edits";
import { nameFromTitle } from "@/features/tag-builder/names";

export interface MessageDocument {
  message: string;
  title?: string;
  kind: string;
  content: Content;
}

interface Field {
  name: string;
  required: boolean;
}

/** Whether the content has every required field, and no field that the channel lacks. */
export function fits(content: Content, fields: readonly Field[]): boolean {
  const used = Object.keys(content).filter((key) => !isBlank(content[key]));
  return (
    used.length > 0 &&
    used.every((key) => fields.some(({ name }) => name === key)) &&
    fields.every(({ name, required }) => !required || used.includes(name))
  );
}

/** Leaves room for a number within the 128 bytes of a name. */
const STEM_CHARACTERS_MAX = 30;

/** A name that resembles the title and is not taken. */
export function freeName(title: string, taken: readonly string[]): string {
  const stem = [...nameFromTitle(title)].slice(0, STEM_CHARACTERS_MAX).join("") || "message";
  let name = stem;
  for (let number = 2; taken.includes(name); number += 1) name = `${stem}_${number}`;
  return name;
}
