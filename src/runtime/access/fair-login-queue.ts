/**
 * A fair queue of logins: decides whose password is checked next if many are waiting. Guesses must not delay real
 * users. So users come before unknown names, each user comes once before anyone comes twice, and addresses that have
 * sent a correct password come first. Every fourth turn, and each turn that is left over, goes to the client that has
 * waited longest.
 */

const OLDEST_EVERY = 4;

export type QueuedLogin = Readonly<{
  /** The user's name; null if no user has the given name. */
  user: string | null;
  /** True if this address has sent a correct password before. */
  isTrusted: boolean;
}>;

type Entry<T> = { readonly number: number; readonly item: T; isTaken: boolean };

type Lane<T> = {
  readonly isTrusted: boolean;
  readonly queue: Entry<T>[];
  /** Number of checks taken since the lane was last empty. */
  taken: number;
};

export class FairLoginQueue<T> {
  /** Everything in order of arrival, including entries that were already taken early. */
  readonly #all: Entry<T>[] = [];
  /** Known users only. */
  readonly #lanes = new Map<string, Lane<T>>();
  #arrivals = 0;
  #picks = 0;

  get length(): number {
    return this.#all.length;
  }

  add(item: T, { user, isTrusted }: QueuedLogin): void {
    const queued = { number: (this.#arrivals += 1), item, isTaken: false };
    this.#all.push(queued);
    if (user === null) return;
    const key = JSON.stringify([user, isTrusted]);
    const lane = this.#lanes.get(key) ?? { isTrusted, queue: [], taken: 0 };
    this.#lanes.set(key, lane);
    lane.queue.push(queued);
  }

  /**
   * Returns the next entry; null if nothing is waiting. `isDue` is true if all earlier entries have had their
   * turns. An entry that was taken early is returned again when it is due.
   */
  next(): Readonly<{ item: T; isDue: boolean }> | null {
    this.#picks += 1;
    const queued = this.#picks % OLDEST_EVERY === 0 ? null : this.#takeEarly();
    if (queued !== null) return { item: queued.item, isDue: false };
    const first = this.#all.shift();
    if (first === undefined) return null;
    first.isTaken = true;
    return { item: first.item, isDue: true };
  }

  #takeEarly(): Entry<T> | null {
    for (;;) {
      let best: [string, Lane<T>] | null = null;
      for (const entry of this.#lanes) if (best === null || hasPriority(entry[1], best[1])) best = entry;
      if (best === null) return null;
      const [key, lane] = best;
      const queued = lane.queue.shift();
      if (lane.queue.length === 0) this.#lanes.delete(key);
      if (queued === undefined || queued.isTaken) continue;
      lane.taken += 1;
      queued.isTaken = true;
      return queued;
    }
  }
}

function hasPriority(one: Lane<unknown>, other: Lane<unknown>): boolean {
  if (one.taken !== other.taken) return one.taken < other.taken;
  if (one.isTrusted !== other.isTrusted) return one.isTrusted;
  return (one.queue[0]?.number ?? 0) < (other.queue[0]?.number ?? 0);
}
