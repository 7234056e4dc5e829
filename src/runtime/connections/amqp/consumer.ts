/**
 * A consumer: a link on which a client gets the messages of a queue, a subscription or a topic. It sends as far as the
 * credit and the socket allow, and passes the client's outcomes to the broker. Source: AMQP 1.0 §2.6.7, §3.4, §4.4.2.
 */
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
  ANNOTATIONS_BYTES_MAX,
  type ConsumedMessage,
  type ConsumerEnd,
  type ConsumerOptions,
  type LostConsumer,
  type Message,
  type QueueConsumer,
  type UnackedDelivery,
} from '../../../core/broker/index.ts';
import { mergeAnnotations, mqttText, storedHops, toAmqp } from '../../../core/translation/index.ts';
import type { Transaction } from '../destinations.ts';
import type { AmqpLinkView } from './amqp-service.ts';
import { ClientSession } from './client-session.ts';
import { amqpConnectionErrors, quoted, type Refusal } from './errors.ts';
import type { HostedLink, LinkHost } from './link-host.ts';
import { detachNode, leaveNode, type LinkNode } from './link-node.ts';
import { UNKNOWN_TRANSACTION, type Transactions } from './transactions.ts';

/** A consumer with this many unsettled messages gets no more, whatever its credit. */
const UNSETTLED_MAX = 100_000;
/** Qpid JMS judges expiry by the sender's clock and its own, so a message can expire there first. */
const EXPIRY_TOLERANCE_MS = 2_000;
/** The largest header, for the size of a message that is not sent yet. */
const DELIVERY_COUNT_MAX = 0xffff_ffff;

/** The consumers of a connection get no further messages while those that are not sent completely have this size. */
const UNSENT_BYTES_MAX = 64 * 1024 * 1024;

const ANNOTATIONS_TOO_LONG = `they would have more than ${ANNOTATIONS_BYTES_MAX} bytes. Shorten them`;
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

export type ConsumerDeps = Readonly<{ host: LinkHost; transactions: Transactions }>;

export class Consumer implements OutgoingHandler<Sent>, HostedLink {
  readonly link: OutgoingLink<Sent>;
  /** For the broker's consumer, which `accept` takes. */
  readonly options: ConsumerOptions;
  readonly #node: LinkNode;
  readonly #host: LinkHost;
  readonly #transactions: Transactions;
  readonly #session: ClientSession;
  #consumer: QueueConsumer | null = null;
  #shown: Pick<AmqpLinkView, 'address' | 'selector'> = { address: null, selector: null };
  #isAtUnsettledMax = false;
  #isTransacted = false;
  #hasSettled = false;
  /** For the messages that the client leaves without an outcome. */
  readonly #defaultOutcome: AmqpOutcome;
  /** True if a message was too large for the link. */
  #hasSkipped = false;
  /** Size of the message whose last frames wait for the client's window. */
  #unfinishedBytes = 0;

  constructor(
    link: OutgoingLink<Sent>,
    node: LinkNode,
    isBrowser: boolean,
    { host, transactions }: ConsumerDeps,
  ) {
    this.link = link;
    this.#node = node;
    this.#host = host;
    this.#transactions = transactions;
    this.#session = ClientSession.of(link, host.context.clock);
    const wanted = link.attach.source?.defaultOutcome;
    const isFailure = wanted?.type === 'modified' && wanted.isFailed && !host.exceptions.settlesSeenMessages;
    this.#defaultOutcome = isFailure ? REQUEUED : RELEASED;
    this.options = {
      clientId: host.owner.container,
      client: { user: host.owner.user, address: host.connection.remote },
      mode: isBrowser ? 'browse' : link.attach.senderSettleMode === 'settled' ? 'presettled' : 'acknowledge',
      credit: () => this.#credit(),
      fits: (message) => this.#fits(message),
      untaken: {
        add: (bytes) => void (host.unsentBytes += bytes),
        isFull: () => {
          if (host.unsentBytes < UNSENT_BYTES_MAX) return false;
          host.schedule(this);
          return true;
        },
      },
      onReady: () => {
        host.schedule(this);
        host.connection.deliver();
      },
    };
  }

