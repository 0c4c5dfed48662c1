// The addresses of a pasted list or a file.

export function addressesOf(text: string): string[] {
  return text.split(/[\r\n]+/).flatMap((line) => line.trim() || []);
}
