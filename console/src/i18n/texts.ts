// Typed access to a feature's texts: a key that is missing in either language is a type error.
import { createElement, Fragment, type ReactNode } from "react";
import { i18n, type Language, localeOf, useLanguage } from "./language";

type Texts = Record<string, string>;

/** The Chinese texts for the English `E`. Chinese has no singular forms. */
export type Translation<E> = { [K in keyof E as K extends `${string}_one` ? never : K]: string };

type Key<E> = {
  [K in keyof E & string]: K extends `${infer Base}_${"one" | "other"}` ? Base : K;
}[keyof E & string];

type Value = string | number | bigint | undefined;

export interface Translate<E> {
  /** `count` selects the plural form and is shown with digit groups. */
  (key: Key<E>, values?: Record<string, Value>): string;
  /** A sentence whose placeholders are React nodes. */
  rich(key: Key<E>, values: Record<string, ReactNode>): ReactNode;
}

function translator<E>(namespace: string, language: Language): Translate<E> {
  const numbers = new Intl.NumberFormat(localeOf(language));
  // Values are inserted here and not by i18next, so that they are never parsed as a template.
  function parts<V>(key: string, values: Record<string, V>): (string | V | undefined)[] {
    const { count } = values;
    const counted = typeof count === "number" || typeof count === "bigint";
    const template = i18n.t(key, {
      ns: namespace,
      lng: language,
      count: counted ? Number(count) : 2,
      skipInterpolation: true,
    });
    return template.split(/\{\{(\w+)\}\}/).map((part, index) => {
      if (index % 2 === 0) return part;
      return part === "count" && counted ? numbers.format(count) : values[part];
    });
  }
  const plain = (key: Key<E>, values: Record<string, Value> = {}) => parts(key, values).join("");
  const rich = (key: Key<E>, values: Record<string, ReactNode>) =>
    createElement(Fragment, null, ...parts(key, values));
  return Object.assign(plain, { rich });
}

/** Registers texts and returns the hook that reads them. `.in(language)` works outside React. */
export function defineTexts<E extends Texts>(namespace: string, en: E, zh: Translation<E>) {
  i18n.addResourceBundle("en", namespace, en, false, true);
  i18n.addResourceBundle("zh", namespace, zh, false, true);
  const byLanguage = { en: translator<E>(namespace, "en"), zh: translator<E>(namespace, "zh") };
  const useTexts = () => byLanguage[useLanguage()];
  return Object.assign(useTexts, { in: (language: Language) => byLanguage[language] });
}
