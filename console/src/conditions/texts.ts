// The condition editor's texts.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("conditions", en, zh);
export type T = ReturnType<typeof useT>;
