// The copying methods of arrays. WeCom for Windows has Chromium 107, which lacks them.

function toSorted<T>(this: T[], compare?: (a: T, b: T) => number) {
  return [...this].sort(compare);
}

function toReversed<T>(this: T[]) {
  return [...this].reverse();
}

function toSpliced<T>(this: T[], ...change: [start: number, count: number, ...items: T[]]) {
  const copy = [...this];
  copy.splice(...change);
  return copy;
}

function withElement<T>(this: T[], index: number, element: T) {
  if (index >= this.length || index < -this.length) throw new RangeError(`Invalid index: ${index}`);
  const copy = [...this];
  copy.splice(index, 1, element);
  return copy;
}

const methods = { toSorted, toReversed, toSpliced, with: withElement };
for (const [name, value] of Object.entries(methods)) {
  if (!(name in Array.prototype))
    Object.defineProperty(Array.prototype, name, { value, writable: true, configurable: true });
}
