/**
 * Knows where the dead letters of each queue go, and whose each dead letter is. The setting `deadLetterQueue` names the queue, and
 * `DLQ.<queue>` is its default. A queue has dead letters if it has such a default name, or while the setting of any queue matches it.
 */
import { matchesPattern } from '../../base/index.ts';
import {
  DEAD_LETTER_FORMS,
  deadLetterQueueOf,
  isDeadLetterQueue,
  sourceQueueOf,
  trustedOriginOf,
  type DeadLetterForm,
} from './operations/dead-letters.ts';
import type { MessageContent } from './operations/message.ts';
import type { QueueOrigin, QueueTerms } from './operations/queue-terms.ts';

type Queue = Readonly<{
  terms?: QueueTerms | undefined;
  origin: QueueOrigin;
  queue: Readonly<{ length: number }>;
}>;

/** `isOwn`: only these messages are meant, because the queue also has the dead letters of others. */
type MessagePlace = Readonly<{ name: string; isOwn?: (content: MessageContent) => boolean }>;

export class DeadLetterQueues {
  /** Changes whenever the result of `isShared` may change. */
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

  /** True if a setting names it, so that it may get the dead letters of several queues. */
  isShared(name: string): boolean {
    // Only subscriptions and the server's own queues have a # in their names.
    if (name.includes('#')) return false;
    if (this.#names.has(name)) return true;
    return this.#patterns.size > 0 && this.#patterns.keys().some((one) => matchesPattern(name, one));
  }

  has(name: string): boolean {
    return isDeadLetterQueue(name) || this.isShared(name);
  }

  /** Returns the queue that gets the dead letters of this one, and the form in which the journal's operations store them. */
  targetOf(name: string): Readonly<{ name: string; form: DeadLetterForm }> {
    const { terms, origin } = this.#queueOf(name) ?? {};
    // The dead letters of a temporary queue end with it, and count towards its owner's quota.
    const pattern = origin === 'temporary' ? undefined : terms?.deadLetterQueue;
    const chosen = pattern === undefined || this.has(name) ? null : pattern.replace('*', () => name);
    return chosen === null || chosen.includes('#')
      ? { name: deadLetterQueueOf(name), form: DEAD_LETTER_FORMS.byDefault }
      : { name: chosen, form: DEAD_LETTER_FORMS.bySetting };
  }

  /** True if an existing queue has chosen this one for its dead letters. */
  isChosen(name: string): boolean {
    const isTargetBy = (pattern: string): boolean => {
      const [before = '', after = ''] = pattern.split('*');
      return this.targetOf(name.slice(before.length, name.length - after.length)).name === name;
    };
    return (
      this.#names.has(name) ||
      [...this.#patterns.keys()].some((one) => matchesPattern(name, one) && isTargetBy(one))
    );
  }

  /** Returns the queue whose default dead-letter queue this is. Null if it is none, or only has such a name, as `DLQ.ALL` may. */
  ownerOf(name: string): string | null {
    const source = sourceQueueOf(name);
    return source !== name && (this.#queueOf(source) !== null || !this.isShared(name)) ? source : null;
  }

  /** Returns the queue in which a message of the queue `name` has failed; null if there is none. A client can't choose it. */
  originOf(name: string, content: MessageContent): string | null {
    return trustedOriginOf(content) ?? this.ownerOf(name);
  }

  /**
   * Returns where the messages are that an operator means by this name. `DLQ.<queue>` stands for that queue's dead letters: those under
   * that name, and then those in its target. For a shared dead-letter queue, it stands for all its messages.
   */
  locate(name: string): MessagePlace {
    const source = sourceQueueOf(name);
    if (source === name) return { name };
    const hasMessages = Boolean(this.#queueOf(name)?.queue.length);
    if (!hasMessages && this.isShared(source)) return { name: source };
    if (this.ownerOf(name) === null) return { name };
    const found = hasMessages ? name : this.targetOf(source).name;
    if (!this.isShared(found)) return { name: found };
    return { name: found, isOwn: (content) => this.originOf(found, content) === source };
  }

  /** Returns the queue whose messages count as the dead letters of this one. */
  countedFor(name: string): string {
    const own = deadLetterQueueOf(name);
    const place = this.locate(own);
    return place.isOwn === undefined ? place.name : own;
  }

  /** The same for a command that deletes them all. Returns null if other queues share it. */
  ownOf(name: string): string | null {
    const counted = this.countedFor(name);
    return counted === name || !this.isShared(counted) ? counted : null;
  }
}
