// The hook that reads this feature's texts.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("slots", en, zh);

/** Translates a code of the server. An unknown code is shown as it is. */
export function useCodeText() {
  const t = useT();
  return (family: "reason" | "status" | "verdict", code: string): string => {
    const key = `${family}.${code}`;
    return key in en ? t(key as Parameters<typeof t>[0]) : code;
  };
}
