// Why rows and files are rejected. The server stores these reasons as English sentences, so they
// are grouped and translated by their wording; an unknown one is shown as it is.
import { type Language, useLanguage } from "@/i18n";
import type { T } from "./texts";

/** For each reason code, a text that only its sentences contain. The server filters by it. */
export const REASON_FILTERS = {
  no_identifier: "no identifier:",
  unusable_identifier: "no usable identifier",
  value: "`: `",
  fields: " fields, expected",
  no_key: "key column `",
  quarantined: "quarantine",
  encoding: "the row is not valid",
  too_long: "bytes long",
  open_quote: "unclosed quote",
  not_an_object: "not a JSON object",
} as const;

export type ReasonCode = keyof typeof REASON_FILTERS;

const CODES = Object.keys(REASON_FILTERS) as ReasonCode[];

export function reasonName(t: T, code: string): string {
  return t(`why.${CODES.find((known) => known === code) ?? "other"}`);
}

/** The number of sentences with each code that occurs, commonest first. */
export function countReasons(reasons: readonly string[]): [ReasonCode, number][] {
  return CODES.map((code): [ReasonCode, number] => [
    code,
    reasons.filter((reason) => reason.includes(REASON_FILTERS[code])).length,
  ])
    .filter(([, count]) => count > 0)
    .toSorted((a, b) => b[1] - a[1]);
}

/** The columns of a rejected row, those that its reason names first. Absent for a raw row. */
export function fieldsOf({ original, reason }: { original: string; reason: string }) {
  // A number keeps its digits, which a float would round.
  const exact = (_: string, value: unknown, context?: { source?: string }) =>
    typeof value === "number" ? (context?.source ?? value) : value;
  if (!original.startsWith("{")) return undefined;
  try {
    const row: Record<string, unknown> = JSON.parse(original, exact);
    const rank = (name: string) => Number(!reason.includes(`\`${name}\``));
    return Object.entries(row)
      .map(([name, value]): [string, string] => [
        name,
        value && typeof value === "object" ? JSON.stringify(value) : String(value ?? ""),
      ])
      .toSorted(([a], [b]) => rank(a) - rank(b));
  } catch {
    return undefined;
  }
}

