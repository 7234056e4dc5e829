/** The messages of one durable queue that can't be read from the store. Source: PROTOCOL.md §2 Repair. */
import type { QueuePage } from '../checkpoint/page.ts';
import { NO_TIMES, type StateDamage } from '../checkpoint/state-damage.ts';
import { NO_IDS, type QueuedMessage } from '../operations/delivery.ts';
import { NO_OP_ID } from '../operations/message.ts';
import { PagedMessage } from '../checkpoint/stored-page.ts';

/** Stands for a message of a damaged page while an operation names it. Its size counts as 0. */
export class UnreadableMessage extends PagedMessage {}

export class DamagedMessages {
  readonly pages = new Set<QueuePage>();
  /** The numbers of the messages whose page is whole, but whose body has a damaged key of its own. */
  readonly bodies = new Set<number>();
  /** What the other pages hold below the number `before`. Only this shows what the damaged ones held. */
  readable = { before: 0, messages: 0, bytes: 0 };
  /** The numbers in `pages` that operations have removed. */
  readonly removed = new Set<number>();

  /** The lowest number that is affected. */
  get first(): number {
    return Math.min(...this.bodies, ...Array.from(this.pages, ({ from }) => from));
  }

  addPage(page: QueuePage): void {
    this.pages.add(page);
    if (page.from < this.readable.before) this.readable = { before: 0, messages: 0, bytes: 0 };
  }

  /** Call this when a message of a whole page is added or removed. */
  count({ number, bytes }: PagedMessage, by: 1 | -1): void {
    if (by < 0) this.bodies.delete(number);
    if (number >= this.readable.before) return;
    this.readable.messages += by;
    this.readable.bytes += by * bytes;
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

  /** Returns all numbers that may be affected. */
  numbers(pageMessages: number): number[] {
    const inPage = ({ from, to }: QueuePage): number[] =>
      Array.from({ length: Math.min(to - from, pageMessages) }, (_, n) => from + n);
    return [...this.bodies, ...[...this.pages].flatMap(inPage)];
  }
}
