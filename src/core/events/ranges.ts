/** Calculates with periods of time. */

export type TimeRange = Readonly<{ from: number; to: number }>;

export const totalDuration = (ranges: readonly TimeRange[]): number =>
  ranges.reduce((sum, { from, to }) => sum + to - from, 0);

/** Returns the parts of `ranges` that lie in `bounds`. */
export const rangesWithin = <T extends TimeRange>(ranges: readonly T[], bounds: TimeRange): T[] =>
  ranges.flatMap((one) => {
    const cut = { ...one, from: Math.max(one.from, bounds.from), to: Math.min(one.to, bounds.to) };
    return cut.from < cut.to ? [cut] : [];
  });

/** Returns the same times in order, without overlaps. */
export function joinRanges(ranges: readonly TimeRange[]): TimeRange[] {
  const joined: TimeRange[] = [];
  for (const { from, to } of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = joined.at(-1);
    if (last === undefined || last.to < from) joined.push({ from, to });
    else joined[joined.length - 1] = { from: last.from, to: Math.max(last.to, to) };
  }
  return joined;
}

/** Removes the periods in `others` from these. */
export function subtractRanges<T extends TimeRange>(ranges: readonly T[], others: readonly TimeRange[]): T[] {
  return others.reduce<T[]>(
    (left, { from, to }) =>
      left.flatMap((one) =>
        to <= one.from || from >= one.to
          ? [one]
          : [
              ...(one.from < from ? [{ ...one, to: from }] : []),
              ...(to < one.to ? [{ ...one, from: to }] : []),
            ],
      ),
    [...ranges],
  );
}
