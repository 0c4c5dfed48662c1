// The tags that the columns of a customer table are offered as, and their documents.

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
  /** As `ProposedColumn.meaning`. */
  meaning?: string;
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

/** The meanings of columns whose values are only shown, unless they are the customer's name. */
const UNCHARTED = ["code", "first_name", "last_name"];

const GENDERS: Record<string, Record<string, string>> = {
  female: { zh: "女", en: "Female" },
  male: { zh: "男", en: "Male" },
};

function rolesOf({ type }: SourceColumn): readonly TextRole[] {
  if (type === "text") return TEXT_ROLES;
  return type === "int" ? ["value", "code"] : ["value"];
}

export function offeredTags(
  columns: readonly SourceColumn[],
  choices: Record<string, TagChoice> = {},
  onByDefault = true,
): OfferedTag[] {
  const meant = (wanted: string) => columns.find(({ meaning }) => meaning === wanted);
  const named = meant("name") ?? meant("first_name");
  const lastName = meant("last_name");
  const birthday = meant("birthday");
  function offer(column: SourceColumn, isAge: boolean): OfferedTag {
    const key = isAge ? `${column.name}.age` : column.name;
    const chosen = Object.hasOwn(choices, key) ? choices[key] : undefined;
    const roles = rolesOf(column);
    const usual = UNCHARTED.includes(column.meaning ?? "") ? "code" : "value";
    const wanted = [chosen?.role, column === named && !lastName ? "name" : usual] as const;
    const role = wanted.find((one) => one && roles.includes(one)) ?? "value";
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

function genderLabels({ meaning, samples }: SourceColumn) {
  if (meaning !== "gender") return undefined;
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
