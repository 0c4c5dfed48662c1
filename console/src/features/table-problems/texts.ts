// The texts of the problems of tables.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("table-problems", en, zh);
