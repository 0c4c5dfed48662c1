// The texts of the tag builder.
import { defineTexts } from "@/i18n";
import { en } from "./en";
import { zh } from "./zh";

export const useT = defineTexts("tag-builder", en, zh);
export type T = ReturnType<typeof useT>;
