// The texts of the sign-in.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("sign-in", en, zh);
export type T = ReturnType<typeof useT>;
