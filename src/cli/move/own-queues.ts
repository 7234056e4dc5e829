/**
 * The mover's own queues in the pair. Receipts prevent duplicates only if the next run looks for them under the same name.
 * So from its first message until it needs no receipt, a move keeps an empty queue whose name records that name.
 */
import { createHash } from 'node:crypto';
import { quoteClientId } from '../terminal/quote-client-id.ts';
import { obstacleText, stopped } from './errors.ts';
import type { PairQueues } from './pair-queues.ts';

export const DEFAULT_RECEIPTS = 'lockstep.move';
const RECORD = `${DEFAULT_RECEIPTS}.receipts.`;

export class OwnQueues {
  readonly #pair: PairQueues;
  readonly #receipts: string;
  /** A name of the site gets no further segment, so that an entry such as `shop.*` covers the longer name too. */
  readonly #backlogPrefix: string;

  constructor(pair: PairQueues, receipts: string) {
    [this.#pair, this.#receipts] = [pair, receipts];
    this.#backlogPrefix = `${receipts}${receipts === DEFAULT_RECEIPTS ? '.' : '-'}`;
  }

  has(name: string): boolean {
    return name === this.#receipts || name.startsWith(RECORD) || this.isForBacklog(name);
  }

  /** Returns the queue through which the messages for a subscription or a shared dead-letter queue pass. */
  forBacklog(subscription: string): string {
    return this.#backlogPrefix + createHash('sha256').update(subscription).digest('hex').slice(0, 16);
  }

  isForBacklog(name: string): boolean {
    return (
      name.startsWith(this.#backlogPrefix) && /^[\da-f]{16}$/.test(name.slice(this.#backlogPrefix.length))
    );
  }

  /** Throws if an unfinished move has other receipts, or if the pair shows a use of the queue that a browser would miss. */
  async requireUsable(): Promise<void> {
    for (const { name, readers, deadLetters, delayed } of await this.#pair.all()) {
      // Earlier releases record no name, but leave their queue in the pair in either direction.
      const used = name.startsWith(RECORD)
        ? name.slice(RECORD.length)
        : name === DEFAULT_RECEIPTS
          ? name
          : null;
      if (used !== null && used !== this.#receipts)
        throw stopped(
          `an unfinished move has its receipts in ${quoteClientId(used)}, and without them messages could be doubled. Finish it with --receipts ${quoteClientId(used)}. Only if it has moved nothing, delete the pair's queue ${quoteClientId(name)} instead`,
        );
      if (name === this.#receipts && readers + deadLetters + (delayed ?? 0) > 0)
        throw stopped(
          obstacleText('receipts', `it has ${readers > 0 ? 'consumers' : 'other messages'} in the pair`),
        );
    }
  }

  /** Call this before the first message moves. */
  async record(): Promise<void> {
    await this.requireUsable();
    await this.#pair.create(RECORD + this.#receipts);
  }

  /** `hasReceipts`: a later move needs some of them. */
  async delete(hasReceipts: boolean): Promise<void> {
    await this.#pair.deleteUnused((name) => this.isForBacklog(name));
    if (hasReceipts || (await this.#pair.all()).some(({ name }) => this.isForBacklog(name))) return;
    await this.#pair.deleteUnused((name) => name === RECORD + this.#receipts);
  }
}
