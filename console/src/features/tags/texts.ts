// The texts of the tag catalogue, and the words that all tag screens share.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("tags", en, zh);
export type T = ReturnType<typeof useT>;
