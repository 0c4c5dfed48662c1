// Titles and descriptions that are written in both languages, as the templates' are.
import { currentLanguage } from "./language";

const TITLE = /^([^|]*\p{sc=Han}[^|]*) \| ([A-Z][^|\p{sc=Han}]*)$/u;
const SENTENCES = /^(.*。)\s*([A-Z]\P{sc=Han}*\.)\s*$/su;

/** The reader's half of `会员 | Member` or `入会门店。The store.` Other text is unchanged. */
export function inOneLanguage(text: string | undefined, language = currentLanguage()): string {
  const halves = text && (TITLE.exec(text) ?? SENTENCES.exec(text));
  return (halves ? halves[language === "zh" ? 1 : 2] : text) ?? "";
}
