// The texts of predicted tags.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("predictions", en, zh);
export type T = ReturnType<typeof useT>;
