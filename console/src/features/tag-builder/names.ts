// The technical name of a tag.
import type { Settings } from "./form";

const NAME_BYTES_MAX = 128;

const bytes = (text: string) => new TextEncoder().encode(text).length;

export function isName(name: string): boolean {
  return /^[\p{Alphabetic}_][\p{Alphabetic}\p{N}_]*$/u.test(name) && bytes(name) <= NAME_BYTES_MAX;
}

/** A valid name that resembles the title, or nothing if the title has no letter or digit. */
export function nameFromTitle(title: string): string {
  const words = title.toLowerCase().match(/[\p{Alphabetic}\p{N}]+/gu) ?? [];
  const characters = [...words.join("_").replace(/^(?=\P{Alphabetic})/u, "_")].slice(
    0,
    NAME_BYTES_MAX,
  );
  while (bytes(characters.join("")) > NAME_BYTES_MAX) characters.pop();
  return characters.join("");
}

/** The typed name, or else one derived from the title in `language`, or from any other title. */
export function nameOf({ name, display }: Settings, language: string): string {
  const title = display[language]?.trim() || Object.values(display).find((text) => text.trim());
  return name.trim().toLowerCase() || nameFromTitle(title ?? "");
}
