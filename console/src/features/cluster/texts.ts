// The texts of the cluster screen.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("cluster", en, zh);
export type T = ReturnType<typeof useT>;
