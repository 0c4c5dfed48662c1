// Splits expression text into tokens, for layout, completion and underlining. Only the server parses it.

export interface Token {
  kind: "comment" | "string" | "word" | "sign";
  text: string;
  from: number;
  to: number;
}

const TOKEN =
  /(--.*|\/\*[\s\S]*?(?:\*\/|$))|('(?:[^']|'')*'?)|("[^"]*"?|[\p{L}\p{N}_]+)|[<>!=]+|\S/gu;

export function tokenize(text: string): Token[] {
  return [...text.matchAll(TOKEN)].map((match) => ({
    kind: match[1] ? "comment" : match[2] ? "string" : match[3] ? "word" : "sign",
    text: match[0],
    from: match.index,
    to: match.index + match[0].length,
  }));
}

export const hasComments = (text: string): boolean =>
  tokenize(text).some(({ kind }) => kind === "comment");

/** Printed text with each top-level operand on a line of its own. */
export function breakLines(printed: string): string {
  const letters = printed.split("");
  let depth = 0;
  let inBetween = false;
  for (const { text, from } of tokenize(printed)) {
    if (text === "(" || text === "CASE") depth += 1;
    else if (text === ")" || text === "END") depth -= 1;
    else if (depth > 0) continue;
    else if (text === "BETWEEN") inBetween = true;
    else if (text === "AND" && inBetween) inBetween = false;
    else if (text === "AND" || text === "OR") letters[from - 1] = "\n";
  }
  return letters.join("");
}

/** The range to underline for a problem at `offset`: its token, or the last token at the end of the text. */
export function rangeAt(text: string, offset: number): { from: number; to: number } {
  const tokens = tokenize(text).filter(({ kind }) => kind !== "comment");
  const { from = 0, to = text.length } =
    tokens.find((token) => token.to > offset) ?? tokens.at(-1) ?? {};
  return { from, to };
}

/** The first token that spells what an error is about, or else the whole text. */
export function rangeOfName(
  text: string,
  about: Record<string, string> = {},
): { from: number; to: number } {
  const name = about.name ?? about.tag ?? about.fragment;
  const found = tokenize(text).find(
    (token) => token.text.replace(/^['"]|['"]$/g, "").toLowerCase() === name,
  );
  return { from: found?.from ?? 0, to: found?.to ?? text.length };
}
