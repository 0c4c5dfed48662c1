// Decides from the text before the cursor what can be completed there.
import { type Token, tokenize } from "./tokens";

export type Expected =
  | { kind: "segment" | "list" | "table" }
  /** A tag or function or, inside a subquery of `table`, a column. */
  | { kind: "name"; table?: string }
  /** A string that `field` is compared with. `quoted`: its opening quote is typed. */
  | { kind: "value"; field: string; table?: string; quoted: boolean };

export type CompletionPlace = Expected & { from: number; typed: string };

const word = (token: Token | undefined) => token?.text.toLowerCase().replaceAll('"', "") ?? "";
const isOpenString = ({ kind, text }: Token) =>
  kind === "string" && text.replaceAll(/[^']/g, "").length % 2 === 1;

/** The positions of the parentheses that are still open, innermost first. */
function openParentheses(tokens: Token[]): number[] {
  const open: number[] = [];
  for (const [index, { text }] of tokens.entries()) {
    if (text === "(") open.unshift(index);
    else if (text === ")") open.shift();
  }
  return open;
}

const takesTable = (tokens: Token[], open: number) =>
  ["sequence", "funnel_step", "path_step"].includes(word(tokens[open - 1]));
const firstComma = (tokens: Token[], open: number) =>
  tokens.findIndex((token, index) => index > open && token.text === ",");

/** The table of the subquery, sequence or funnel around the end of `before`. `all` includes later tokens. */
function tableAround(before: Token[], all: Token[]): string | undefined {
  for (const open of openParentheses(before)) {
    if (takesTable(before, open)) return word(before[firstComma(before, open) + 1]);
    if (word(before[open + 1]) === "select") {
      const from = all.findIndex((token, index) => index > open && word(token) === "from");
      return from < 0 ? "" : word(all[from + 1]);
    }
  }
  return undefined;
}

/** The tag or column that a string at the end of `before` would be compared with. */
function comparedField(before: Token[]): string | undefined {
  const last = word(before.at(-1));
  if (["=", "<>", "!="].includes(last)) return word(before.at(-2));
  const [open] = openParentheses(before);
  if (open === undefined || (last !== "(" && last !== ",")) return undefined;
  const callee = word(before[open - 1]);
  if (callee === "in") return word(before[open - (word(before[open - 2]) === "not" ? 3 : 2)]);
  return last === "," && callee.startsWith("has_") ? word(before[open + 1]) : undefined;
}

export function completionPlace(text: string, cursor: number): CompletionPlace | undefined {
  const code = (tokens: Token[]) => tokens.filter(({ kind }) => kind !== "comment");
  const tokens = tokenize(text.slice(0, cursor));
  const last = tokens.at(-1)?.to === cursor ? tokens.at(-1) : undefined;
  const quoted = !!last && isOpenString(last);
  if (last && last.kind !== "word" && last.kind !== "sign" && !quoted) return undefined;
  const partial = last?.kind === "sign" ? undefined : last;
  const before = code(partial ? tokens.slice(0, -1) : tokens);
  const from = (partial?.from ?? cursor) + (quoted ? 1 : 0);
  const place = { from, typed: text.slice(from, cursor).replaceAll("''", "'") };
  const table = tableAround(before, code(tokenize(text)));
  const [open = -1] = openParentheses(before);
  const callee = word(before[open - 1]);
  const field = comparedField(before);

  if (quoted && (callee === "segment" || callee === "list")) return { ...place, kind: callee };
  if (field && (quoted || !partial)) return { ...place, kind: "value", field, table, quoted };
  if (quoted || /^\d/.test(place.typed)) return undefined;
  const afterFrom = word(before.at(-1)) === "from" && callee !== "extract";
  const secondArgument = takesTable(before, open) && firstComma(before, open) === before.length - 1;
  return afterFrom || secondArgument
    ? { ...place, kind: "table" }
    : { ...place, kind: "name", table };
}
