/** The messages of one durable queue that can't be read from the store. Source: PROTOCOL.md §2 Repair. */
import type { QueuePage } from '../checkpoint/page.ts';
import { NO_TIMES, type StateDamage } from '../checkpoint/state-damage.ts';
import { NO_IDS, type QueuedMessage } from '../operations/delivery.ts';
import { NO_OP_ID } from '../operations/message.ts';
import { PagedMessage } from '../checkpoint/stored-page.ts';

/** Stands for a message of a damaged page while an operation names it. Its size counts as 0. */
export class UnreadableMessage extends PagedMessage {}

/** What a store has under one number of a queue. */
export type MessageCopy = PagedMessage | 'settled' | 'unknown';

/**
 * A count of the messages that can be read, while the queue is in use. It covers the numbers below `before`, and those
 * from `end` on, which were added since it began.
 */
export type Recount = { before: number; readonly end: number; messages: number; bytes: number };

export type DamageFound = Readonly<{
  /** How many messages neither this store nor the other one can supply. */
  lost: number;
  /** The numbers that they may have, in one list for each page or body. */
  numbers: readonly (readonly number[])[];
}>;

export class DamagedMessages {
  readonly pages = new Set<QueuePage>();
  /** The numbers of the messages whose page is whole, but whose body has a damaged key of its own. */
  readonly bodies = new Set<number>();
  /** The queue's stored messages don't match its count. */
  isMiscounted = false;
  /** Only this shows what the damaged pages held. Null if it must begin again. */
  recount: Recount | null = null;
  /** The numbers in `pages` that operations have removed. */
  readonly removed = new Set<number>();
  /** What the other server has for numbers in `pages`. */
  readonly copies = new Map<number, Exclude<MessageCopy, 'unknown'>>();

  /** The lowest number that is affected. */
  get first(): number {
    return Math.min(...this.bodies, ...Array.from(this.pages, ({ from }) => from));
  }

  /** The queue's length is then only an estimate. */
  get isLengthUnknown(): boolean {
    return this.pages.size > 0 || this.isMiscounted;
  }

  addPage(page: QueuePage): void {
    this.pages.add(page);
    if (this.#covers(page.from)) this.recount = null;
  }

  /** Call this when a message of a whole page is added or removed. */
  count({ number, bytes }: PagedMessage, by: 1 | -1): void {
    if (by < 0) this.bodies.delete(number);
    if (this.recount === null || !this.#covers(number)) return;
    this.recount.messages += by;
    this.recount.bytes += by * bytes;
  }

  #covers(number: number): boolean {
    return this.recount !== null && (number < this.recount.before || number >= this.recount.end);
  }

  /** Returns null unless an operation is being applied, which takes the message for present. */
  placeholder(number: number, damage: StateDamage): QueuedMessage | null {
    if (!damage.isApplying || this.removed.has(number)) return null;
    damage.lowerAccuracy('estimated');
    const bodies = { get: () => damage.placeholder(NO_OP_ID), timesOf: () => NO_TIMES };
    return new UnreadableMessage(
      number,
      { isRetained: false, qos: 1, ids: NO_IDS },
      { opId: NO_OP_ID, bytes: 0, bodies },
    );
  }

  /** Returns the other server's messages for a damaged page, in order. `first`: all lower numbers are settled. */
  recovered({ from, to }: QueuePage, first: number): PagedMessage[] {
    return [...this.copies.values()]
      .filter((copy) => copy !== 'settled')
      .filter(({ number }) => number >= Math.max(from, first) && number < to && !this.removed.has(number))
      .sort((a, b) => a.number - b.number);
  }

  /** `missing`: how many messages the recount has not found. */
  found(missing: number, first: number, pageMessages: number): DamageFound {
    const inPages = Array.from(this.pages, ({ from, to }) =>
      Array.from({ length: Math.min(to - from, pageMessages) }, (_, n) => from + n).filter(
        (number) => (this.copies.get(number) ?? 'settled') === 'settled',
      ),
    );
    const unknown = inPages
      .flat()
      .filter((number) => number >= first && !this.removed.has(number) && !this.copies.has(number)).length;
    const recovered = [...this.pages].flatMap((page) => this.recovered(page, first)).length;
    // An outdated store may supply messages that were settled since, in place of those that it never had.
    const lost = Math.max(0, missing - recovered, Math.min(missing, unknown));
    return {
      lost: lost + this.bodies.size,
      numbers: [...Array.from(this.bodies, (number) => [number]), ...inPages],
    };
  }
}
