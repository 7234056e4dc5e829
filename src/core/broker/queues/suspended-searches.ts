/**
 * The selections of all queues whose last consumer has left. Each keeps its cursor, so that the next consumer with that
 * selector continues the search. Many programs open a consumer for each message.
 */
import type { Selection } from './selection.ts';

/** Beyond these, the oldest end. `size`: see `Selector.size`. */
const LIMITS = { count: 256, size: 256 * 1024 } as const;

type Suspended = Readonly<{ owner: object; selection: Selection; end: () => void }>;

export class SuspendedSearches {
  /** The oldest comes first. */
  #all: Suspended[] = [];

  /** `owner`: stands for the queue. `end`: frees the cursor. */
  add(owner: object, selection: Selection, end: () => void): void {
    this.#all.push({ owner, selection, end });
    const size = (): number => this.#all.reduce((sum, one) => sum + (one.selection.selector?.size ?? 0), 0);
    while (this.#all.length > LIMITS.count || size() > LIMITS.size) this.#all.shift()?.end();
  }

  /** Removes and returns the selection with this selector; null if there is none. */
  take(owner: object, selector: string): Selection | null {
    const index = this.#all.findIndex(
      (one) => one.owner === owner && one.selection.selector?.text === selector,
    );
    return index < 0 ? null : (this.#all.splice(index, 1)[0]?.selection ?? null);
  }

  endAll(owner: object): void {
    if (!this.#all.some((one) => one.owner === owner)) return;
    for (const one of this.#all) if (one.owner === owner) one.end();
    this.#all = this.#all.filter((one) => one.owner !== owner);
  }
}
