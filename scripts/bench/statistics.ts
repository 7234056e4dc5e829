/** Combines the results of several runs. Pure functions. */

export type Spread = Readonly<{ median: number; min: number; max: number; runs: number }>;

/**
 * Returns the median of sorted values. With an even number, this is the mean of the two in the middle. NaN if
 * there are none.
 */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  const upper = sorted[middle] ?? NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? NaN) + upper) / 2;
}

export const spreadOf = (values: readonly number[]): Spread => ({
  median: median(values),
  min: values.length === 0 ? NaN : values.reduce((a, b) => Math.min(a, b)),
  max: values.length === 0 ? NaN : values.reduce((a, b) => Math.max(a, b)),
  runs: values.length,
});

/**
 * Returns a percentile (nearest rank): the smallest value that is not exceeded by at least this share of all.
 * NaN if there are none.
 */
export function quantile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  const rank = Math.ceil(share * sorted.length);
  return sorted[Math.min(sorted.length, Math.max(1, rank)) - 1] ?? NaN;
}

/** Formats a number with three significant digits and commas for thousands; `–` for NaN. */
export function digits(value: number): string {
  if (!Number.isFinite(value)) return '–';
  return Math.abs(value) >= 1000
    ? Math.round(value).toLocaleString('en-GB')
    : String(Number(value.toPrecision(3)));
}

/** Formats as `median (min–max)`, or only the median if all values are equal. */
export function formatSpread({ median: middle, min, max }: Spread): string {
  return digits(min) === digits(max) ? digits(middle) : `${digits(middle)} (${digits(min)}–${digits(max)})`;
}
