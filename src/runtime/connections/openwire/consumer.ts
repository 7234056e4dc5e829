/**
 * An OpenWire consumer or browser. Its client redelivers by itself after a rollback, with its own delays and limit. So the
 * server hears of a failure only when the client gives up on a message, or closes. Source: docs/clients/openwire.md.
 */
import { QUEUES, turnsOf, type Cancel } from '../../../base/index.ts';
import {
  isDeadLetter,
  NO_OP_ID,
  type ConsumedMessage,
  type ConsumerEnd,
  type LostConsumer,
  type Message,
  type OpId,
  type UnackedDelivery,
} from '../../../core/broker/index.ts';
import {
  ACK,
  deliveredContent,
  deliveryIdOf,
  readable,
  toOpenWire,
  type CommandOf,
} from '../../../core/openwire/index.ts';
import { writtenAddress, writtenText, type JmsMessage } from '../../../core/translation/index.ts';
import { isQueue } from '../jms/addressing.ts';
import type { ClientSession } from '../jms/client-session.ts';
import { JmsConsumer, NOT_PROCESSED } from '../jms/consumer.ts';
import type { Refusal } from '../jms/errors.ts';
import type { LinkNode } from '../jms/link.ts';
import type { ClientTransaction } from '../jms/transactions.ts';
import { FAILURES } from '../jms/xa-errors.ts';
import { RESTORE_MS } from './earlier-prefetches.ts';
import { annotationsFor, causeIn, failedIn, reasonFor } from './dead-letters.ts';
import { Deliveries, type Delivery } from './deliveries.ts';
import type { OpenWireHost } from './host.ts';
import { LazyAcks } from './lazy-acks.ts';
import { MissedCommits } from './missed-commits.ts';
import { PrefetchLimit } from './prefetch-limit.ts';
import { PrefetchWindow } from './prefetch-window.ts';
import { isRepeat, Repeats } from './repeats.ts';

/** About what a dispatch adds to a stored message. */
const DISPATCH_BYTES = 512;
const SEARCHED_PER_STEP = 500;
const TIMER_MS_MAX = 2 ** 31 - 1;
/** In place of the last delivery that the program has seen. */
const NOT_KNOWN = -2;
/** After one of these, the client counts its deliveries afresh. */
const ENDS_UNREPORTED: readonly number[] = [ACK.delivered, ACK.standard, ACK.individual];
/** The session of the consumers that an application server opens on a connection. */
const CONNECTION_SESSION = -1;
const GROUPS_MAX = 10_000;
/** The `brokerSequenceId` has so many values for each entry of the journal. No entry has half as many messages. */
const PER_ENTRY = 2 ** 20;

/** It is the same on both servers and in each redelivery, because the clients for .NET and C++ compare it. */
const sequenceAt = ({ seq, index }: OpId): number => (seq % 2 ** 32) * PER_ENTRY + index;

type Ack = CommandOf<'MessageAck'>;
type Events = Readonly<{ accept: (consumer: Consumer) => void; end: (why: Refusal) => void }>;

/**
 * The client forgets a consumer's part in an XA branch when the branch is resumed, and never learns of an operator's rollback. It then
 * redelivers nothing, and its next branch acknowledges those messages too. The rollback of that branch makes it redeliver them.
 */
function includesHidden({ ackType, transactionId, last }: Ack, named: readonly Delivery[]): boolean {
  for (const delivery of named)
    // The last one is what the program has just received.
    if (ackType === ACK.redelivered || delivery.id.brokerSequence === last?.brokerSequence)
      delivery.mayBeHidden = false;
  return transactionId?.kind === 'XaTransactionId' && named.some(({ mayBeHidden }) => mayBeHidden);
}

export class Consumer extends JmsConsumer {
  readonly missedCommits = new MissedCommits();
  readonly #host: OpenWireHost;
  readonly #info: CommandOf<'ConsumerInfo'>;
  readonly #events: Events;
  readonly #deliveries: Deliveries;
  /** The message groups that it has had lately. */
  readonly #groups = new Set<string>();
  readonly #repeats: Repeats;
  /** The acknowledgements that may be answers to repeats, by their `brokerSequenceId`. */
  readonly #inDoubt = new Map<number, Ack>();
  readonly #window: PrefetchWindow;
  readonly #lazyAcks: LazyAcks;
  /** The queue's `prefetchMax` when the consumer was opened; Infinity if none applies. */
  readonly #prefetchMax: number;
  /** Null if `#prefetchMax` can't stop the consumer. */
  #limit: PrefetchLimit | null = null;
  #prefetch: number;
  #cancelRestore: Cancel | null = null;
  #sent = 0;
  /** After it has given up on messages that it had reported as delivered, the client does not report as many further ones. */
  #unreported = 0;
  /** Without a prefetch, the client asks for each message. `isOver`: it waits only if one is there. */
  #pull: { isOver: boolean; cancel?: Cancel } | null = null;
  /** That of its last pull; null if it has made none. */
  #pullTimeoutMs: number | null = null;

