/**
 * Sessions in the order in which they began. A listing can continue after any op ID without going through all sessions
 * before it.
 */
import type { Place } from '../operations/message.ts';
import type { Session } from './session.ts';

/** Minimum number of gaps before the array is compacted. */
const GAPS_MIN = 1_000;

export class SessionOrder {
  /** Has gaps where sessions have ended. */
  #slots: { readonly place: Place; session: Session | null }[] = [];
  #gaps = 0;

  /** Adds a session, which must have begun after all others. */
  add(session: Session, place: Place): void {
    this.#slots.push({ place, session });
  }

  delete(place: Place): void {
    const slot = this.#slots[this.#indexBehind(place) - 1];
    if (slot === undefined || slot.session === null || isBehind(place, slot.place)) return;
    slot.session = null;
    this.#gaps += 1;
    if (this.#gaps < GAPS_MIN || this.#gaps * 2 < this.#slots.length) return;
    this.#slots = this.#slots.filter((each) => each.session !== null);
    this.#gaps = 0;
  }

  /**
   * Returns the sessions that began after `place`; null: all. Sessions may start and end during the
   * iteration.
   */
  *behind(place: Place | null): Generator<Session> {
    let slots = this.#slots;
    let at = place === null ? 0 : this.#indexBehind(place);
    for (let last = place; ;) {
      if (slots !== this.#slots) {
        slots = this.#slots;
        at = last === null ? 0 : this.#indexBehind(last);
      }
      const slot = slots[at];
      if (slot === undefined) return;
      at += 1;
      last = slot.place;
      if (slot.session !== null) yield slot.session;
    }
  }

  /** The index of the first session that began after `place`. */
  #indexBehind(place: Place): number {
    let [low, high] = [0, this.#slots.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const slot = this.#slots[middle];
      if (slot !== undefined && !isBehind(slot.place, place)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

const isBehind = (a: Place, b: Place): boolean => a.seq > b.seq || (a.seq === b.seq && a.index > b.index);
