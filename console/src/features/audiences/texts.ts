// The audience list's texts.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("audiences", en, zh);
