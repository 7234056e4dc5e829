/**
 * Knows which queues have dead letters. Those of a queue go to `DLQ.<queue>`, or to the *named* dead-letter queue of its setting
 * `deadLetterQueue`. A queue is such a one as long as the setting of any queue matches its name.
 */
import { matchesPattern } from '../../base/index.ts';
import { deadLetterQueueOf, isDeadLetterQueue, sourceQueueOf } from './operations/dead-letters.ts';
import type { QueueOrigin, QueueTerms } from './operations/queue-terms.ts';

type Queue = Readonly<{
  terms?: QueueTerms | undefined;
  origin: QueueOrigin;
  queue: Readonly<{ length: number }>;
}>;

/** `origin`: only the dead letters of this queue are meant. */
type MessagePlace = Readonly<{ name: string; origin?: string }>;

export class DeadLetterQueues {
  /** Changes whenever the result of `isNamed` may change. */
  version = 0;
  /** The values of the setting without and with a `*`, each with the number of queues that have it. */
  readonly #names = new Map<string, number>();
  readonly #patterns = new Map<string, number>();
  readonly #queueOf: (name: string) => Queue | null;

  constructor(queueOf: (name: string) => Queue | null) {
    this.#queueOf = queueOf;
  }

  /** Call this when a queue comes, changes or goes. Returns the values of the setting that are new, or no longer in use. */
  replace(previous: Queue | null, next: Queue | null): readonly string[] {
    const [before, after] = [previous?.terms?.deadLetterQueue, next?.terms?.deadLetterQueue];
    if (before === after) return [];
    const changed = [...this.#count(before, -1), ...this.#count(after, 1)];
    this.version += changed.length;
    return changed;
  }

  #count(value: string | undefined, change: 1 | -1): string[] {
    if (value === undefined) return [];
    const counts = value.includes('*') ? this.#patterns : this.#names;
    const before = counts.get(value) ?? 0;
    if (before + change === 0) counts.delete(value);
    else counts.set(value, before + change);
    return before === 0 || before + change === 0 ? [value] : [];
  }

  isNamed(name: string): boolean {
    // Only subscriptions and the server's own queues have a # in their names.
    if (name.includes('#')) return false;
    return this.#names.has(name) || [...this.#patterns.keys()].some((one) => matchesPattern(name, one));
  }

  /** True for both kinds. */
  has(name: string): boolean {
    return isDeadLetterQueue(name) || this.isNamed(name);
  }

  /** Returns the named queue that gets the dead letters of this one; null if `DLQ.<name>` does. */
  namedFor(name: string): string | null {
    const { terms, origin } = this.#queueOf(name) ?? {};
    const pattern = terms?.deadLetterQueue;
    // The dead letters of a temporary queue end with it, and count towards its owner's quota.
    if (pattern === undefined || origin === 'temporary' || this.has(name)) return null;
    const named = pattern.replace('*', () => name);
    return named.includes('#') ? null : named;
  }

  /**
   * Returns where the messages are that an operator means by this name. While `DLQ.<queue>` has none, it stands for that queue's
   * dead letters in the named queue. If the queue is itself a named one, it stands for all its messages.
   */
  locate(name: string): MessagePlace {
    const source = sourceQueueOf(name);
    if (source === name || this.#queueOf(name)?.queue.length) return { name };
    if (this.isNamed(source)) return { name: source };
    const named = this.isNamed(name) ? null : this.namedFor(source);
    return named === null ? { name } : { name: named, origin: source };
  }

  /** Returns the queue that has the dead letters of this one, and no others. */
  ownOf(name: string): string {
    const own = deadLetterQueueOf(name);
    const place = this.locate(own);
    return place.origin === undefined ? place.name : own;
  }
}
