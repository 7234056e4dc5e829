/**
 * The last owners of message groups: which consumer got each group's latest message. It keeps only a hash of each ID,
 * so its memory does not depend on their length. Groups with the same hash may get the same consumer.
 */
import { textHash } from '../../../base/index.ts';

/** At least this many of the groups that were used last are remembered, and at most twice as many. */
const REMEMBERED = 10_000;

export class LastOwners<Owner> {
  #recent = new Map<number, Owner>();
  #earlier = new Map<number, Owner>();

  get(id: string): Owner | null {
    const key = textHash(id);
    return this.#recent.get(key) ?? this.#earlier.get(key) ?? null;
  }

  set(id: string, owner: Owner): void {
    if (this.#recent.set(textHash(id), owner).size < REMEMBERED) return;
    this.#earlier = this.#recent;
    this.#recent = new Map();
  }

  delete(id: string): void {
    for (const owners of [this.#recent, this.#earlier]) owners.delete(textHash(id));
  }

  /** Gives a newcomer an equal share of the groups, from the owners that have more than that. */
  shareWith(newcomer: Owner): void {
    for (const key of this.#recent.keys()) this.#earlier.delete(key);
    const both = [this.#recent, this.#earlier];
    const counts = new Map([[newcomer, 0]]);
    const countOf = (owner: Owner): number => counts.get(owner) ?? 0;
    for (const owners of both) for (const owner of owners.values()) counts.set(owner, countOf(owner) + 1);
    const share = Math.floor((this.#recent.size + this.#earlier.size) / counts.size);
    for (const owners of both)
      for (const [key, owner] of owners) {
        if (countOf(newcomer) >= share) return;
        if (countOf(owner) <= share) continue;
        owners.set(key, newcomer);
        counts.set(owner, countOf(owner) - 1).set(newcomer, countOf(newcomer) + 1);
      }
  }

  /** Forgets all groups of this owner. */
  forget(owner: Owner): void {
    for (const [key, other] of this.#earlier)
      if (other === owner || this.#recent.has(key)) this.#earlier.delete(key);
    for (const [key, other] of this.#recent) if (other === owner) this.#recent.delete(key);
  }
}
