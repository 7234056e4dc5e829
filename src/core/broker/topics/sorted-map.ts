/**
 * A map that can also list its values in the order of their keys, from any key on. Finding that key takes two binary
 * searches. The keys are in short sorted runs, so adding or deleting one moves only a few others.
 */

/** A longer run is split in two. */
const RUN_MAX = 256;

export class SortedMap<V> extends Map<string, V> {
  /** No run is empty. */
  readonly #runs: string[][] = [];

  override set(key: string, value: V): this {
    const { size } = this;
    super.set(key, value);
    if (this.size === size) return this;
    const at = this.#runFor(key);
    const run = this.#runs[at];
    if (run === undefined) this.#runs.push([key]);
    else {
      run.splice(positionIn(run, key), 0, key);
      if (run.length > RUN_MAX) this.#runs.splice(at + 1, 0, run.splice(RUN_MAX / 2));
    }
    return this;
  }

  override delete(key: string): boolean {
    if (!super.delete(key)) return false;
    const at = this.#runFor(key);
    const run = this.#runs[at] ?? [];
    run.splice(positionIn(run, key), 1);
    if (run.length === 0) this.#runs.splice(at, 1);
    return true;
  }

  override clear(): void {
    super.clear();
    this.#runs.length = 0;
  }

  /** Returns the values of `first` and all later keys. The map must not change during the iteration. */
  *valuesFrom(first: string): Generator<V> {
    for (let at = this.#runFor(first); at < this.#runs.length; at += 1) {
      const run = this.#runs[at] ?? [];
      for (const key of run.slice(positionIn(run, first))) yield this.get(key) as V; // Each key of a run is in the map.
    }
  }

  /** Returns the position of the last run that starts at or before the key; 0 if there is none. */
  #runFor(key: string): number {
    let low = 0;
    for (let high = this.#runs.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1;
      if ((this.#runs[middle]?.[0] ?? '') <= key) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

/** Returns the position of the first key that is not before this one. */
function positionIn(run: readonly string[], key: string): number {
  let low = 0;
  for (let high = run.length; low < high;) {
    const middle = (low + high) >> 1;
    if ((run[middle] ?? '') < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
