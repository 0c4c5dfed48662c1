// The audience builder's texts.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("audience-builder", en, zh);
