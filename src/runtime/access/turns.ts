/**
 * A fair queue of logins: decides whose password is checked next if many are waiting. Guesses must not delay real
 * users. So users come before unknown names, each user comes once before anyone comes twice, and addresses that have
 * sent a correct password come first. Every fourth turn, and each turn that is left over, goes to the client that has
 * waited longest.
 */

const OLDEST_EVERY = 4;

export type Waiting = Readonly<{
  /** The user's name; null if no user has the given name. */
  user: string | null;
  /** True if this address has sent a correct password before. */
  isTrusted: boolean;
}>;

type Place<T> = { readonly number: number; readonly what: T; isTaken: boolean };

type Lane<T> = {
  readonly isTrusted: boolean;
  readonly queue: Place<T>[];
  /** Number of checks taken since the lane was last empty. */
  taken: number;
};

export class Turns<T> {
  /** Everything in order of arrival, including entries that were already taken early. */
  readonly #all: Place<T>[] = [];
  /** Known users only. */
  readonly #lanes = new Map<string, Lane<T>>();
  #arrivals = 0;
  #picks = 0;

  get length(): number {
    return this.#all.length;
  }

  add(what: T, { user, isTrusted }: Waiting): void {
    const place = { number: (this.#arrivals += 1), what, isTaken: false };
    this.#all.push(place);
    if (user === null) return;
    const key = JSON.stringify([user, isTrusted]);
    const lane = this.#lanes.get(key) ?? { isTrusted, queue: [], taken: 0 };
    this.#lanes.set(key, lane);
    lane.queue.push(place);
  }

  /**
   * Returns the next entry; null if nothing is waiting. `isDue` is true if all earlier entries have had their
   * turns. An entry that was taken early is returned again when it is due.
   */
  next(): Readonly<{ what: T; isDue: boolean }> | null {
    this.#picks += 1;
    const place = this.#picks % OLDEST_EVERY === 0 ? null : this.#early();
    if (place !== null) return { what: place.what, isDue: false };
    const first = this.#all.shift();
    if (first === undefined) return null;
    first.isTaken = true;
    return { what: first.what, isDue: true };
  }

  #early(): Place<T> | null {
    for (;;) {
      let best: [string, Lane<T>] | null = null;
      for (const entry of this.#lanes) if (best === null || isNearer(entry[1], best[1])) best = entry;
      if (best === null) return null;
      const [key, lane] = best;
      const place = lane.queue.shift();
      if (lane.queue.length === 0) this.#lanes.delete(key);
      if (place === undefined || place.isTaken) continue;
      lane.taken += 1;
      place.isTaken = true;
      return place;
    }
  }
}

function isNearer(one: Lane<unknown>, other: Lane<unknown>): boolean {
  if (one.taken !== other.taken) return one.taken < other.taken;
  if (one.isTrusted !== other.isTrusted) return one.isTrusted;
  return (one.queue[0]?.number ?? 0) < (other.queue[0]?.number ?? 0);
}
