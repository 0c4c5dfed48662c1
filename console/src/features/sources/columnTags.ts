// The tags that the columns of a customer table are offered as, and their documents.
import { isDate } from "./defaults";

const isBirthday = (column: { name: string; type: string }) =>
  isDate(column) && /生日|出生|birth|^dob$/.test(column.name);

/** `value` is compared and charted. `name` and `code` are unique text, which is only shown. */
export const TEXT_ROLES = ["value", "name", "code"] as const;
export type TextRole = (typeof TEXT_ROLES)[number];

export interface TagChoice {
  on?: boolean;
  role?: TextRole;
}

export interface SourceColumn {
  name: string;
  header: string;
  type: string;
  samples: readonly string[];
  values: number;
  distinct: number;
  sensitive: boolean;
}

export interface OfferedTag {
  /** Identifies the offer among the user's choices. */
  key: string;
  column: SourceColumn;
  /** The header with a capital, which the server drops from a header of one word. */
  title: string;
  /** It is the age that is computed from the column, a birthday. */
  isAge: boolean;
  /** It is the full name that is joined from the column, a first name, and from this one. */
  lastName?: SourceColumn;
  on: boolean;
  role: TextRole;
  /** The roles that the column's type allows. */
  roles: readonly TextRole[];
}

const FIRST_NAME = /^(first|given)_?name$/;
const LAST_NAME = /^((last|family)_?name|surname)$/;
/** Headers of a customer's own name, the best first. */
const NAMES = [
  /^((客户|会员|顾客|用户|真实)?(姓名|名字)|(客户|会员|顾客)名称?|((full|customer|member|client|contact)_?)?name)$/,
  FIRST_NAME,
  /昵称|^nick_?name$/,
];
const CODE =
  /(编号|编码|号码|证号|卡号|工号|单号|邮编)$|(^|_)(id|no|zip|zipcode|postcode|postal_code)$/;
const FREE_TEXT =
  /备注|说明|地址|住址|昵称|(last|family|first|given)_?name|surname|note|remark|comment|address/;
/** What many customers share although it is a number, such as that of a store. */
const SHARED_CODE = /门店|店铺|渠道|等级|顾问|导购|store|shop|branch|channel|tier|level/;
const AGE = /^(年龄|age)$/;
const CATEGORIES_MAX = 5_000;
/** In a short file, any column has mostly different values. */
const CATEGORIES_MIN = 50;

const GENDERS: Record<string, Record<string, string>> = {
  female: { zh: "女", en: "Female" },
  male: { zh: "男", en: "Male" },
};

function guessRole({ name, type, values, distinct, sensitive }: SourceColumn): TextRole {
  const isCode = CODE.test(name) && !SHARED_CODE.test(name);
  if (type !== "text") return type === "int" && isCode ? "code" : "value";
  const isUnique = distinct > Math.min(CATEGORIES_MAX, Math.max(CATEGORIES_MIN, values / 2));
  const isPrivate = sensitive && distinct > values / 2;
  return isCode || isUnique || isPrivate || FREE_TEXT.test(name) ? "code" : "value";
}

function rolesOf({ type }: SourceColumn): readonly TextRole[] {
  if (type === "text") return TEXT_ROLES;
  return type === "int" ? ["value", "code"] : ["value"];
}

export function offeredTags(
  columns: readonly SourceColumn[],
  choices: Record<string, TagChoice> = {},
  onByDefault = true,
): OfferedTag[] {
  const texts = columns.filter(({ type }) => type === "text");
  const named = NAMES.flatMap((header) => texts.filter(({ name }) => header.test(name)))[0];
  const lastName =
    named && FIRST_NAME.test(named.name)
      ? texts.find(({ name }) => LAST_NAME.test(name))
      : undefined;
  const birthday = columns.some(({ name }) => AGE.test(name))
    ? undefined
    : columns.find(isBirthday);
  function offer(column: SourceColumn, isAge: boolean): OfferedTag {
    const key = isAge ? `${column.name}.age` : column.name;
    const chosen = Object.hasOwn(choices, key) ? choices[key] : undefined;
    const roles = rolesOf(column);
    const guessed = column === named && !lastName ? "name" : guessRole(column);
    const role = roles.find((one) => one === chosen?.role) ?? guessed;
    const title = column.header.replace(/^[a-z](?=[a-z]*$)/, (first) => first.toUpperCase());
    return { key, column, title, isAge, on: chosen?.on ?? onByDefault, role, roles };
  }
  function fullName(column: SourceColumn): OfferedTag {
    const key = `${column.name}.full`;
    const on = choices[key]?.on ?? onByDefault;
    return { ...offer(column, false), key, lastName, on, role: "name", roles: ["name"] };
  }
  return columns.flatMap((column) => [
    ...(column === named && lastName ? [fullName(column)] : []),
    offer(column, false),
    ...(column === birthday ? [offer(column, true)] : []),
  ]);
}

export interface TagContext {
  table: string;
  /** The folder of the tags. */
  folder: string;
  language: string;
  /** The names of the existing tags. */
  taken: readonly string[];
}

function genderLabels({ name, samples }: SourceColumn) {
  if (!/性别|gender|^sex$/.test(name)) return undefined;
  const values = [...new Set(samples)].sort().flatMap((value) => {
    const known = Object.keys(GENDERS).find((word) =>
      [word, word[0]].includes(value.toLowerCase()),
    );
    return known ? [{ value, display: GENDERS[known] }] : [];
  });
  return values.length > 0 ? values : undefined;
}

function definition(offered: OfferedTag, { table, language }: TagContext) {
  const { column, title, isAge, lastName, role } = offered;
  if (lastName) {
    const joined = `max(trim(concat_ws(' ', "${column.name}", "${lastName.name}")))`;
    const sql = `SELECT oneid, ${joined} AS value\nFROM "${table}"\nGROUP BY oneid\nHAVING ${joined} <> ''`;
    return { display: { zh: "姓名", en: "Full name" }, kind: "text", text: "name", sql };
  }
  if (isAge) {
    const born = `max("${column.name}")`;
    const sql = `SELECT oneid, timestampdiff(YEAR, ${born}, today()) AS value\nFROM "${table}"\nGROUP BY oneid\nHAVING ${born} <= today()`;
    return { display: { zh: "年龄", en: "Age" }, kind: "int", sql };
  }
  const copied = { display: { [language]: title }, source: `${table}.${column.name}` };
  if (role === "value") return { ...copied, values: genderLabels(column) };
  return { ...copied, kind: column.type === "text" ? "text" : undefined, text: role };
}

/** The documents of the tags that are switched on, as JSON. Each inherits its column's sensitivity. */
export function tagDocuments(offered: readonly OfferedTag[], context: TagContext): string[] {
  const taken = new Set(context.taken);
  return offered
    .filter(({ on }) => on)
    .map((one) => {
      const age = /\p{sc=Han}/u.test(one.column.name) ? "年龄" : "age";
      const wanted = one.isAge ? age : one.lastName ? "full_name" : one.column.name;
      let tag = wanted;
      for (let number = 2; taken.has(tag); number += 1) tag = `${wanted}_${number}`;
      taken.add(tag);
      const common = { level: "base", category: context.folder, refresh: "on_load" };
      return JSON.stringify({ tag, ...definition(one, context), ...common });
    });
}
