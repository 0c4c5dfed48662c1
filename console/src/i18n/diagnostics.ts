// Turns a message ID and its arguments into text. It is loaded after the page, with all texts.
//
// In a text, `{name}` is an argument and `{name:format}` a formatted one. `[a|b]` is `a` if all
// of its arguments have values, and otherwise `b`, which may be left out.
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import type { Language } from "./language";
import { KEYS, KINDS, NOTATIONS, PERMISSIONS, SENSITIVITIES, TYPES } from "./terms";

type Texts = Record<string, string>;

/** The Chinese texts, by file. */
export const files = import.meta.glob<Texts>("./messages/*.ts", { eager: true, import: "default" });

/** English needs a text only where the server's mentions a command-line flag. */
export const english: Texts = {
  read_as_encoding: "read as {name}",
  skipped_title: "skipped the rows above the header: {rows}",
  skipped_to_header: "skipped the rows above the header in row {row}",
  skipped_footer: "skipped a footer that starts `{start}`[ ({rows} rows)]",
  skipped_descriptions: "skipped a row of descriptions below the header: `{labels}`",
  skipped_units: "skipped a row of units below the header: `{units}`",
  joined_header: "joined [rows {first} and {last}|two rows] into one header",
  read_json_array: "read the elements of `{key}` as rows, and ignored any keys beside it",
  merged_amounts: "column `{column}` has merged cells: each counts once, in its first row",
  column_note: "column `{column}` {note}",
  date_order: "has dates in the order {order}",
  short_years: "has two-digit years, which stand for {years}: `{value}` is {date}",
  formatted_numbers: "has formatted numbers{currency}{mark:omit}",
  needs_read_option:
    "is read as text because of `{value}` in row {row}: set its date order, decimal mark or null values{advice:omit}",
  row_subtotal: "the row is a subtotal",
  value_range: "{min} – {max}",
};

const TEXTS: Record<Language, Texts> = {
  en: english,
  zh: Object.assign({}, ...Object.values(files)),
};

const own = <T>(map: Record<string, T>, key: string) =>
  Object.hasOwn(map, key) ? map[key] : undefined;
const term = (terms: Texts) => (word: string) => own(terms, word) ?? word;

/** One of a list such as `tag age, segment vip`. */
function named(object: string): string {
  const [kind = "", ...name] = object.split(" ");
  return own(KINDS, kind) ? `${KINDS[kind]}“${name.join(" ")}”` : "其他对象";
}

export const FORMATS: Record<string, (value: string) => string> = {
  omit: () => "",
  age: (age) => age.replace("d", " 天").replace("h", " 小时").replace("s", " 秒"),
  number: (digits) => (/^\d+$/.test(digits) ? BigInt(digits).toLocaleString("zh-CN") : digits),
  list: (items) => items.replaceAll(", ", "、"),
  // Names in backticks, without the first and the last backtick.
  names: (names) => names.replaceAll("`, `", "”、“"),
  objects: (objects) => objects.split(", ").map(named).join("、"),
  kind: term(KINDS),
  key: term(KEYS),
  // A decimal type keeps its digits, as in `小数(18,2)`.
  type: (type) => type.replace(/^\w+/, term(TYPES)),
  types: (types) => types.split(", ").map(term(TYPES)).join("或"),
  permission: term(PERMISSIONS),
  sensitivity: term(SENSITIVITIES),
  notation: term(NOTATIONS),
};

export const PLACEHOLDER = /\{(\w+)(?::(\w+))?\}/g;

/** The text in `language`; `undefined` if it has none for the ID. */
export function translate(language: Language, diagnostic: Diagnostic): string | undefined {
  function argument(name: string): string {
    const nested = own(diagnostic.nested, name);
    return (nested && translate(language, nested)) ?? own(diagnostic.arguments, name) ?? "";
  }
  if (diagnostic.id === "list" && language === "zh")
    return Object.keys(diagnostic.arguments).map(argument).join("；");
  const text = own(TEXTS[language], diagnostic.id)
    ?.replace(/\[([^\]|]*)\|?([^\]]*)\]/g, (_, wanted: string, otherwise: string) =>
      [...wanted.matchAll(PLACEHOLDER)].every(([, name = ""]) => argument(name))
        ? wanted
        : otherwise,
    )
    .replace(PLACEHOLDER, (_, name: string, format = "") =>
      (FORMATS[format] ?? String)(argument(name)),
    );
  // Any problem can be in the condition of a tag's rule.
  const rule = argument("rule");
  return text && rule && language === "zh" ? `第 ${rule} 层：${text}` : text;
}