  /** Answers the attach. If the link has ended, it closes `consumer` and returns false. */
  accept(source: AmqpSource, consumer: QueueConsumer, selector: string | null): boolean {
    if (!this.link.accept({ source: { ...source, defaultOutcome: this.#defaultOutcome } }, this)) {
      consumer.close('clean');
      return false;
    }
    this.#consumer = consumer;
    this.#shown = { address: source.address, selector };
    this.#host.add(this);
    return true;
  }

  view(): AmqpLinkView {
    const { attach, credit, unsettled } = this.link;
    const role = this.options.mode === 'browse' ? 'browser' : 'consumer';
    return {
      name: attach.name,
      role,
      queue: this.#node.handle?.name ?? null,
      credit,
      unsettled,
      ...this.#shown,
    };
  }

  check(): Refusal | null {
    const { destination } = this.#node;
    return destination === null ? null : this.#host.addressing.check(destination, 'receive');
  }

  /** See `QueueConsumer.oldestOrder`. */
  get oldestOrder(): number {
    return this.#consumer?.oldestOrder ?? Infinity;
  }

  /** Counts a failure for its oldest message. The link must end next. */
  onLost(which: LostConsumer): void {
    this.#close('lost', which);
  }

  flow(): void {
    this.deliver();
  }

  sent(): void {
    this.#setUnfinished(0);
  }

  /** Sends what the broker has assigned, and asks for more. Call `deliverReady` afterwards. */
  deliver(): void {
    const consumer = this.#consumer;
    if (consumer === null) return;
    const now = this.#host.context.pairClock.now();
    while (this.#credit() > 0) {
      if (!this.#host.quota.allowsMore()) {
        this.#host.schedule(this);
        break;
      }
      const next = consumer.take();
      if (next === null) break;
      this.#send(next, now);
      if (this.link.hasUnfinished) this.#setUnfinished(next.message.bytes);
    }
    if (consumer.isDrained || this.#isAtUnsettledMax) this.link.drained();
    consumer.offer(this.link.isDraining);
    if (consumer.undelivered >= (this.#host.furthestBehind?.undelivered ?? 0))
      this.#host.furthestBehind = consumer;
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
    if (this.#isAtUnsettledMax) this.#host.schedule(this);
    if (acquired === null) return this.link.settle(delivery, outcome);
    if (transactionId !== null) return this.#transact(delivery, acquired, outcome, transactionId);
    this.#apply(acquired, this.#hasListenerThrown(chosen, isOldest) ? REQUEUED : outcome);
    if (delivery.isSettled) return;
    this.#host.whenCommitted(() => {
      this.link.settle(delivery, outcome);
      if (this.#isAtUnsettledMax) this.options.onReady();
    });
  }

  /** A library that can't read a message closes the link with an error. Its program does not want to unsubscribe. */
  detaching(isClosed: boolean, error: AmqpError | null): void {
    this.#close(error === null ? 'clean' : 'lost');
    detachNode(this.#host, this.link, this.#node, isClosed && error === null);
  }

  detached(end: LinkEnd): void {
    this.#close(CONSUMER_ENDS[end]);
    this.#host.remove(this);
    leaveNode(this.#host, this.#node, end);
  }

  /**
   * A client that relies on its default outcome does not say what its program has seen. One that has settled messages
   * may just have finished. If the oldest of the rest has failed instead, it is the next consumer's first.
   */
  get #cleanEnd(): ConsumerEnd {
    if (this.#defaultOutcome === RELEASED || this.#usesTransactions) return 'clean';
    return this.#hasSettled ? 'interrupted' : 'lost';
  }

  #close(how: ConsumerEnd, which?: LostConsumer): void {
    const end = how === 'clean' ? this.#cleanEnd : how;
    if (end === 'clean' && this.#isTransacted) this.#transactions.keepOutcomesOf(this.link);
    this.#consumer?.close(
      end === 'lost' && (this.#session.isHeldUp || this.#session.hasTimedOut) ? 'interrupted' : end,
      which,
    );
    if (this.#host.furthestBehind === this.#consumer) this.#host.furthestBehind = null;
    this.#consumer = null;
    this.#setUnfinished(0);
  }

  #setUnfinished(bytes: number): void {
    this.#host.unsentBytes += bytes - this.#unfinishedBytes;
    this.#unfinishedBytes = bytes;
  }

  #credit(): number {
    const { link } = this;
    if (!link.canSend) return 0;
    const free = UNSETTLED_MAX - link.unsettled;
    this.#isAtUnsettledMax = free <= 0;
    if (!this.#host.connection.isBacklogged) return Math.min(link.credit, free);
    this.#host.schedule(this);
    return 0;
  }

  #fits(message: Message): boolean {
    const max = this.link.messageSizeMax;
    if (max === Infinity) return true;
    const now = this.#host.context.pairClock.now();
    const size = sizeOf(this.#encode({ message, deliveryCount: DELIVERY_COUNT_MAX, annotations: null }, now));
    if (size > max && !this.#hasSkipped) {
      this.#hasSkipped = true;
      const text = amqpConnectionErrors.LS_AMQP_TOO_LARGE(message.address, size, max);
      this.#host.context.warn(this.#host.connection, { code: 'LS_AMQP_TOO_LARGE', text });
    }
    return size <= max;
  }

  #encode(
    { message, deliveryCount, annotations }: Omit<ConsumedMessage, 'unacked'>,
    now: number,
  ): readonly Buffer[] {
    return toAmqp(message, {
      deliveryCount,
      now,
      annotations,
      naming: this.#host.addressing.naming,
      headers: this.#host.context.broker.headers,
      hops: this.link.attach.desired.includes(FORWARD_LINK.capability) ? storedHops(message) : null,
    });
  }

  #send(consumed: ConsumedMessage, now: number): void {
    const { message, annotations, unacked } = consumed;
    const { link } = this;
    const { traffic } = this.#host.context;
    this.#host.delivered += 1;
    traffic.messagesOut += 1;
    traffic.payloadOut += message.payload.length;
    this.#host.quota.sent(message.bytes);
    let parts = this.#encode(consumed, now);
    // `fits` does not know what other consumers have added.
    if (annotations !== null && sizeOf(parts) > link.messageSizeMax)
      parts = this.#encode({ ...consumed, annotations: null }, now);
    if (unacked !== null) link.send(parts, { unacked, annotations, expiresAt: message.expiresAt });
    else if (link.attach.senderSettleMode === 'unsettled') link.send(parts, null);
    else link.sendSettled(parts);
  }

  #apply(acquired: Acquired, outcome: AmqpOutcome): void {
    const consumer = this.#consumer;
    const { unacked } = acquired;
    if (consumer === null) return;
    if (outcome.type === 'accepted') return consumer.acknowledge(unacked);
    if (this.#hasExpired(acquired, outcome)) return consumer.expire(unacked);
    const [rejection, failure] = [rejectionOf(outcome), failureOf(outcome)];
    const annotations = this.#annotate(acquired, outcome);
    if (rejection !== null) return consumer.reject(unacked, rejection, annotations);
    const { isHeldUp, sendRefusal } = this.#session;
    // A JMS session that closes reports all unacknowledged messages as failed.
    const fault = this.#host.exceptions.settlesSeenMessages && outcome !== REQUEUED ? 'shared' : 'own';
    // A transacted consumer releases only what it has prefetched.
    if (failure === null && annotations === undefined && !this.#usesTransactions && !isHeldUp)
      consumer.release(unacked);
    else if (failure !== null && sendRefusal?.isPermanent === false)
      consumer.fail(unacked, sendRefusal.text, annotations, 'refused');
    else consumer.fail(unacked, failure, annotations, isHeldUp ? 'none' : fault);
  }

  /** A JMS library also releases the messages of a consumer from which its transacted session has received nothing. */
  get #usesTransactions(): boolean {
    return this.#isTransacted || (this.#session.isTransacted && this.#host.exceptions.releasesAfterException);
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
    if (size <= ANNOTATIONS_BYTES_MAX) {
      const refused = this.#host.context.destinations().admitAnnotations(size + (stored?.length ?? 0));
      const merged = refused === null ? mergeAnnotations(stored, added) : null;
      if (merged !== null && merged.length <= ANNOTATIONS_BYTES_MAX) return Buffer.from(merged);
      if (refused !== null) why = refused.text;
    }
    const text = amqpConnectionErrors.LS_AMQP_ANNOTATIONS(why);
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
    const transaction = this.#transactions.find(id);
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
      addTo,
      committed: (isAccepted) => link.settle(delivery, isAccepted ? outcome : REQUEUED),
      reopen: () => link.reopen(delivery),
    });
  }
}

const sizeOf = (parts: readonly Buffer[]): number => parts.reduce((sum, { length }) => sum + length, 0);

/** Returns why the outcome counts as a failure; null if it does not. */
const failureOf = (outcome: AmqpOutcome): string | null =>
  outcome.type === 'modified' && outcome.isFailed ? 'its consumers could not process it' : null;

/** Returns why the outcome makes the message a dead letter; null if it does not. */
function rejectionOf(outcome: AmqpOutcome): string | null {
  if (outcome.type === 'modified')
    return outcome.isUndeliverableHere ? 'a client found it undeliverable' : null;
  if (outcome.type !== 'rejected') return null;
  const reason = outcome.error?.description ?? outcome.error?.condition;
  return reason === undefined ? 'a client rejected it' : `a client rejected it: ${mqttText(quoted(reason))}`;
}
