/**
 * A consumer on an AMQP link. It encodes the messages, and passes the client's outcomes to the broker.
 * Source: AMQP 1.0 §2.6.7, §3.4, §4.4.2.
 */
import { LIMITS, ownCopy } from '../../../base/index.ts';
import {
  FORWARD_LINK,
  NO_FIELDS,
  RELEASED,
  type AmqpError,
  type AmqpFields,
  type AmqpOutcome,
  type AmqpSource,
  type LinkEnd,
  type OutgoingDelivery,
  type OutgoingHandler,
  type OutgoingLink,
} from '../../../core/amqp/index.ts';
import {
  type ConsumedMessage,
  type ConsumerEnd,
  type LostConsumer,
  type Message,
  type UnackedDelivery,
} from '../../../core/broker/index.ts';
import { mergeAnnotations, storedHops, toAmqp } from '../../../core/translation/index.ts';
import type { Transaction } from '../destinations.ts';
import { JmsConsumer, NOT_PROCESSED, rejectionText } from '../jms/consumer.ts';
import type { LinkNode } from '../jms/link.ts';
import { ConsumerAccount } from '../delivery/consumer-account.ts';
import { ClientSession } from '../jms/client-session.ts';
import { jmsErrors, type Refusal } from '../jms/errors.ts';
import { transactionKey, type HostedLink, type LinkHost } from './link-host.ts';
import { detachNode, leaveNode } from './link-node.ts';
import { UNKNOWN_TRANSACTION, type Transactions } from '../jms/transactions.ts';

/** Qpid JMS judges expiry by the sender's clock and its own, so a message can expire there first. */
const EXPIRY_TOLERANCE_MS = 2_000;
/** The largest header, for the size of a message that is not sent yet. */
const DELIVERY_COUNT_MAX = 0xffff_ffff;

const ANNOTATIONS_TOO_LONG = `they would have more than ${LIMITS.annotationsBytes} bytes. Shorten them`;
/** The encoded size of the annotations of an outcome, which may be that of thousands of messages. */
const sizesOfAdded = new WeakMap<AmqpFields, number>();

const REQUEUED: AmqpOutcome = {
  type: 'modified',
  isFailed: true,
  isUndeliverableHere: false,
  annotations: NO_FIELDS,
};

/** Unless the client has ended the link itself and without an error, its program may have seen the messages. */
const CONSUMER_ENDS: Readonly<Record<LinkEnd, ConsumerEnd>> = {
  detach: 'clean',
  close: 'clean',
  end: 'clean',
  error: 'interrupted',
  server: 'interrupted',
  violation: 'interrupted',
  shutdown: 'interrupted',
  lost: 'lost',
};

type Acquired = Readonly<{
  unacked: UnackedDelivery;
  annotations: Uint8Array | null;
  expiresAt: number | null;
}>;
/** Null for a message that the client only browses. */
export type Sent = Acquired | null;

export type ConsumerDeps = Readonly<{ host: LinkHost; transactions: Transactions<string> }>;

export class Consumer extends JmsConsumer implements OutgoingHandler<Sent>, HostedLink {
  readonly link: OutgoingLink<Sent>;
  readonly #host: LinkHost;
  readonly #transactions: Transactions<string>;
  readonly #source: AmqpSource;
  #isTransacted = false;
  #hasSettled = false;
  /** For the messages that the client leaves without an outcome. */
  readonly #defaultOutcome: AmqpOutcome;
  /** True if a message was too large for the link. */
  #hasSkipped = false;
  /** Counts the message whose last frames wait for the client's window; null until there was one. */
  #unfinished: ConsumerAccount | null = null;

  constructor(
    link: OutgoingLink<Sent>,
    node: LinkNode,
    { isBrowser, source }: Readonly<{ isBrowser: boolean; source: AmqpSource }>,
    { host, transactions }: ConsumerDeps,
  ) {
    super(host, ClientSession.of(link, host.context.clock), node, {
      name: link.attach.name,
      address: source.address,
      mode: isBrowser ? 'browse' : link.attach.senderSettleMode === 'settled' ? 'presettled' : 'acknowledge',
    });
    this.link = link;
    this.#source = source;
    this.#host = host;
    this.#transactions = transactions;
    const wanted = link.attach.source?.defaultOutcome;
    const isFailure = wanted?.type === 'modified' && wanted.isFailed && !host.exceptions.settlesSeenMessages;
    this.#defaultOutcome = isFailure ? REQUEUED : RELEASED;
  }

