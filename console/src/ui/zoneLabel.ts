// The name of a time zone, for the labels of times.
import { type Language, localeOf, useLanguage } from "@/i18n";
import { useFormat } from "@/i18n/format";

function zoneName(locale: string, timeZone: string, timeZoneName: "shortOffset" | "longGeneric") {
  const parts = new Intl.DateTimeFormat(locale, { timeZone, timeZoneName }).formatToParts();
  return parts.find(({ type }) => type === "timeZoneName")?.value ?? timeZone;
}

/** The current offset, such as "UTC+8". */
export const zoneOffset = (zone: string): string =>
  zoneName("en", zone, "shortOffset").replace("GMT", "UTC").replace(/\+0$/, "");

/** Such as "China Standard Time, UTC+8". */
export function zoneLabel(language: Language, zone: string): string {
  const [name, offset] = [zoneName(localeOf(language), zone, "longGeneric"), zoneOffset(zone)];
  const isUnnamed = /^(GMT|UTC)/.test(name) || /^(Etc\/|UTC$)/.test(zone);
  return isUnnamed ? offset : `${name}${language === "zh" ? " " : ", "}${offset}`;
}

/** The label of `zone`, by default the cluster's. */
export function useZoneLabel(zone?: string): string {
  const [language, f] = [useLanguage(), useFormat()];
  return zoneLabel(language, zone || f.zone);
}
