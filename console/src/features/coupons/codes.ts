// Reads coupon codes from pasted text or a CSV file, and writes the list of issued ones.

const CELL = /(?:"((?:[^"]|"")*)"|([^,\t\r\n]*))(,|\t|\r\n?|\n|$)/g;
const HEADING = /^((coupon|voucher|promo)[ _]?)?codes?$|^(coupon|voucher)s?$|[券码]/i;

/** The rows that are not blank. Commas and tabs separate cells. */
export function readRows(text: string): string[][] {
  const rows: string[][] = [];
  let row: string[] = [];
  for (const [, quoted, plain = "", end] of text.matchAll(CELL)) {
    row.push((quoted?.replaceAll('""', '"') ?? plain).trim());
    if (end === "," || end === "\t") continue;
    if (row.some(Boolean)) rows.push(row);
    row = [];
  }
  return rows;
}

/** Which column probably has the codes, and whether the first row names the columns. */
export function guessLayout([first = []]: string[][]): { column: number; hasHeading: boolean } {
  const column = first.findIndex((cell) => HEADING.test(cell));
  const hasNames = first.length > 1 && !/\d/.test(first.join());
  return { column: Math.max(0, column), hasHeading: column >= 0 || hasNames };
}

/** `undefined` for a binary file, such as a workbook. Excel writes Chinese CSV files in GBK. */
export function decode(bytes: ArrayBuffer): string | undefined {
  if (new Uint8Array(bytes).includes(0)) return undefined;
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return new TextDecoder("gb18030").decode(bytes);
  }
}

/** A code has no comma or quote, but a spreadsheet would run one that starts like a formula. */
export function toCsv(rows: string[][]): string {
  const cell = (text: string) => (/^[=+@-]/.test(text) ? `'${text}` : text);
  return `\ufeff${rows.map((row) => `${row.map(cell).join(",")}\n`).join("")}`;
}
