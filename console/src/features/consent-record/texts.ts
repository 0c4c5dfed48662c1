// The texts of the record of consent.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("consent-record", en, zh);
