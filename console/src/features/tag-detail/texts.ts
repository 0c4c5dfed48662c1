// The texts of the tag detail screen.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("tag-detail", en, zh);
export type T = ReturnType<typeof useT>;
