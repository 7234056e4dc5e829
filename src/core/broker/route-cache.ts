/**
 * Caches routes (who gets the messages of an address), because most publishers use the same addresses again and again.
 * Any new, changed or deleted subscription clears all results. With a million subscriptions, a kept result takes 0.1
 * to 0.2 µs and the tree 1 to 4 µs. A publish without a kept result costs a tenth to a third more. Invariant: a kept
 * result equals a new one.
 */
import type { ExchangeRoute } from './exchanges/exchange-route.ts';
import type { Queue } from './queues/queue.ts';
import type { Qos } from './operations/message.ts';
import type { Session } from './sessions/session.ts';

/** How one session gets a message. */
export type Recipient = Readonly<{
  session: Session;
  qos: Qos;
  isAsPublished: boolean;
  ids: readonly number[];
}>;

/** The recipients of one message. `undecided`: queues whose selectors are above the budget (see selector-budget.ts). */
export type Recipients = Readonly<{
  sessions: readonly Recipient[];
  queues: readonly Queue[];
  undecided?: readonly Queue[] | undefined;
  /** Only for an exchange. With `readsHeaders`, a message reaches only some of the queues. */
  route?: Pick<ExchangeRoute, 'steps' | 'readsHeaders'> | undefined;
}>;

type Route = Readonly<{ address: string; recipients: Recipients }>;

/** Limits for the number of addresses and for all their recipients together. */
const ADDRESSES_MAX = 4096;
const RECIPIENTS_MAX = 16_384;
/**
 * When the limits are reached, the results stay until this many others were not kept. If many devices publish in
 * turn, replacing results sooner would drop each before it is used again.
 */
const SKIPPED_MAX = 16 * ADDRESSES_MAX;

/** Results for longer addresses are not kept, because they could add up to much memory. */
const ADDRESS_LENGTH_MAX = 256;

export class RouteCache {
  #byAddress = new Map<string, Route>();
  #count = 0;
  #skipped = 0;
  /** The latest result is kept in any case, because each message asks several times. */
  #last: Route | null = null;

  get(address: string): Recipients | undefined {
    if (this.#last?.address === address) return this.#last.recipients;
    const found = this.#byAddress.get(address);
    if (found !== undefined) this.#last = found;
    return found?.recipients;
  }

  set(address: string, recipients: Recipients): void {
    const route = (this.#last = { address, recipients });
    const count = recipients.sessions.length + recipients.queues.length;
    if (count > RECIPIENTS_MAX || address.length > ADDRESS_LENGTH_MAX) return;
    if (this.#byAddress.size === ADDRESSES_MAX || this.#count + count > RECIPIENTS_MAX) {
      this.#skipped += 1;
      if (this.#skipped < SKIPPED_MAX) return;
      this.clear();
    }
    this.#byAddress.set(address, route);
    this.#count += count;
  }

  /** Clears all results. Call this for every new, changed or deleted subscription. */
  clear(): void {
    this.#last = null;
    if (this.#byAddress.size === 0) return;
    this.#byAddress = new Map();
    this.#count = 0;
    this.#skipped = 0;
  }
}
