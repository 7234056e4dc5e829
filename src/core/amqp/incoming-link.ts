/**
 * A link on which the client sends messages. It joins the frames of a message, and grants credit as messages are
 * settled. Source: AMQP 1.0 §2.6.7, §2.6.12 to §2.6.14, §2.7.5.
 */
import { ByteWriter, ownCopy } from '../../base/index.ts';
import {
  OUTCOME_SYMBOLS,
  transactionOf,
  violationError,
  type AmqpError,
  type AmqpOutcome,
} from './delivery-state.ts';
import { CONDITION, overAmqpLimit, unexpectedAmqp, unsupportedAmqp, type AmqpViolation } from './errors.ts';
import { AmqpLink, type LinkAnswer, type LinkEnd, type LinkHandler } from './link.ts';
import type { AmqpAttach, AmqpFlow, AmqpTransfer } from './performatives.ts';
import { amqp } from './value.ts';

const TAG_BYTES_MAX = 32;

/** A complete message from the client. Its buffers are views of received bytes, which are never overwritten. */
export type IncomingDelivery = Readonly<{
  id: number;
  tag: Buffer;
  /** The sections of the message. They are not checked. */
  payload: Buffer;
  /** The client wants no outcome. */
  isSettled: boolean;
  /** The client settles when it has the outcome, so the server does not. */
  isSettledSecond: boolean;
  /** The transaction that the client sends the message in. */
  transactionId: Buffer | null;
}>;

export interface IncomingHandler extends LinkHandler {
  /** Call `settle` or `reject` once for each delivery, now or later, even if it is settled. That renews its credit. */
  message(delivery: IncomingDelivery): void;
  /** The link has refused a message, and ends when the others are settled. Settle those that could wait for long. */
  closing?(): void;
  /** Called once, when the link has ended for any reason. An unfinished message is discarded. */
  detached(end: LinkEnd): void;
}

type Unfinished = { -readonly [K in keyof IncomingDelivery]: IncomingDelivery[K] } & {
  readonly first: Pick<AmqpTransfer, 'format' | 'isResumed'>;
  readonly bytes: ByteWriter;
};

export class IncomingLink extends AmqpLink {
  #handler: IncomingHandler | null = null;
  #deliveryCount = this.attach.initialDeliveryCount ?? 0;
  #credit = 0;
  #capacity = 0;
  /** Number of messages that have used credit and are not settled yet. */
  #inProgress = 0;
  #unfinished: Unfinished | null = null;
  /**
   * The error that ends the link as soon as no message is in progress. An earlier end would leave stored messages
   * without an outcome, and clients would send them again.
   */
  #closing: AmqpError | null = null;

  get takesMessages(): boolean {
    return this.isAttached && this.#closing === null;
  }

  /** Number of messages that the client may still send. */
  get credit(): number {
    return this.#credit;
  }

  /** The transaction of the message whose last frame has not arrived. */
  get unfinishedTransaction(): Buffer | null {
    return this.#unfinished?.transactionId ?? null;
  }

  /**
   * Answers the attach. The link has no credit until `setCapacity`. Returns false if the connection has ended in the
   * meantime; the handler is then never called.
   */
  accept(answer: LinkAnswer, handler: IncomingHandler): boolean {
    if (!this.answer(answer, handler)) return false;
    this.#handler = handler;
    return true;
  }

  /**
   * Sets how many messages may be granted or in progress. The link grants more whenever half of them are settled.
   * With 0 it grants nothing more. It never takes credit back.
   */
  setCapacity(messages: number): void {
    this.#capacity = messages;
    this.#renew();
  }

  /**
   * Sends the outcome, within the delivery's transaction if it has one. Sends nothing for a settled delivery, or after
   * the link has ended. Neighbours share a frame if their outcome is the same object, such as `ACCEPTED`.
   */
  settle(delivery: IncomingDelivery, outcome: AmqpOutcome): void {
    const { id, isSettled, isSettledSecond, transactionId } = delivery;
    if (!isSettled && this.maySettle) {
      const state =
        transactionId === null ? outcome : ({ type: 'transactionalState', transactionId, outcome } as const);
      this.session.writer.disposition(this.session.channel, true, id, !isSettledSecond, state);
    }
    this.#finish();
  }

