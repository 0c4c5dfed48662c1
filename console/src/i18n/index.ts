// Languages and typed texts. Each feature registers its texts when its code is loaded.
export { useCommon } from "./common";
export { type Language, languages, localeOf, setLanguage, useLanguage } from "./language";
export { defineTexts, type Translate, type Translation } from "./texts";
