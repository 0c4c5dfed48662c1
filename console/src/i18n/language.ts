// The user's language: the stored choice, else the browser's.
import { createInstance } from "i18next";
import { useSyncExternalStore } from "react";

export const languages = ["zh", "en"] as const;
export type Language = (typeof languages)[number];

const STORAGE_KEY = "tagma.language";

function initialLanguage(): Language {
  if (typeof document === "undefined") return "zh";
  const wanted = [localStorage.getItem(STORAGE_KEY) ?? "", ...navigator.languages];
  return wanted.flatMap((tag) => languages.filter((known) => tag.startsWith(known)))[0] ?? "en";
}

export const i18n = createInstance();
void i18n.init({
  lng: initialLanguage(),
  fallbackLng: false,
  resources: {},
  initAsync: false,
  keySeparator: false,
  nsSeparator: false,
});

/** The BCP 47 tag for `Intl` and the `lang` attribute. */
export function localeOf(language: Language): string {
  return language === "zh" ? "zh-CN" : "en-US";
}

export function setLanguage(language: Language): void {
  localStorage.setItem(STORAGE_KEY, language);
  void i18n.changeLanguage(language);
}

function subscribe(listener: () => void): () => void {
  i18n.on("languageChanged", listener);
  return () => i18n.off("languageChanged", listener);
}

export function currentLanguage(): Language {
  return i18n.language === "zh" ? "zh" : "en";
}

export function useLanguage(): Language {
  return useSyncExternalStore(subscribe, currentLanguage, currentLanguage);
}
