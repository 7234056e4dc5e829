/**
 * Deletes orphaned pages: those of queues that have ended. Each checkpoint deletes a limited number, because a queue
 * may have been long. Until then the stored state has more than the state in memory. This does no harm, because no
 * other queue ever has the same op ID. Source: PROTOCOL.md §1 (state).
 */
import type { Place } from '../operations/message.ts';
import type { Bodies } from './bodies.ts';
import { endedValue, keyOf, numberIn, pageKey, type Change } from './keys.ts';
import type { StateReader } from './state-reader.ts';
import { unpackPage } from './stored-page.ts';

const PAGE_COST = 8;
const BODY_COST = 1;

type Leftover = {
  readonly place: Place;
  /** All lower numbers were already settled when the queue ended. */
  readonly first: number;
  /** True if the stored state records that the queue has ended. */
  isStored: boolean;
  /** Deletion continues once this checkpoint is durable. */
  after: number;
};

export class Leftovers {
  readonly #reader: StateReader;
  readonly #bodies: Bodies;
  readonly #costMax: number;
  readonly #queues = new Set<Leftover>();

  constructor(reader: StateReader, bodies: Bodies, costMax: number) {
    this.#reader = reader;
    this.#bodies = bodies;
    this.#costMax = costMax;
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  add(place: Place, first: number): void {
    this.#queues.add({ place, first, isStored: false, after: 0 });
  }

  restore(place: Place, first: number): void {
    this.#queues.add({ place, first, isStored: true, after: 0 });
  }

  /** Returns the changes for checkpoint `next`. `durable`: the last checkpoint that the reader returns. */
  *collect(next: number, durable: number): Iterable<Change> {
    let cost = 0;
    for (const leftover of this.#queues) {
      const { place, first, isStored, after } = leftover;
      // Whatever the cost: this checkpoint deletes the queue's counter, and nothing else would name its pages.
      if (!isStored) {
        leftover.isStored = true;
        leftover.after = next;
        yield { key: keyOf('ended', place), value: endedValue(first) };
        continue;
      }
      if (after > durable || cost >= this.#costMax) continue;
      for (const { key, value } of this.#reader.range(
        pageKey(place, 0),
        pageKey(place, Number.MAX_SAFE_INTEGER),
      )) {
        if (cost >= this.#costMax) break;
        cost += PAGE_COST + this.#release(numberIn(key), value, first) * BODY_COST;
        yield { key, value: null };
      }
      leftover.after = next;
      if (cost >= this.#costMax) continue;
      yield { key: keyOf('ended', place), value: null };
      this.#queues.delete(leftover);
    }
  }

  /** Releases the page's messages that have keys of their own, and returns how many there are. */
  #release(from: number, packed: Buffer, first: number): number {
    let count = 0;
    for (const { number, isShared, place } of unpackPage(from, packed, this.#bodies)) {
      if (!isShared) continue;
      count += 1;
      if (number >= first) this.#bodies.release(place);
    }
    return count;
  }
}
