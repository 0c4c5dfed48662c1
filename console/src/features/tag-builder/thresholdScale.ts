// Positions on the histogram of an RFM measure.

export interface HistogramBin {
  low: number;
  high: number;
  people: bigint;
}

export interface Scale {
  min: number;
  max: number;
  step: number;
  /** From 0 at the left edge to 1 at the right edge. */
  positionOf(value: number): number;
  /** The nearest round value, as a decimal number. */
  valueAt(position: number): string;
}

/** Bins are drawn equally wide, although the last one extends to the maximum. */
export function scaleOf(bins: HistogramBin[], wholeNumbers: boolean): Scale {
  const min = bins[0]?.low ?? 0;
  const width = (bins[0]?.high ?? 0) - min || 1;
  const span = width * Math.max(bins.length, 1);
  const exponent = Math.max(Math.floor(Math.log10(span / 40)), wholeNumbers ? 0 : -6);
  const step = 10 ** exponent;
  const clamp = (position: number) => Math.min(1, Math.max(0, position));
  return {
    min,
    max: min + span,
    step,
    positionOf: (value) => clamp((value - min) / span),
    valueAt: (position) =>
      (Math.round((min + clamp(position) * span) / step) * step).toFixed(Math.max(0, -exponent)),
  };
}
