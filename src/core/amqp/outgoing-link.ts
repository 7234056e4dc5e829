/**
 * A link on which the client receives messages. It keeps to the client's credit, answers drains, and knows the
 * deliveries that have no outcome yet. Source: AMQP 1.0 §2.6.7, §2.6.12, §2.7.6, §4.4.2.
 */
import { assert, type IntMap } from '../../base/index.ts';
import { transactionOf, type AmqpOutcome, type DeliveryState } from './delivery-state.ts';
import { unsupportedAmqp } from './errors.ts';
import type { OutgoingTransfer } from './frame-writer.ts';
import { AmqpLink, type LinkAnswer, type LinkEnd, type LinkHandler, type LinkSession } from './link.ts';
import type { AmqpAttach, AmqpFlow } from './performatives.ts';

/** A message that was sent unsettled. */
export type OutgoingDelivery<T> = Readonly<{
  /** The argument of `send`. */
  context: T;
  /** One side has settled it, or the link has ended. `settle` then does nothing. */
  isSettled: boolean;
}>;

export interface OutgoingHandler<T> extends LinkHandler {
  /**
   * The client's credit, drain flag or session window has changed. Send while `canSend`, now or later. If `isDraining`
   * and there is nothing more to send, call `drained`.
   */
  flow(): void;
  /** `hasUnfinished` may have become false. Don't send from here. */
  sent?(): void;
  /**
   * The client has chosen an outcome. It is null if the client has settled without one. Called once for a delivery,
   * unless `reopen` is called. If `delivery.isSettled` is false, the client waits for `settle`. `isOldest`: all earlier
   * deliveries of the link are settled.
   */
  outcome(
    delivery: OutgoingDelivery<T>,
    outcome: AmqpOutcome | null,
    transactionId: Buffer | null,
    isOldest: boolean,
  ): void;
  /** Called once, when the link has ended for any reason. `open`: the deliveries without an outcome, oldest first. */
  detached(end: LinkEnd, open: readonly T[]): void;
}

/** An unsettled delivery, in the list of its link. */
export type SentDelivery = {
  readonly link: OutgoingLink;
  readonly id: number;
  readonly context: unknown;
  isSettled: boolean;
  hasOutcome: boolean;
  older: SentDelivery | null;
  newer: SentDelivery | null;
};

/** What an outgoing link needs from its session. */
export interface SendingSession extends LinkSession {
  readonly unsettled: IntMap<SentDelivery>;
  /** True once a link has ended with deliveries that had no outcome. */
  hasReturnedDeliveries: boolean;
  /** The client's window has space for a frame, and no message is unfinished. */
  readonly canTransfer: boolean;
  /** The message whose last frames wait for the window. */
  readonly unfinished: OutgoingTransfer | null;
  /** The first delivery-count of each link. */
  readonly firstSerial: number;
  /** Starts to send a message, and returns its delivery-id. */
  transfer(handle: number, parts: readonly Uint8Array[], isSettled: boolean): number;
  /** Discards the rest of an unfinished message of this link. */
  dropUnfinished(handle: number): void;
}

/** `T`: what the caller needs to know about a delivery when its outcome arrives. */
export class OutgoingLink<T = unknown> extends AmqpLink {
  declare protected readonly session: SendingSession;
  #handler: OutgoingHandler<T> | null = null;
  /** By how much the delivery-count has advanced in all. */
  #advanced = 0;
  #credit = 0;
  #drain = false;
  /** `finishing`: the answer follows the last frame of an unfinished message. */
  #drainState: 'none' | 'asked' | 'finishing' = 'none';
  #newest: SentDelivery | null = null;
  #unsettled = 0;

  /** Number of messages that the client still accepts. The client may reduce it at any time. */
  get credit(): number {
    return this.#credit;
  }

  /** True if `send` or `sendSettled` may be called. If it becomes true, the handler's `flow` is called. */
  get canSend(): boolean {
    return (
      this.#credit > 0 && this.session.canTransfer && this.isAttached && this.#drainState !== 'finishing'
    );
  }

  /** The last frames of one of its messages wait for the client's window. */
  get hasUnfinished(): boolean {
    return this.session.unfinished?.handle === this.handle;
  }

  /** The client waits until its credit is used up, by messages or by `drained`. */
  get isDraining(): boolean {
    return this.#drainState === 'asked' && this.isAttached;
  }

  /** Number of deliveries that neither side has settled. */
  get unsettled(): number {
    return this.#unsettled;
  }

  /** The longest message that the client accepts. The caller must not send a longer one. */
  get messageSizeMax(): number {
    const max = this.attach.messageSizeMax;
    return max > 0 && max < 2 ** 31 - 1 ? max : Infinity;
  }

  /**
   * Answers the attach. Returns false if the link has ended instead; the handler is then never called. Use `send` or
   * `sendSettled` as `attach.senderSettleMode` says.
   */
  accept(answer: LinkAnswer, handler: OutgoingHandler<T>): boolean {
    if (this.attach.isUnsettledIncomplete && this.owesAnswer)
      this.fail(unsupportedAmqp('the resumption of deliveries', 'Attach without an unsettled map'));
    if (!this.answer(answer, handler)) return false;
    this.#handler = handler;
    return true;
  }

