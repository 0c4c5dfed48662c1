// The hook that reads this feature's texts.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("privacy", en, zh);

/** The key of the text for a name from the server, unless the name is newer than the console. */
export function keyOf(group: "state" | "step" | "mode" | "copy" | "outcome", name: string) {
  const key = `${group}.${name}`;
  return key in en ? (key as keyof typeof en) : undefined;
}
