// The texts of change requests and the life cycle of tags.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("changes", en, zh);