  /**
   * Refuses a message with the outcome `rejected`. If the client would not learn of that, because the delivery is
   * settled or its source doesn't list the outcome, it closes the link with the error and the delivery's tag, after the
   * outcomes of the other messages in progress.
   */
  reject(delivery: IncomingDelivery, error: AmqpError): void {
    if (this.survivesRejectionOf(delivery)) return this.settle(delivery, { type: 'rejected', error });
    // The handler's own answer to a detach must not be replaced.
    if (!this.isAttached) return;
    // A later message that has arrived in part is discarded, so the link must not wait for its outcome.
    if (this.#unfinished !== null) this.#inProgress -= 1;
    this.#closeForMessage({
      ...error,
      info: new Map([...error.info, ['delivery-tag', amqp.binary(delivery.tag)]]),
    });
  }

  survivesRejectionOf({ isSettled }: IncomingDelivery): boolean {
    return !isSettled && this.attach.source?.outcomes.includes(OUTCOME_SYMBOLS.rejected) === true;
  }

  override close(error: AmqpError | null): void {
    super.close(error ?? this.#closing);
  }

  override onFlow({ deliveryCount, echo }: AmqpFlow): void {
    // A sender may give up credit. Its count is one behind if it counts a message at the last frame.
    const skipped = ((deliveryCount ?? this.#deliveryCount) - this.#deliveryCount) | 0;
    if (skipped > 0) {
      this.#deliveryCount = (this.#deliveryCount + skipped) >>> 0;
      this.#credit = Math.max(this.#credit - skipped, 0);
    }
    if (!this.#renew() && echo) this.#sendFlow();
  }

  /** For the session: a transfer has arrived, and the link takes messages. Throws if it is malformed. */
  onTransfer(transfer: AmqpTransfer, payload: Buffer): void {
    if (this.#unfinished !== null) return this.#continue(this.#unfinished, transfer, payload);
    const { deliveryId: id, tag, isSettled, state } = transfer;
    if (id === null || tag === null)
      throw unexpectedAmqp('2.7.5', 'a message without delivery-id or delivery-tag', CONDITION.invalidField);
    if (tag.length > TAG_BYTES_MAX)
      return this.fail(
        unexpectedAmqp('2.8.7', `a delivery-tag of ${tag.length} bytes`, CONDITION.invalidField),
      );
    if (this.#credit === 0)
      return this.fail(unexpectedAmqp('2.6.7', 'a message without credit', CONDITION.transferLimitExceeded));
    this.#credit -= 1;
    this.#deliveryCount = (this.#deliveryCount + 1) >>> 0;
    this.#inProgress += 1;
    const isSettledSecond =
      this.attach.receiverSettleMode === 'second' && transfer.receiverSettleMode !== 'first';
    const transactionId = transactionOf(state);
    const delivery = { id, tag, payload, isSettled, isSettledSecond, transactionId };
    if (transfer.isAborted) return this.#finish();
    if (!transfer.hasMore) return this.#fits(payload.length) ? this.#deliver(delivery, transfer) : undefined;
    // Views would keep whole chunks from the socket in memory, which the budget does not count.
    this.#unfinished = {
      ...delivery,
      tag: ownCopy(tag),
      payload: Buffer.alloc(0),
      transactionId: transactionId === null ? null : ownCopy(transactionId),
      first: { format: transfer.format, isResumed: transfer.isResumed },
      bytes: new ByteWriter(0),
    };
    this.#continue(this.#unfinished, transfer, payload);
  }

  protected override attachFields(): Partial<AmqpAttach> {
    return { messageSizeMax: this.session.limits.messageSizeMax };
  }

  protected override release(end: LinkEnd): void {
    this.#discardUnfinished();
    this.#handler?.detached(end);
  }

  /** Finishes a refused message, and takes no further ones. */
  #closeForMessage(error: AmqpError): void {
    this.#closing ??= error;
    this.#discardUnfinished();
    this.#handler?.closing?.();
    this.#finish();
  }

  #continue(unfinished: Unfinished, transfer: AmqpTransfer, payload: Buffer): void {
    if (transfer.deliveryId !== null && transfer.deliveryId !== unfinished.id)
      return this.fail(
        unexpectedAmqp('2.6.14', 'a new message before the end of the last one', CONDITION.invalidField),
      );
    if (transfer.isAborted) {
      this.#dropUnfinished();
      return this.#finish();
    }
    const named = transactionOf(transfer.state);
    if (named !== null) {
      unfinished.transactionId ??= ownCopy(named);
      if (!named.equals(unfinished.transactionId))
        return this.fail(unexpectedAmqp('4.4.1', 'one message in two transactions', CONDITION.invalidField));
    }
    if (!this.#fits(unfinished.bytes.length + payload.length)) return;
    const limit = this.session.budget.take(payload.length);
    if (limit !== null) {
      const remedy = 'Send fewer large messages at a time, or raise the limit';
      return this.#refuse(
        overAmqpLimit(CONDITION.resourceLimitExceeded, 'sent a part of a message', limit, remedy),
      );
    }
    unfinished.bytes.raw(payload);
    unfinished.isSettled ||= transfer.isSettled;
    if (transfer.hasMore) return;
    const { id, tag, bytes, isSettled, isSettledSecond, transactionId, first } = unfinished;
    this.#dropUnfinished();
    this.#deliver({ id, tag, payload: bytes.view(), isSettled, isSettledSecond, transactionId }, first);
  }

  #deliver(delivery: IncomingDelivery, { format, isResumed }: Unfinished['first']): void {
    // The server keeps no unsettled deliveries from earlier links.
    if (isResumed) return this.#finish();
    if (format === null || format === 0) return this.#handler?.message(delivery);
    const violation = unsupportedAmqp(
      `the message-format ${format}`,
      'Send single messages in the standard format',
    );
    this.session.report(violation);
    this.session.breakTransaction(delivery.transactionId);
    this.reject(delivery, violationError(violation));
  }

  /** Refuses a message that is too long. */
  #fits(size: number): boolean {
    const max = this.session.limits.messageSizeMax;
    if (size <= max) return true;
    const [what, limit] = [`sent a message of at least ${size} bytes`, `amqp.messageSizeMax is ${max}`];
    this.#refuse(
      overAmqpLimit(CONDITION.messageSizeExceeded, what, limit, 'Send smaller messages, or raise the limit'),
    );
    return false;
  }

  /** Refuses the message whose frame has just arrived. */
  #refuse(violation: AmqpViolation): void {
    this.session.report(violation);
    this.#closeForMessage(violationError(violation));
  }

  #discardUnfinished(): void {
    const { unfinishedTransaction } = this;
    this.#dropUnfinished();
    this.session.breakTransaction(unfinishedTransaction);
  }

  #dropUnfinished(): void {
    if (this.#unfinished !== null) this.session.budget.giveBack(this.#unfinished.bytes.length);
    this.#unfinished = null;
  }

  #finish(): void {
    this.#inProgress -= 1;
    if (this.#closing === null) this.#renew();
    else if (this.#inProgress === 0 && this.isAttached) this.close(this.#closing);
  }

  /** Returns true if it has granted credit. */
  #renew(): boolean {
    const free = this.#capacity - this.#credit - this.#inProgress;
    if (free <= 0 || free * 2 < this.#capacity || !this.takesMessages) return false;
    this.#credit += free;
    this.#sendFlow();
    return true;
  }

  #sendFlow(): void {
    this.session.sendFlow(this.handle, this.#deliveryCount, this.#credit, false);
  }
}