/** Patterns of whole sentences. In a translation, `$1` is a group and `%1` is a translated group. */
const CHINESE: [RegExp, string][] = [
  [/^column `([^`]+)`: `(.*)` is (.+)$/s, "字段“$1”的值“$2”%3"],
  [/^not a 64-bit integer$/, "不是整数"],
  [/^not a (decimal )?number/, "不是数字"],
  [/^not a date/, "不是日期"],
  [/^not a timestamp/, "不是日期时间"],
  [/^not finite$/, "不是有限的数字"],
  [/^not written like the other numbers/, "与该列其他数字的写法不一致"],
  [/^too precise or too large/, "位数过多或数值过大"],
  [/^a number that has lost digits/, "已丢失位数，请在表格中将该列设为文本后重新保存"],
  [/^no identifier: /, "客户标识列均为空"],
  [/^no usable identifier: (.+?)(?:; (.+))?$/s, "客户标识无效：%1 %2"],
  [/^`([^`]+)` is (?:not|no) .*phone/, "“$1”不是有效的电话号码"],
  [/^`([^`]+)` is (?:not|no) .*mail/, "“$1”不是有效的邮箱"],
  [/^`([^`]+)` is a masked value/, "“$1”是脱敏后的值"],
  [/^`([^`]+)` is (?:all zeros|.*blocked|.*placeholder)/, "“$1”是占位值或已被屏蔽"],
  [/^a masked value$/, "是脱敏后的值"],
  [/^(?:not|no) .*phone/, "不是有效的电话号码"],
  [/^(?:not|no) .*mail/, "不是有效的邮箱"],
  [/^key column `([^`]+)` is empty$/, "主键“$1”为空"],
  [/^the row has (\d+) fields, expected (\d+)$/, "该行有 $1 个字段，应为 $2 个"],
  [/^the row has an unclosed quote$/, "引号未闭合"],
  [/^the row is not valid (\S+):/, "该行不是有效的 $1 编码"],
  [/^the row is (\d+) bytes long/, "该行过长（$1 字节）"],
  [/^the row is not a JSON object/, "该行不是 JSON 对象"],

  [/^read as (\S+)$/, "按 $1 编码读取"],
  [/^skipped the rows above the header in row (\d+)/, "表头在第 $1 行，已跳过其上的内容"],
  [/^skipped (\d+) rows? above the header/, "已跳过表头前的 $1 行"],
  [/^skipped the last .*a footer that starts `(.*)`/s, "已跳过表尾的“$1”"],
  [/^removed the padding/, "已去除取值两侧的空白和导出标记"],
  [/^joined two header rows/, "已将两行表头合并"],
  [/^joined rows (\d+) and (\d+) into one header/, "已将第 $1、$2 行合并为表头"],
  [/^column `([^`]+)` has dates in the order dmy/, "“$1”的日期按 日/月/年 读取"],
  [/^column `([^`]+)` has dates in the order mdy/, "“$1”的日期按 月/日/年 读取"],
  [/^column `([^`]+)` has formatted numbers/, "“$1”是带格式的数字，已按数值读取"],
  [
    /^column `([^`]+)` is inferred as text: besides .* contains `(.*)` in row ([\d,]+)/s,
    "“$1”被识别为文本，因为第 $3 行的值是“$2”；改选类型后，这类行将记为异常数据",
  ],
  [
    /^column `([^`]+)` is inferred as text: `(.*)` in row ([\d,]+) is ambiguous/s,
    "无法判断“$1”的写法（第 $3 行：“$2”），已识别为文本",
  ],

  [/^`[^`]+`:? (?:is empty|has a header row but no data rows)/, "文件中没有数据"],
  [/^the upload does not exist/, "上传的文件已失效，请更换文件重新上传"],
  [/^`[^`]+`:? is an old Excel workbook/, "不支持旧版 .xls 文件，请另存为 .xlsx 或 CSV"],
  [/^`[^`]+`:? is password-protected/, "文件设有密码，请去掉密码后重新保存"],
  [/^`[^`]+`:? cannot be read as a workbook/, "无法作为 Excel 文件读取，文件可能已损坏"],
  [/^`[^`]+`:? is (?:truncated|corrupt) after row ([\d,]+)/, "文件在第 $1 行之后不完整或已损坏"],
  [/^`[^`]+` has ([\d,]+) bytes, more than the ([\d,]+)/, "文件有 $1 字节，超过 $2 字节的上限"],
  [/^`[^`]+`: row (\d+) cannot be read: (.+); nothing was sent$/s, "第 $1 行无法读取：%2"],
  [
    /because ([\d,]+) of its rows cannot be parsed; row (\d+): (.+)$/s,
    "$1 行无法解析。第 $2 行：%3",
  ],
];

export function toChinese(sentence: string): string | undefined {
  for (const [pattern, template] of CHINESE) {
    const groups = pattern.exec(sentence);
    if (!groups) continue;
    const fill = (_: string, sign: string, number: string) => {
      const group = groups[Number(number)] ?? "";
      return sign === "%" ? (toChinese(group) ?? group) : group;
    };
    return template.replace(/([$%])(\d)/g, fill).trim();
  }
  return undefined;
}

/** A sentence of the loader, without the command-line flag that it ends with. */
export function sentenceIn(language: Language, sentence: string): string {
  const plain = sentence.replace(/ \(--[a-z-]+\)$/, "");
  return (language === "zh" && toChinese(plain)) || plain;
}

export function useSentence(): (sentence: string) => string {
  const language = useLanguage();
  return (sentence) => sentenceIn(language, sentence);
}
