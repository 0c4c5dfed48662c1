// Bin boundaries for the histogram of a number tag, and which bins a test selects.
import type { Test } from "./types";
import { readNumber } from "./values";

const BINS = 20;

/** Round, equally spaced boundaries from `min` to `bulk`, and a last bin that reaches `max`. */
export function histogramEdges(
  min: string,
  bulk: string,
  max: string,
  whole: boolean,
): string[] | undefined {
  const rough = (Number(bulk) - Number(min)) / BINS;
  // Beyond these sizes, floats print with exponents or lose digits.
  if (!(rough > 1e-6 && rough < 1e12 && Math.abs(Number(min)) < 1e14)) return undefined;
  const power = Math.floor(Math.log10(rough));
  const round =
    [1, 2, 5, 10].map((factor) => factor * 10 ** power).find((size) => size >= rough) ?? rough;
  const step = whole ? Math.max(1, round) : round;
  const edges: string[] = [];
  for (
    let index = Math.floor(Number(min) / step);
    index * step <= Number(bulk) + step;
    index += 1
  ) {
    if (index * step < Number(max))
      edges.push(String(Number((index * step).toFixed(Math.max(0, -power)))));
  }
  return [...edges, max];
}

/** Whether a number passes a test. It uses floats, so it is only for hints. */
export function passes({ op, values }: Test, value: number): boolean {
  const [low = Number.NaN, high = Number.NaN] = values.map((typed) => Number(readNumber(typed)));
  const results: Partial<Record<Test["op"], boolean>> = {
    eq: value === low,
    ne: value < low || value > low,
    lt: value < low,
    le: value <= low,
    gt: value > low,
    ge: value >= low,
    between: value >= low && value <= high,
    notBetween: value < low || value > high,
  };
  return results[op] ?? false;
}
