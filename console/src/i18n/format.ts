// Numbers, times and names as the user reads them. Exact values never pass through a float.

import { createContext, useContext } from "react";
import { useCommon } from "./common";
import { type Language, localeOf, useLanguage } from "./language";
import { inOneLanguage } from "./title";

type Maybe<T> = T | null | undefined;
type Numeric = bigint | number | string;

export interface Named {
  name: string;
  display?: Record<string, string>;
  displayName?: string;
}

const NO_VALUE = "—";
const DECIMAL = /^-?\d+(?:\.(\d+))?$/;
const INSTANT = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d.*(?:Z|[+-]\d\d:\d\d)$/;
const SECONDS: [Intl.RelativeTimeFormatUnit, number][] = [
  ["year", 31_536_000],
  ["month", 2_592_000],
  ["day", 86_400],
  ["hour", 3_600],
  ["minute", 60],
];

/** The cluster's IANA time zone. */
export const TimezoneContext = createContext("UTC");

function orDash<T>(format: (value: T) => string): (value: Maybe<T>) => string {
  return (value) => (value === undefined || value === null ? NO_VALUE : format(value));
}

function numberFormats(locale: string) {
  const plain = new Intl.NumberFormat(locale, { maximumFractionDigits: 2 });
  const compact = new Intl.NumberFormat(locale, {
    notation: "compact",
    maximumFractionDigits: 1,
    useGrouping: true,
  });
  const percent = new Intl.NumberFormat(locale, { style: "percent", minimumFractionDigits: 1 });
  const unit = (name: string, value: number) =>
    value
      .toLocaleString(locale, { style: "unit", unit: name, maximumFractionDigits: 1 })
      .replace(/(\d)(\p{sc=Han})/u, "$1 $2");

  function number(value: Numeric): string {
    if (typeof value !== "string") return plain.format(value);
    const match = DECIMAL.exec(value);
    if (!match) return value;
    const whole = plain.format(BigInt(value.replace(/^-|\..*/g, "")));
    return `${value.startsWith("-") ? "-" : ""}${whole}${match[1] ? `.${match[1]}` : ""}`;
  }
  // Rounding must not turn a few people into none, or nearly all into all.
  function ratio(value: number): string {
    if (!Number.isFinite(value)) return NO_VALUE;
    if (value > 0 && value < 0.0005) return `<${percent.format(0.001)}`;
    if (value >= 0.9995 && value < 1) return `>${percent.format(0.999)}`;
    return percent.format(value);
  }
  return {
    number: orDash(number),
    compact: orDash((value: Numeric) =>
      compact.format(typeof value === "string" ? Number(value) : value),
    ),
    percent: orDash(ratio),
    share: (part: Maybe<bigint | number>, whole: Maybe<bigint | number>) =>
      ratio(Number(part ?? Number.NaN) / Number(whole)),
    duration: orDash((value: bigint | number) => {
      const ms = Number(value);
      if (ms < 1000) return unit("millisecond", ms);
      if (ms < 60_000) return unit("second", ms / 1000);
      return ms < 3_600_000 ? unit("minute", ms / 60_000) : unit("hour", ms / 3_600_000);
    }),
    bytes: orDash((value: bigint | number) => {
      const power = Math.min(4, Math.floor(Math.log2(Math.max(1, Number(value))) / 10));
      const size = (Number(value) / 1024 ** power).toLocaleString(locale, {
        maximumFractionDigits: 1,
      });
      return `${size} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
    }),
  };
}

function timeFormats(language: Language, timeZone: string) {
  // ISO order in both languages: it is unambiguous, and lines up in tables.
  const date = new Intl.DateTimeFormat("sv-SE", { timeZone, dateStyle: "short" });
  const time = new Intl.DateTimeFormat("sv-SE", {
    timeZone,
    dateStyle: "short",
    timeStyle: "short",
  });
  const relative = new Intl.RelativeTimeFormat(localeOf(language));
  const named = new Intl.RelativeTimeFormat(localeOf(language), { numeric: "auto" });
  const spaced = (text: string) => (language === "zh" ? text.replace(/[\d,]+/, "$& ") : text);
  const ms = (unixUs: bigint | number) => Math.floor(Number(unixUs) / 1000);
  return {
    date: orDash((unixUs: bigint | number) => date.format(ms(unixUs))),
    time: orDash((unixUs: bigint | number) => time.format(ms(unixUs))),
    ago: orDash((unixUs: bigint | number) => {
      const seconds = (ms(unixUs) - Date.now()) / 1000;
      const step = SECONDS.find(([, size]) => Math.abs(seconds) >= size);
      if (!step) return useCommon.in(language)("justNow");
      return spaced(relative.format(Math.trunc(seconds / step[1]), step[0]));
    }),
    /** In calendar days of the time zone, as tags and audiences count them. */
    daysAgo(unixUs: bigint | number, nowUnixUs: bigint | number): string {
      const day = (instant: bigint | number) => Date.parse(date.format(ms(instant))) / 86_400_000;
      const days = day(unixUs) - day(nowUnixUs);
      return Number.isNaN(days) ? NO_VALUE : spaced(named.format(days, "day"));
    },
  };
}

function createFormats(language: Language, zone: string) {
  const numbers = numberFormats(localeOf(language));
  const times = timeFormats(language, zone);
  const common = useCommon.in(language);
  return {
    ...numbers,
    ...times,
    zone,
    list: (items: readonly string[]) => items.join(language === "zh" ? "、" : ", "),
    name: ({ name, display = {}, displayName }: Named) =>
      display[language] ||
      Object.entries(display).find(([code]) => code.startsWith(`${language}-`))?.[1] ||
      displayName ||
      inOneLanguage(Object.values(display)[0], language) ||
      name,
    /** A value of a tag or column of type `kind`, given as the API's text. */
    value(kind: string, text: Maybe<string>): string {
      if (text === undefined || text === null) return NO_VALUE;
      if (kind === "bool" && (text === "true" || text === "false")) {
        return common(text === "true" ? "yes" : "no");
      }
      if (/^(int|float|decimal)/.test(kind)) return numbers.number(text);
      const instant = kind === "timestamp" && INSTANT.test(text) ? Date.parse(text) : Number.NaN;
      return Number.isNaN(instant) ? text : times.time(instant * 1000);
    },
  };
}

export type Formats = ReturnType<typeof createFormats>;

// `Intl` formatters are slow to create, and every table cell asks for them.
const cache = new Map<string, Formats>();

export function formats(language: Language, timezone: string): Formats {
  const key = `${language} ${timezone}`;
  const found = cache.get(key) ?? createFormats(language, timezone);
  cache.set(key, found);
  return found;
}

export function useFormat(): Formats {
  return formats(useLanguage(), useContext(TimezoneContext));
}
