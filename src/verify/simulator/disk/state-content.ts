/** The contents of a state store on a simulated disk: keys and values. */
import { type Seq, seq } from '../../../core/pair/index.ts';
import type { StateChange } from '../../../ports/index.ts';

export type SimKeyValue = Readonly<{ key: Buffer; value: Buffer }>;

/** The contents of a state store. */
export class StateContent {
  appliedSeq: Seq = seq(0);
  /** The keys whose values have changed on the disk, in hexadecimal. */
  readonly rotten = new Set<string>();
  /** The first byte of the keys whose part of the structure is damaged; null if there is none. */
  brokenRange: number | null = null;
  /** By the key in hexadecimal, which sorts like the bytes. */
  readonly #pairs = new Map<string, SimKeyValue>();
  /** Null if it was not needed since the last change. */
  #sorted: SimKeyValue[] | null = null;

  image(): StateContent {
    const copy = new StateContent();
    copy.appliedSeq = this.appliedSeq;
    copy.change(this.pairs());
    for (const name of this.rotten) copy.rotten.add(name);
    copy.brokenRange = this.brokenRange;
    return copy;
  }

  /** Size of the stored data. */
  get bytes(): number {
    return [...this.#pairs.values()].reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  }

  change(changes: Iterable<StateChange>): void {
    const worked = Array.from(changes, ({ key, value }) => ({ key, value }));
    for (const { key, value } of worked) {
      const name = Buffer.from(key).toString('hex');
      this.rotten.delete(name);
      if (value === null) this.#pairs.delete(name);
      else this.#pairs.set(name, { key: Buffer.from(key), value: Buffer.from(value) });
    }
    this.#sorted = null;
  }

  get(key: Uint8Array): SimKeyValue | null {
    return this.#pairs.get(Buffer.from(key).toString('hex')) ?? null;
  }

  /** Returns a new list, sorted by key, from `from` up to but not including `to`. Null: no limit. */
  pairs(from: Uint8Array | null = null, to: Uint8Array | null = null): SimKeyValue[] {
    const sorted = (this.#sorted ??= [...this.#pairs.entries()]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([, pair]) => pair));
    return sorted.slice(
      from === null ? 0 : positionIn(sorted, from),
      to === null ? sorted.length : positionIn(sorted, to),
    );
  }
}

/** Returns the position of the first key that is not before this one. */
function positionIn(sorted: readonly SimKeyValue[], key: Uint8Array): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((sorted[middle]?.key.compare(key) ?? 0) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