  /**
   * Sends a message unsettled. `parts`: its sections, in any number of pieces, which must not change afterwards. Frames
   * beyond the client's window follow automatically. Calls no handler.
   */
  send(parts: readonly Uint8Array[], context: T): void {
    const id = this.#transfer(parts, false);
    const older = this.#newest;
    const delivery = { link: this, id, context, isSettled: false, hasOutcome: false, older, newer: null };
    if (older !== null) older.newer = delivery;
    this.#newest = delivery;
    this.#unsettled += 1;
    this.session.unsettled.set(id, delivery);
  }

  /** Sends a message that gets no outcome. */
  sendSettled(parts: readonly Uint8Array[]): void {
    this.#transfer(parts, true);
  }

  /** Gives up the remaining credit, and tells the client. Does nothing unless `isDraining`. */
  drained(): void {
    if (!this.isDraining) return;
    this.#drainState = 'finishing';
    if (!this.hasUnfinished) this.onTransferEnd();
  }

  /** Settles a delivery whose outcome the client has sent unsettled. */
  settle(delivery: OutgoingDelivery<T>, outcome: AmqpOutcome): void {
    if (delivery.isSettled) return;
    const sent = delivery as SentDelivery;
    this.#forget(sent);
    if (this.maySettle) this.session.writer.disposition(this.session.channel, false, sent.id, true, outcome);
  }

  /**
   * Forgets the outcome of a delivery whose transaction was rolled back, so that the client can choose another. Returns
   * false if the delivery is settled.
   */
  reopen(delivery: OutgoingDelivery<T>): boolean {
    (delivery as SentDelivery).hasOutcome = false;
    return !delivery.isSettled;
  }

  override onFlow({ deliveryCount, credit, drain, properties }: AmqpFlow): void {
    if ((properties.get('txn-id') ?? null) !== null)
      return this.fail(
        unsupportedAmqp('transactional acquisition', 'Acknowledge within the transaction instead'),
      );
    const unseen = (this.#deliveryCount - (deliveryCount ?? this.session.firstSerial)) >>> 0;
    // A count that this link has never had is taken as the current one.
    if (credit !== null) this.#credit = Math.max(credit - (unseen > this.#advanced ? 0 : unseen), 0);
    this.#drain = drain;
    this.#drainState = drain ? 'asked' : 'none';
  }

  /** For the session: lets the handler use the credit or window that a flow has brought. */
  notify(): void {
    if (!this.isAttached) return;
    this.#handler?.flow();
    if (this.#credit === 0) this.drained();
  }

  /** For the session: sends the link's flow state. */
  sendFlow(): void {
    if (this.isAttached) this.session.sendFlow(this.handle, this.#deliveryCount, this.#credit, this.#drain);
  }

  /** For the session: the last frame of this link's unfinished message was written. */
  onTransferEnd(): void {
    this.#handler?.sent?.();
    if (this.#drainState !== 'finishing') return;
    this.#drainState = 'none';
    this.#advanced += this.#credit;
    // Only the last 32 bits are sent, and they must stay exact.
    if (this.#advanced >= 2 ** 34) this.#advanced = 2 ** 32 + (this.#advanced % 2 ** 32);
    this.#credit = 0;
    this.sendFlow();
  }

  /** For the session: a disposition for one of this link's deliveries has arrived. */
  onDisposition(delivery: SentDelivery, state: DeliveryState | null, isSettled: boolean): void {
    const outcome =
      state?.type === 'transactionalState' ? state.outcome : state?.type === 'received' ? null : state;
    const isOldest = delivery.older === null;
    if (isSettled) this.#forget(delivery);
    if (delivery.hasOutcome || (outcome === null && !isSettled)) return;
    delivery.hasOutcome = true;
    this.#handler?.outcome(delivery as OutgoingDelivery<T>, outcome, transactionOf(state), isOldest);
  }

  protected override attachFields(): Partial<AmqpAttach> {
    return { initialDeliveryCount: this.session.firstSerial };
  }

  protected override release(end: LinkEnd): void {
    this.session.dropUnfinished(this.handle);
    const open: T[] = [];
    for (let delivery = this.#newest; delivery !== null; delivery = this.#newest) {
      if (!delivery.hasOutcome) open.push(delivery.context as T);
      this.#forget(delivery);
    }
    if (open.length > 0) this.session.hasReturnedDeliveries = true;
    this.#handler?.detached(end, open.reverse());
  }

  get #deliveryCount(): number {
    return (this.session.firstSerial + this.#advanced) >>> 0;
  }

  #transfer(parts: readonly Uint8Array[], isSettled: boolean): number {
    assert(this.canSend, 'a message is sent only while the link can send');
    this.#credit -= 1;
    this.#advanced += 1;
    const id = this.session.transfer(this.handle, parts, isSettled);
    if (this.#credit === 0) this.drained();
    return id;
  }

  #forget(delivery: SentDelivery): void {
    const { older, newer } = delivery;
    if (older !== null) older.newer = newer;
    if (newer !== null) newer.older = older;
    else this.#newest = older;
    delivery.older = delivery.newer = null;
    delivery.isSettled = true;
    this.#unsettled -= 1;
    this.session.unsettled.delete(delivery.id);
  }
}