  constructor(
    host: OpenWireHost,
    session: ClientSession,
    node: LinkNode,
    info: CommandOf<'ConsumerInfo'>,
    events: Events,
  ) {
    const { consumerId, destination, isBrowser, isExclusive } = info;
    super(host.client, session, node, {
      name: `consumer ${consumerId.session}:${consumerId.value}`,
      address: writtenText(destination),
      mode: isBrowser ? 'browse' : 'acknowledge',
      isSingleActive: isExclusive,
      // ActiveMQ keeps the order of a single consumer through its retries.
      expectsOrder: true,
      // The client reports what its program has taken, so its own window is limited instead.
      obeysPrefetchMax: false,
      commandBytes: host.flow.commandBytes,
    });
    this.#deliveries = new Deliveries(host.replay.mayGoOn, (count) =>
      turnsOf(host.client.context.clock).count(count / SEARCHED_PER_STEP),
    );
    this.#repeats = new Repeats(host, destination.name);
    this.#host = host;
    this.#info = info;
    this.#events = events;
    this.#prefetch = info.prefetch;
    this.#lazyAcks = new LazyAcks(host.client.context.clock, info);
    // Clients that acknowledge lazily would wait for ever for the rest of their own prefetch.
    const isLazy = isBrowser || info.optimizesAcks || host.isBridge || destination.kind === 'topic';
    const limited = isLazy ? null : node.handle;
    this.#prefetchMax =
      (limited && host.client.context.broker.queue(limited.name)?.policy.prefetchMax) || Infinity;
    // After a failover, the client may need all messages of its open transaction before it commits.
    const name = isBrowser || host.replay.mayGoOn ? undefined : node.handle?.name;
    const queue = name === undefined ? null : host.client.context.broker.queues.get(name);
    this.#window = new PrefetchWindow(queue, {
      clock: host.client.context.clock,
      singlyRead: host.singlyRead,
      prefetch: () => this.#prefetch,
      onGrown: () => this.options.onReady(),
    });
  }

  end(why: Refusal): void {
    this.#events.end(why);
  }

  setPrefetch(prefetch: number): void {
    this.#prefetch = prefetch;
    if (prefetch > 0) this.#endPull();
    this.client.schedule(this);
  }

  /** `timeoutMs`: 0 waits for ever, and a negative one not at all. */
  pull(timeoutMs: number): void {
    if (this.#prefetch === 0) return this.#awaitMessage(timeoutMs);
    this.#limit?.onPull();
    this.#onBufferEmpty();
  }

  #awaitMessage(timeoutMs: number): void {
    if (this.member === null) return this.drained();
    const { context } = this.client;
    this.#endPull();
    this.#pull = { isOver: timeoutMs < 0 };
    this.#pullTimeoutMs = timeoutMs;
    if (timeoutMs > 0)
      this.#pull.cancel = context.clock.after(Math.min(timeoutMs, TIMER_MS_MAX), () => {
        this.#pull = { isOver: true };
        this.options.onReady();
      });
    this.client.schedule(this);
  }

  /** Returns false if it names messages that this consumer does not have, or not in this order, or that another transaction has. */
  acknowledge(sent: Ack, transaction: ClientTransaction | null): boolean {
    const isInDoubt = this.#mayAnswerRepeat(sent);
    const ack = isInDoubt ? { ...sent, ackType: ACK.delivered } : this.missedCommits.deduct(sent);
    this.client.schedule(this);
    this.#repeats.observe(ack);
    if (isInDoubt) this.#keepForLater(sent);
    else if (this.#inDoubt.size > 0) this.#resolveDoubts();
    this.#lazyAcks.onAck(ack, this.#prefetch);
    if (this.member !== null) this.#limit?.onAck(ack);
    if (ENDS_UNREPORTED.includes(ack.ackType)) this.#unreported = 0;
    if (ack.ackType === ACK.delivered || this.#info.isBrowser) {
      this.#deliveries.passThrough(ack);
      this.#window.onReported(this.#sent - this.#deliveries.prefetched.size);
      // Only its answer to a message that its open transaction has had before a failover has no first one.
      if (ack.first === null && this.#host.info.isReconnect) {
        this.#deliveries.markHidden(ack);
        this.#pullAgain();
      }
      return true;
    }
    const { named, isComplete } = this.#deliveries.namedBy(ack);
    // A range can include the messages of a suspended branch, but its last message is certainly meant.
    const owner = named.at(-1)?.transaction ?? transaction;
    if (transaction !== null && owner !== transaction) return false;
    if (includesHidden(ack, named)) transaction?.fail(FAILURES.hidden);
    for (const delivery of named) {
      const { unacked } = delivery;
      if (unacked === null || (delivery.transaction !== null && transaction !== null)) continue;
      // With `nonBlockingRedelivery`, that answer can't be told from an ordinary one.
      if (
        transaction !== null &&
        ack.ackType === ACK.individual &&
        delivery.isRedelivery &&
        this.#host.replay.hasTransactions
      )
        this.#pullAgain();
      delivery.isSeen = true;
      const wasReported = !this.#deliveries.prefetched.delete(delivery);
      if (wasReported && ack.ackType === ACK.poison && this.#prefetch > 0) this.#unreported += 1;
      if (transaction !== null) this.#transact(delivery, unacked, transaction, sent);
      else if (ack.ackType === ACK.redelivered) this.member?.retried(unacked);
      else {
        this.#deliveries.delete(delivery, ack.ackType === ACK.standard || ack.ackType === ACK.individual);
        if (ack.ackType === ACK.poison) this.#poison(unacked, ack);
        else if (ack.ackType === ACK.expired) this.member?.expire(unacked);
        else this.member?.acknowledge(unacked);
      }
    }
    this.#window.onReported(this.#sent - this.#deliveries.prefetched.size);
    return isComplete;
  }

  /** The acknowledgement is for an XA branch that is not open. If its rollback came before its END, the client has missed that. */
  onBranchGone(ack: Ack): void {
    this.#deliveries.passThrough(ack);
    this.#deliveries.markHidden(ack);
    this.missedCommits.onRolledBack();
    this.client.schedule(this);
  }

  /**
   * The client closes the consumer. The messages that its program has seen have failed once, and those that it may have seen
   * are only marked. For the arguments, see `Deliveries.seenThrough`.
   */
  remove(lastSeen: number, isAlone: boolean): void {
    this.#resolveDoubts();
    const { seen, doubtEnd } = this.#deliveries.seenThrough(lastSeen, isAlone);
    this.#window.onClosed(this.#sent - this.#deliveries.all.size + seen.length);
    for (const { unacked } of seen)
      if (unacked !== null) this.fail(unacked, NOT_PROCESSED, seen.length > 1 ? 'shared' : 'own');
    if (lastSeen === NOT_KNOWN) return this.close('cancelled');
    if (doubtEnd === 0) return this.close('clean');
    for (const { unacked, order } of this.#deliveries.all.values())
      if (unacked !== null && order > doubtEnd) this.member?.fail(unacked, null);
    this.close('cancelled');
  }

  protected override started(): void {
    this.client.schedule(this);
    if (this.#prefetchMax < Infinity) this.#startLimit();
    if (this.#prefetch === 0 && this.#host.replay.mayGoOn)
      this.#cancelRestore = this.client.context.clock.after(RESTORE_MS, () => this.#restorePrefetch());
    this.#events.accept(this);
  }

  #restorePrefetch(): void {
    if (this.#prefetch === 0 && this.#pullTimeoutMs === null)
      this.setPrefetch(this.#host.earlierPrefetches.of(this.#info.consumerId));
  }

  /** A replayed consumer has been told before, and may have a prefetch of 0 until its client has recovered. */
  #startLimit(): void {
    const { consumerId, destination } = this.#info;
    const mustTell = this.#prefetch > this.#prefetchMax && this.#host.replay.branches !== 'replaying';
    const tell = (prefetch: number): void =>
      this.#host.write({ kind: 'ConsumerControl', consumerId, destination, prefetch });
    // A connection consumer adopts the limit as its own prefetch.
    if (consumerId.session === CONNECTION_SESSION) return mustTell ? tell(this.#prefetchMax) : undefined;
    this.#limit = new PrefetchLimit(this.#prefetchMax, {
      clock: this.client.context.clock,
      tell,
      holdsBack: () =>
        this.credit === 0 && this.#allowed() < this.#prefetch && (this.member?.undelivered ?? 0) > 0,
      onRaised: this.options.onReady,
    });
    if (mustTell) this.#limit.ask();
  }

  /** The program has taken the oldest prefetched messages, or takes them as soon as they arrive. It gets one more. */
  #onBufferEmpty(): void {
    const { prefetched } = this.#deliveries;
    if (this.#prefetch <= this.#prefetchMax) return;
    for (const oldest of prefetched)
      if (prefetched.delete(oldest) && prefetched.size < this.#allowed()) break;
    this.client.schedule(this);
  }

  /** The number of prefetched messages that the queue allows. */
  #allowed(): number {
    return this.#prefetch <= this.#prefetchMax ? Infinity : (this.#limit?.size ?? this.#prefetchMax);
  }

  protected get credit(): number {
    const window = Math.min(this.#window.size + this.#unreported, this.#allowed());
    return this.#pull === null ? Math.max(window - this.#deliveries.prefetched.size, 0) : 1;
  }

  protected override get canSend(): boolean {
    const { switchover, replay } = this.#host;
    const { onReady } = this.options;
    return !switchover.holds(onReady) && !replay.holds(onReady) && this.credit > 0;
  }

  protected override batchSize(): number {
    return this.#lazyAcks.batchSize(this.#prefetch);
  }

  protected get unsettled(): number {
    return this.#info.isBrowser ? 0 : this.#deliveries.all.size;
  }

  protected get isDraining(): boolean {
    return this.#info.isBrowser || this.#pull?.isOver === true;
  }

  /** A dispatch without a message ends a pull or a browser. */
  protected drained(): void {
    if (!this.isDraining) return;
    const { consumerId, destination, isBrowser } = this.#info;
    this.#endPull();
    this.#host.write({ kind: 'MessageDispatch', consumerId, destination });
    if (isBrowser) this.stop('clean');
  }

  protected override fits({ bytes }: Message): boolean {
    return bytes + DISPATCH_BYTES <= this.#host.format.frameSizeMax;
  }

  protected override stop(end: ConsumerEnd, which?: LostConsumer): void {
    if (this.#prefetch > 0 && (end === 'lost' || end === 'interrupted'))
      this.#host.earlierPrefetches.remember(this.#info.consumerId, this.#prefetch);
    this.#cancelRestore?.();
    this.#endPull();
    this.#repeats.stop();
    this.#window.stop();
    this.#limit?.stop();
    super.stop(end, which);
  }

  protected send(consumed: ConsumedMessage, now: number): void {
    const { message, deliveryCount, wasSeen, annotations, unacked } = consumed;
    const host = this.#host;
    const { addressing, context, sender } = this.client;
    const [{ naming }, { headers }] = [addressing, context.broker];
    const { consumerId, destination: own } = this.#info;
    const isFromTopic = !message.address.startsWith(QUEUES);
    const conversion = context.conversions.of(
      message,
      { now, naming, headers, isTextual: false },
      isFromTopic,
    );
    const { jms } = conversion;
    const id = deliveryIdOf(
      jms,
      () => headers.messageId(message.opId) ?? `ID:lockstep:${sender.connection}:${this.client.delivered}:0`,
      this.#sequenceOf(message),
      // Several queues can fail at their copies of one message. Only a client with failover looks for repeats.
      host.info.isFaultTolerant && unacked?.source.hasDeadLetters === true && isDeadLetter(message),
    );
    const sentTo =
      message.address === this.node.destination?.address ? null : writtenAddress(message.address, naming);
    // The client looks for repeats by this name, so each queue of a topic must have its own.
    const [destination, original] =
      own.kind === 'topic' ? [readable(sentTo) ?? own, null] : [own, failedIn(message) ?? sentTo];
    if (jms.replyTo !== null) host.announce(jms.replyTo);
    this.#limit?.onSending((message.expiresAt ?? Infinity) - now);
    this.#sent += 1;
    this.#window.onSent();
    this.#deliveries.add({ id, unacked, priority: message.priority, isRedelivery: deliveryCount > 0 });
    this.#endPull();
    const cause = causeIn(annotations);
    const converted = toOpenWire(jms, {
      id,
      content: (conversion.content ??= deliveredContent(jms)),
      destination,
      original,
      redeliveries: deliveryCount,
      // A message with a cause is one that its client has given up on.
      mustReachProgram: deliveryCount > 0 && (!wasSeen || (cause !== null && !isDeadLetter(message))),
      isFirstOfGroup: this.#beginsGroup(jms),
      cause,
    });
    host.write(
      {
        kind: 'MessageDispatch',
        consumerId,
        destination,
        message: converted,
        redeliveryCounter: deliveryCount,
      },
      message.bytes + DISPATCH_BYTES,
    );
  }

  /** A message that is not in the journal is never delivered again. */
  #sequenceOf({ opId }: Message): number {
    const { context, delivered } = this.client;
    const unstored = { seq: context.broker.appliedSeq, index: PER_ENTRY / 2 + (delivered % (PER_ENTRY / 2)) };
    let sequence = sequenceAt(opId.seq === NO_OP_ID.seq ? unstored : opId);
    // One operation can make several messages.
    while (this.#deliveries.all.has(sequence)) sequence += 1;
    return sequence;
  }

  #beginsGroup({ groupId, groupSequence }: JmsMessage): boolean {
    const groups = this.#groups;
    if (
      groupId === null ||
      this.#info.isBrowser ||
      this.node.destination === null ||
      !isQueue(this.node.destination)
    )
      return false;
    const isFirst = !groups.has(groupId) || groupSequence === 1;
    if (groups.size >= GROUPS_MAX) groups.clear();
    if (groupSequence < 0) groups.delete(groupId);
    else groups.add(groupId);
    return isFirst;
  }

  /**
   * With `transactedIndividualAck`, the client acknowledges a message at once if its branch has had it before a failover. After the
   * branch's END, that names no transaction, and the rollback follows. So the message must stay, unless the session has no transactions.
   */
  #mayAnswerRepeat({ ackType, transactionId, last }: Ack): boolean {
    return (
      ackType === ACK.individual &&
      transactionId === null &&
      this.#mayBeInterrupted &&
      this.#deliveries.mayBeFromEarlierConnection(last)
    );
  }

  get #mayBeInterrupted(): boolean {
    return this.#host.replay.hasInterruptedBranches && !this.#repeats.isPlainSession;
  }

  #keepForLater(ack: Ack): void {
    if (ack.last !== null) this.#inDoubt.set(ack.last.brokerSequence, ack);
  }

  /** Those acknowledgements count as soon as it is known that they were the program's. */
  #resolveDoubts(): void {
    if (this.#repeats.isTransactedSession) this.#inDoubt.clear();
    if (this.#mayBeInterrupted) return;
    const acks = [...this.#inDoubt.values()];
    this.#inDoubt.clear();
    for (const ack of acks) this.acknowledge(ack, null);
  }

  #transact(delivery: Delivery, unacked: UnackedDelivery, transaction: ClientTransaction, ack: Ack): void {
    const { clientResets } = transaction;
    const reopen = (): boolean => {
      delivery.transaction = null;
      delivery.mayBeHidden ||= transaction.clientResets > clientResets;
      this.missedCommits.onRolledBack();
      return this.member !== null;
    };
    delivery.transaction = transaction;
    transaction.addUnsettled({
      link: this,
      unacked,
      addTo: (work) => work.acknowledge(unacked),
      committed: (isAccepted) => {
        if (!isAccepted) return void reopen();
        this.#deliveries.delete(delivery, true);
        this.#repeats.onCommitted();
        this.missedCommits.onCommitted(ack, transaction.clientResets > clientResets);
      },
      reopen,
    });
  }

  #poison(unacked: UnackedDelivery, ack: Ack): void {
    const { session, member } = this;
    if (member !== null && isRepeat(ack)) {
      this.#repeats.add(member, unacked, ack);
      this.#pullAgain();
    } else if (session.lacksSpace || session.sendRefusal?.isPermanent === false)
      this.fail(unacked, NOT_PROCESSED, 'own');
    else if (session.sendRefusal !== null)
      member?.reject(unacked, `its transactions were refused: ${session.sendRefusal.text}`);
    else
      member?.reject(
        unacked,
        reasonFor(ack.cause),
        annotationsFor(ack.cause, this.client.context.destinations()),
        'retriable',
      );
  }

  /** The client has hidden a message from its program, which is still waiting. It does not ask again. */
  #pullAgain(): void {
    if (this.#pull !== null || this.#pullTimeoutMs === null) return;
    if (this.#prefetch === 0) this.#awaitMessage(this.#pullTimeoutMs);
    else this.#onBufferEmpty();
  }

  #endPull(): void {
    this.#pull?.cancel?.();
    this.#pull = null;
  }
}
