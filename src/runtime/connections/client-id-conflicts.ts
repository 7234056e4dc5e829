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

export class ClientIdConflicts {
  readonly #clock: Clock;
  readonly #takeovers = new Map<string, { times: number; since: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Called when a client uses a name that is already connected. Returns true if this has happened too often.
   */
  record(clientId: string): boolean {
    const now = this.#clock.now();
    const takeovers = this.#takeovers.get(clientId);
    if (takeovers !== undefined && now - takeovers.since < WITHIN_MS) {
      takeovers.times += 1;
      return takeovers.times >= TIMES;
    }
    if (this.#takeovers.size >= NAMES_MAX) this.#takeovers.clear();
    this.#takeovers.set(clientId, { times: 1, since: now });
    return false;
  }

  clear(): void {
    this.#takeovers.clear();
  }
}