  end(why: Refusal): void {
    this.link.close(this.#host.report(why));
  }

  protected override accept(): boolean {
    return this.link.accept({ source: { ...this.#source, defaultOutcome: this.#defaultOutcome } }, this);
  }

  protected get credit(): number {
    return this.link.credit;
  }

  protected get unsettled(): number {
    return this.link.unsettled;
  }

  protected get isDraining(): boolean {
    return this.link.isDraining;
  }

  protected override get canSend(): boolean {
    return this.link.canSend;
  }

  protected drained(): void {
    this.link.drained();
  }

  flow(): void {
    this.deliver();
  }

  sent(): void {
    this.#unfinished?.sentAll();
  }

  outcome(
    delivery: OutgoingDelivery<Sent>,
    chosen: AmqpOutcome | null,
    transactionId: Buffer | null,
    isOldest: boolean,
  ): void {
    const { context: acquired } = delivery;
    const outcome = chosen ?? this.#defaultOutcome;
    this.#hasSettled = true;
    if (this.isAtUnsettledMax) this.#host.schedule(this);
    if (acquired === null) return this.link.settle(delivery, outcome);
    if (transactionId !== null) return this.#transact(delivery, acquired, outcome, transactionId);
    this.#apply(acquired, this.#hasListenerThrown(chosen, isOldest) ? REQUEUED : outcome);
    if (delivery.isSettled) return;
    this.#host.whenCommitted(() => {
      this.link.settle(delivery, outcome);
      if (this.isAtUnsettledMax) this.options.onReady();
    });
  }

  /** A library that can't read a message closes the link with an error. Its program does not want to unsubscribe. */
  detaching(isClosed: boolean, error: AmqpError | null): void {
    this.stop(error === null ? 'clean' : 'lost');
    detachNode(this.#host, this.link, this.node, isClosed && error === null);
  }

  detached(end: LinkEnd): void {
    this.close(CONSUMER_ENDS[end]);
    leaveNode(this.#host, this.node, end);
  }

  /**
   * A client that relies on its default outcome does not say what its program has seen. One that has settled messages
   * may just have finished. If the oldest of the rest has failed instead, it is the next consumer's first.
   */
  get #cleanEnd(): ConsumerEnd {
    if (this.#defaultOutcome === RELEASED || this.#usesTransactions) return 'clean';
    return this.#hasSettled ? 'interrupted' : 'lost';
  }

  protected override stop(how: ConsumerEnd, which?: LostConsumer): void {
    const end = how === 'clean' ? this.#cleanEnd : how;
    if (end === 'clean' && this.#isTransacted) this.#transactions.keepOutcomesOf(this.link);
    super.stop(end, which);
    this.#unfinished?.sentAll();
  }

  protected override fits(message: Message): boolean {
    const max = this.link.messageSizeMax;
    if (max === Infinity) return true;
    const now = this.#host.context.pairClock.now();
    const size = sizeOf(this.#encode({ message, deliveryCount: DELIVERY_COUNT_MAX, annotations: null }, now));
    if (size > max && !this.#hasSkipped) {
      this.#hasSkipped = true;
      const text = jmsErrors.LS_AMQP_TOO_LARGE(message.address, size, max);
      this.#host.context.warn(this.#host.connection, { code: 'LS_AMQP_TOO_LARGE', text });
    }
    return size <= max;
  }

  #encode(
    {
      message,
      deliveryCount,
      annotations,
    }: Pick<ConsumedMessage, 'message' | 'deliveryCount' | 'annotations'>,
    now: number,
  ): readonly Buffer[] {
    const isForward = this.#isForward;
    return toAmqp(message, {
      deliveryCount,
      now,
      annotations,
      naming: this.#host.addressing.naming,
      headers: this.#host.context.broker.headers,
      hops: isForward ? storedHops(message) : null,
      marksReceived: !isForward,
    });
  }

  /** Another pair recognises repeats by the IDs of stored messages. */
  protected override get takesDirect(): boolean {
    return super.takesDirect && !this.#isForward;
  }

  get #isForward(): boolean {
    return this.link.attach.desired.includes(FORWARD_LINK.capability);
  }

  protected send(consumed: ConsumedMessage, now: number): void {
    const { message, annotations, unacked } = consumed;
    const { link } = this;
    let parts = this.#encode(consumed, now);
    // `fits` does not know what other consumers have added.
    if (annotations !== null && sizeOf(parts) > link.messageSizeMax)
      parts = this.#encode({ ...consumed, annotations: null }, now);
    if (unacked !== null) link.send(parts, { unacked, annotations, expiresAt: message.expiresAt });
    else if (link.attach.senderSettleMode === 'unsettled') link.send(parts, null);
    else link.sendSettled(parts);
    if (!link.hasUnfinished) return;
    const { context, connection } = this.#host;
    this.#unfinished ??= new ConsumerAccount({ budget: context.deliveryBudget, output: connection.output });
    this.#unfinished.assigned(message);
  }

  #apply(acquired: Acquired, outcome: AmqpOutcome): void {
    const consumer = this.member;
    const { unacked } = acquired;
    if (consumer === null) return;
    if (outcome.type === 'accepted') return consumer.acknowledge(unacked);
    if (this.#hasExpired(acquired, outcome)) return consumer.expire(unacked);
    const [rejection, failure] = [rejectionOf(outcome), failureOf(outcome)];
    const annotations = this.#annotate(acquired, outcome);
    if (rejection !== null) return consumer.reject(unacked, rejection, annotations, 'retriable');
    const { isHeldUp } = this.session;
    // A JMS session that closes reports all unacknowledged messages as failed.
    const fault = this.#host.exceptions.settlesSeenMessages && outcome !== REQUEUED ? 'shared' : 'own';
    // A transacted consumer releases only what it has prefetched.
    if (failure === null && annotations === undefined && !this.#usesTransactions && !isHeldUp)
      consumer.release(unacked);
    else this.fail(unacked, failure, fault, annotations);
  }

  /** A JMS library also releases the messages of a consumer from which its transacted session has received nothing. */
  get #usesTransactions(): boolean {
    return this.#isTransacted || (this.session.isTransacted && this.#host.exceptions.releasesAfterException);
  }

  /**
   * Qpid JMS releases a message whose listener has thrown, but JMS §8.7 requires it to return as a redelivery. Qpid also
   * releases prefetched messages, but only after a rollback, or while the program has an older one unacknowledged.
   */
  #hasListenerThrown(outcome: AmqpOutcome | null, isOldest: boolean): boolean {
    return (
      outcome?.type === 'released' &&
      isOldest &&
      this.#host.exceptions.releasesAfterException &&
      !this.#usesTransactions
    );
  }

  /** Returns the annotations to store. AMQP can't refuse an outcome, so at a limit it applies without them. */
  #annotate({ annotations: stored }: Acquired, outcome: AmqpOutcome): Uint8Array | undefined {
    if (outcome.type !== 'modified' || outcome.annotations.size === 0) return undefined;
    const added = outcome.annotations;
    const size = sizesOfAdded.get(added) ?? mergeAnnotations(null, added)?.length ?? Infinity;
    sizesOfAdded.set(added, size);
    let why = ANNOTATIONS_TOO_LONG;
    if (size <= LIMITS.annotationsBytes) {
      const refused = this.#host.context.destinations().quotas.admitAnnotations(size + (stored?.length ?? 0));
      const merged = refused === null ? mergeAnnotations(stored, added) : null;
      if (merged !== null && merged.length <= LIMITS.annotationsBytes) return ownCopy(merged);
      if (refused !== null) why = refused.text;
    }
    const text = jmsErrors.LS_AMQP_ANNOTATIONS(why);
    this.#host.context.warn(this.#host.connection, { code: 'LS_AMQP_ANNOTATIONS', text });
    return undefined;
  }

  /** Qpid JMS reports an expired message in the same way as one that it can't read. */
  #hasExpired({ expiresAt }: Acquired, outcome: AmqpOutcome): boolean {
    if (outcome.type !== 'modified' || !outcome.isUndeliverableHere || expiresAt === null) return false;
    return expiresAt <= this.#host.context.pairClock.now() + EXPIRY_TOLERANCE_MS;
  }

  #transact(delivery: OutgoingDelivery<Sent>, acquired: Acquired, outcome: AmqpOutcome, id: Buffer): void {
    const { link } = this;
    const { unacked } = acquired;
    this.#isTransacted = true;
    const transaction = this.#transactions.find(transactionKey(id));
    if (transaction === null) return link.close(this.#host.report(UNKNOWN_TRANSACTION));
    const [rejection, failure] = [rejectionOf(outcome), failureOf(outcome)];
    const merged = this.#annotate(acquired, outcome);
    const annotations = merged !== undefined && transaction.reserve(merged.length) ? merged : undefined;
    const addTo = (work: Transaction): void => {
      if (outcome.type === 'accepted') work.acknowledge(unacked);
      else if (rejection !== null) work.reject(unacked, rejection, annotations);
      else work.fail(unacked, failure, annotations);
    };
    if (delivery.isSettled) return transaction.addSettled(addTo);
    transaction.addUnsettled({
      link,
      unacked,
      addTo,
      committed: (isAccepted) => link.settle(delivery, isAccepted ? outcome : REQUEUED),
      reopen: () => link.reopen(delivery),
    });
  }
}

const sizeOf = (parts: readonly Buffer[]): number => parts.reduce((sum, { length }) => sum + length, 0);

/** Returns why the outcome counts as a failure; null if it does not. */
const failureOf = (outcome: AmqpOutcome): string | null =>
  outcome.type === 'modified' && outcome.isFailed ? NOT_PROCESSED : null;

/** Returns why the outcome makes the message a dead letter; null if it does not. */
function rejectionOf(outcome: AmqpOutcome): string | null {
  if (outcome.type === 'modified')
    return outcome.isUndeliverableHere ? 'a client found it undeliverable' : null;
  if (outcome.type !== 'rejected') return null;
  return rejectionText(outcome.error?.description ?? outcome.error?.condition);
}
