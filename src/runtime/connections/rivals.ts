/**
 * Detects client ID conflicts, in which two clients disconnect each other endlessly. Each of them only
 * sees its connection end. A single client whose network fails can also return before its old connection is
 * found dead, but only now and then.
 */
import type { Clock } from '../../base/index.ts';

/** Number of times within this period. */
const [TIMES, WITHIN_MS] = [3, 60_000] as const;
/**
 * Maximum number of names to remember. A client that uses a new name for each connection must not fill the
 * memory.
 */
const NAMES_MAX = 1_000;

export class Rivals {
  readonly #clock: Clock;
  readonly #seen = new Map<string, { times: number; since: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Called when a client uses a name that is already connected. Returns true if this has happened too often.
   */
  met(clientId: string): boolean {
    const now = this.#clock.now();
    const seen = this.#seen.get(clientId);
    if (seen !== undefined && now - seen.since < WITHIN_MS) {
      seen.times += 1;
      return seen.times >= TIMES;
    }
    if (this.#seen.size >= NAMES_MAX) this.#seen.clear();
    this.#seen.set(clientId, { times: 1, since: now });
    return false;
  }

  clear(): void {
    this.#seen.clear();
  }
}
