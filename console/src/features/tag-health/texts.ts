// The texts of tag quality and usage.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("tag-health", en, zh);
