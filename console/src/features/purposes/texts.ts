// The hook that reads this feature's texts.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("purposes", en, zh);

export const PURPOSES = ["personalization", "sharing"] as const;

export type Purpose = (typeof PURPOSES)[number];
