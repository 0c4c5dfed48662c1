// The texts of the settings.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("settings", en, zh);
export type T = ReturnType<typeof useT>;
