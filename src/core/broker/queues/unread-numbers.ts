/** The numbers of a queue that a cursor has yet to read: all from some number on, and ranges before it. */

/** The numbers from `from` to before `to`. */
type Range = { from: number; to: number };

export class UnreadNumbers {
  /** All numbers from this one on are unread. */
  #from = 0;
  /** In ascending order, with gaps between them. */
  #ranges: Range[] = [];

  get first(): number {
    return this.#ranges.length === 0 ? this.#from : (this.#ranges[0]?.from ?? this.#from);
  }

  /** Marks all numbers below `to` as read. */
  advance(to: number): void {
    if (to > this.#from) this.#from = to;
    if (this.#ranges.length === 0) return;
    while ((this.#ranges[0]?.to ?? Infinity) <= to) this.#ranges.shift();
    const [first] = this.#ranges;
    if (first !== undefined) first.from = Math.max(first.from, to);
  }

  /** Marks the numbers from `from` to before `to` as read, if no lower one is unread for the first time. */
  skip(from: number, to: number): void {
    if (this.#from >= from) this.#from = Math.max(this.#from, to);
  }

  /**
   * Marks the numbers from `from` to before `to` as unread. With more than `rangesMax` ranges, everything is read again
   * from the first. That limits the memory of a cursor that is not in use.
   */
  add(from: number, to: number, rangesMax: number): void {
    if (from >= this.#from) return;
    const ranges = this.#ranges;
    const merged = { from, to: Math.min(to, this.#from) };
    let [start, high] = [0, ranges.length];
    while (start < high) {
      const middle = (start + high) >> 1;
      if ((ranges[middle]?.to ?? Infinity) < from) start = middle + 1;
      else high = middle;
    }
    let end = start;
    for (
      let range = ranges[end];
      range !== undefined && range.from <= merged.to;
      range = ranges[(end += 1)]
    ) {
      merged.from = Math.min(merged.from, range.from);
      merged.to = Math.max(merged.to, range.to);
    }
    ranges.splice(start, end - start, merged);
    if (ranges.length <= rangesMax) return;
    this.#from = this.first;
    this.#ranges = [];
  }
}
