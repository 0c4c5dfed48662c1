// The addresses of a pasted list or a file.

export function addressesOf(text: string): string[] {
  return text.split(/[\r\n]+/).flatMap((line) => line.trim() || []);
}

/** The first line that is a row of a table, which a channel with free-form addresses accepts. */
export function firstTableRow(addresses: string[]): string | undefined {
  return addresses.find((line) => /[,，;\t"]/.test(line));
}
