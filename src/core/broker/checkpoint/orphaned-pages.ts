/**
 * Deletes orphaned pages: those of queues that have ended. Each checkpoint deletes a limited number, because a queue
 * may have been long. Until then the stored state has more than the state in memory. This does no harm, because no
 * other queue ever has the same op ID. Source: PROTOCOL.md §1 (state).
 */
import type { OpId } from '../operations/message.ts';
import type { SharedBodies } from './shared-bodies.ts';
import { endedValue, stateKey, numberInKey, pageKey, type KeyChange } from './keys.ts';
import type { StateReader } from './state-reader.ts';
import { unpackPage } from './stored-page.ts';

const PAGE_COST = 8;
const BODY_COST = 1;

type EndedQueue = {
  readonly opId: OpId;
  /** All lower numbers were already settled when the queue ended. */
  readonly first: number;
  /** True if the stored state records that the queue has ended. */
  isStored: boolean;
  /** Deletion continues once this checkpoint is durable. */
  after: number;
};

export class OrphanedPages {
  readonly #reader: StateReader;
  readonly #bodies: SharedBodies;
  readonly #costMax: number;
  readonly #queues = new Set<EndedQueue>();

  constructor(reader: StateReader, bodies: SharedBodies, costMax: number) {
    this.#reader = reader;
    this.#bodies = bodies;
    this.#costMax = costMax;
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  add(opId: OpId, first: number): void {
    this.#queues.add({ opId, first, isStored: false, after: 0 });
  }

  restore(opId: OpId, first: number): void {
    this.#queues.add({ opId, first, isStored: true, after: 0 });
  }

  /** Returns the changes for checkpoint `next`. `durable`: the last checkpoint that the reader returns. */
  *collect(next: number, durable: number): Iterable<KeyChange> {
    let cost = 0;
    for (const ended of this.#queues) {
      const { opId, first, isStored, after } = ended;
      // Whatever the cost: this checkpoint deletes the queue's counter, and nothing else would name its pages.
      if (!isStored) {
        ended.isStored = true;
        ended.after = next;
        yield { key: stateKey('ended', opId), value: endedValue(first) };
        continue;
      }
      if (after > durable || cost >= this.#costMax) continue;
      try {
        for (const { key, value } of this.#reader.range(
          pageKey(opId, 0),
          pageKey(opId, Number.MAX_SAFE_INTEGER),
        )) {
          if (cost >= this.#costMax) break;
          cost += PAGE_COST + this.#release(numberInKey(key), value, first) * BODY_COST;
          yield { key, value: null };
        }
      } catch (error) {
        // Its shared bodies stay in the store. The next checkpoint continues behind it.
        yield { key: this.#bodies.damage.keyIn(error, pageKey(opId, 0)), value: null };
        cost = this.#costMax;
      }
      ended.after = next;
      if (cost >= this.#costMax) continue;
      yield { key: stateKey('ended', opId), value: null };
      this.#queues.delete(ended);
    }
  }

  /** Releases the page's messages that have keys of their own, and returns how many there are. */
  #release(from: number, packed: Buffer, first: number): number {
    let count = 0;
    for (const { number, isShared, opId } of unpackPage(from, packed, this.#bodies)) {
      if (!isShared) continue;
      count += 1;
      if (number >= first) this.#bodies.release(opId);
    }
    return count;
  }
}
