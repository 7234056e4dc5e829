/**
 * Sessions in the order in which they began. A listing can continue after any op ID without going through all sessions
 * before it.
 */
import type { OpId } from '../operations/message.ts';
import type { Session } from './session.ts';

/** Minimum number of gaps before the array is compacted. */
const GAPS_MIN = 1_000;

export class SessionOrder {
  /** Has gaps where sessions have ended. */
  #slots: { readonly opId: OpId; session: Session | null }[] = [];
  #gaps = 0;

  /** Adds a session, which must have begun after all others. */
  add(session: Session, opId: OpId): void {
    this.#slots.push({ opId, session });
  }

  delete(opId: OpId): void {
    const slot = this.#slots[this.#indexAfter(opId) - 1];
    if (slot === undefined || slot.session === null || isAfter(opId, slot.opId)) return;
    slot.session = null;
    this.#gaps += 1;
    if (this.#gaps < GAPS_MIN || this.#gaps * 2 < this.#slots.length) return;
    this.#slots = this.#slots.filter((each) => each.session !== null);
    this.#gaps = 0;
  }

  /**
   * Returns the sessions that began after `opId`; null: all. Sessions may start and end during the
   * iteration.
   */
  *after(opId: OpId | null): Generator<Session> {
    let slots = this.#slots;
    let at = opId === null ? 0 : this.#indexAfter(opId);
    for (let last = opId; ;) {
      if (slots !== this.#slots) {
        slots = this.#slots;
        at = last === null ? 0 : this.#indexAfter(last);
      }
      const slot = slots[at];
      if (slot === undefined) return;
      at += 1;
      last = slot.opId;
      if (slot.session !== null) yield slot.session;
    }
  }

  /** The index of the first session that began after `opId`. */
  #indexAfter(opId: OpId): number {
    let [low, high] = [0, this.#slots.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const slot = this.#slots[middle];
      if (slot !== undefined && !isAfter(slot.opId, opId)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

const isAfter = (a: OpId, b: OpId): boolean => a.seq > b.seq || (a.seq === b.seq && a.index > b.index);
