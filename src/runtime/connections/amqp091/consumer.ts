/** A consumer of AMQP 0-9-1. A channel also has one for each queue that it polls with `basic.get`. Source: AMQP 0-9-1 §1.8.3. */
import { isQuorum } from '../../../base/index.ts';
import { deliveredContent, fitsFrame } from '../../../core/amqp091/index.ts';
import type { ConsumedMessage, ConsumerEnd, Message, UnackedDelivery } from '../../../core/broker/index.ts';
import type { Transaction } from '../destinations.ts';
import type { ClientSession } from '../jms/client-session.ts';
import { JmsConsumer, NOT_PROCESSED, rejectionText, type ConsumerTerms } from '../jms/consumer.ts';
import { overLimit, type Refusal } from '../jms/errors.ts';
import type { NamedNode } from '../jms/link.ts';
import type { Answer, ChannelHost } from './host.ts';

/** Without a prefetch, this only limits what is assigned at a time. */
const ASSIGNED_MAX = 1_000;
/** A header can be this many times as long as a stored message, plus a little. */
const [HEADER_FACTOR, HEADER_BYTES] = [6, 1024] as const;

const TOO_MANY = overLimit('the channel has too many messages without an acknowledgement. Acknowledge some');

export type Outcome = 'acknowledge' | 'requeue' | 'reject';

/** The channel, as its consumers see it. */
export interface DeliveryLedger {
  /** The number of further messages that its prefetch allows a consumer with this many unsettled ones. */
  creditFor(unsettled: number): number;
  /** Returns the delivery tag. `unacked`: null if the client sends no outcome. */
  add(consumer: Consumer, unacked: UnackedDelivery | null): number;
}

/** `tag`: null for `basic.get`. */
export type Terms = Pick<ConsumerTerms, 'isSingleActive' | 'isSole' | 'commandBytes'> &
  Readonly<{ tag: string | null; written: string; noAck: boolean; onStart: (consumer: Consumer) => void }>;

export class Consumer extends JmsConsumer {
  readonly tag: string | null;
  /** Its name in the broker. */
  readonly queue: string;
  readonly #host: ChannelHost;
  readonly #ledger: DeliveryLedger;
  readonly #terms: Terms;
  readonly #countsDeliveries: boolean;
  /** `cancelled`: it stays until its deliveries have their outcomes. */
  #state: 'starting' | 'consuming' | 'cancelled' = 'starting';
  #unsettled = 0;
  /** The `basic.get` that waits for its answer. */
  #get: Readonly<{ noAck: boolean; answer: Answer }> | null = null;

  constructor(
    host: ChannelHost,
    ledger: DeliveryLedger,
    session: ClientSession,
    node: NamedNode,
    terms: Terms,
  ) {
    const { tag, written, isSingleActive = false, isSole = false, commandBytes = 0 } = terms;
    const shown = { name: tag ?? 'basic.get', address: written, commandBytes };
    super(host.client, session, node, {
      ...shown,
      mode: 'acknowledge',
      isSingleActive,
      isSole,
      isPolling: tag === null,
      obeysPrefetchMax: tag !== null,
    });
    this.tag = tag;
    this.queue = node.destination.name;
    this.#host = host;
    this.#ledger = ledger;
    this.#terms = terms;
    const declaration = host.client.context.broker.queues.get(this.queue)?.terms?.declaration;
    this.#countsDeliveries = declaration === undefined || isQuorum(declaration.arguments);
  }

  get isClosed(): boolean {
    return this.member === null;
  }

  /** Call this when it may have more credit. */
  readonly wake = (): void => {
    this.client.schedule(this);
    this.client.quota.continueLater();
  };

  get(noAck: boolean, answer: Answer): void {
    this.#get = { noAck, answer };
    this.wake();
  }

  cancel(): void {
    this.#state = 'cancelled';
    if (this.#unsettled === 0) this.close('cancelled');
    else this.member?.cancel();
  }

  end(why: Refusal): void {
    this.#host.fail(why);
  }

  override close(end: ConsumerEnd): void {
    super.close(end);
    this.#takeGet()?.answer({ name: 'basic.get-empty' });
  }

  settle(unacked: UnackedDelivery, outcome: Outcome): void {
    if (outcome === 'acknowledge') this.member?.acknowledge(unacked);
    else if (outcome === 'requeue') this.fail(unacked, NOT_PROCESSED, 'own');
    else if (!this.#dropsRejected) this.member?.reject(unacked, rejectionText(), undefined, 'retriable');
    else if (unacked.isHeld && unacked.isQueued) {
      this.member?.reject(unacked, rejectionText(), undefined, 'discard');
      this.#countDrop();
    } else this.member?.acknowledge(unacked);
    this.#onSettled();
  }

  /** The same in a transaction. Call `onCommitted` if that succeeds. */
  addTo(work: Transaction, unacked: UnackedDelivery, outcome: Outcome): void {
    // The commit would fail for a message whose queue is gone.
    if (!unacked.isQueued) this.member?.acknowledge(unacked);
    else if (outcome === 'requeue') work.fail(unacked, NOT_PROCESSED);
    else if (outcome === 'reject' && !this.#dropsRejected) work.reject(unacked, rejectionText());
    else work.acknowledge(unacked);
  }

  onCommitted(outcome: Outcome): void {
    if (outcome === 'reject' && this.#dropsRejected) this.#countDrop();
    this.#onSettled();
  }

  #onSettled(): void {
    this.#unsettled -= 1;
    if (this.#state === 'cancelled' && this.#unsettled === 0) this.close('cancelled');
    else if (this.tag !== null) this.client.schedule(this);
  }

  protected override started(): void {
    this.#terms.onStart(this);
    this.#state = 'consuming';
    this.wake();
  }

  protected get credit(): number {
    if (this.tag === null) return this.#get === null ? 0 : 1;
    if (this.#state !== 'consuming' || this.#host.switchover.holds(this.wake)) return 0;
    return this.#terms.noAck ? ASSIGNED_MAX : Math.min(this.#ledger.creditFor(this.#unsettled), ASSIGNED_MAX);
  }

  protected get unsettled(): number {
    return this.#unsettled;
  }

  protected get isDraining(): boolean {
    return this.#get !== null;
  }

  /** The client can't acknowledge anything while it waits for its `basic.get`. */
  protected override batchSize(): number {
    return this.#get === null ? 0 : this.#unsettled + 1;
  }

  /** A message that is not stored has no count of failures, and no place in a transaction. */
  protected override get takesDirect(): boolean {
    return false;
  }

  /** The answer `get-empty` must be true, so a get waits for memory. */
  protected drained(): void {
    if (this.member?.isDrained === true) this.#takeGet()?.answer({ name: 'basic.get-empty' });
    else if (this.isAtUnsettledMax && !this.client.context.memoryAlarm.isOn)
      this.#takeGet()?.answer(TOO_MANY);
  }

  protected override fits(message: Message): boolean {
    const { frameMax } = this.#host;
    return (
      HEADER_FACTOR * message.bytes + HEADER_BYTES <= frameMax ||
      fitsFrame(this.#contentOf(message, 1, 0).properties, frameMax)
    );
  }

  protected send({ message, deliveryCount, unacked }: ConsumedMessage, now: number): void {
    const get = this.#takeGet();
    const noAck = get?.noAck ?? this.#terms.noAck;
    // A takeover or a closed channel marks a message as redelivered, but is no failure.
    const failures =
      deliveryCount > 0 && this.#countsDeliveries ? (unacked?.source.failuresOf(unacked.number) ?? 0) : 0;
    const content = this.#contentOf(message, failures, now);
    const { exchange, key } = content;
    const [tag, isRedelivered] = [this.#ledger.add(this, noAck ? null : unacked), deliveryCount > 0];
    this.#host.send(
      this.tag === null
        ? {
            name: 'basic.get-ok',
            tag,
            isRedelivered,
            exchange,
            key,
            messages: unacked?.source.undelivered ?? 0,
          }
        : { name: 'basic.deliver', consumerTag: this.tag, tag, isRedelivered, exchange, key },
      content,
    );
    if (!noAck) this.#unsettled += 1;
    else if (unacked !== null) this.member?.acknowledge(unacked);
    get?.answer(null);
  }

  #contentOf(message: Message, failures: number, now: number): ReturnType<typeof deliveredContent> {
    const { addressing, context } = this.client;
    return deliveredContent(message, {
      queue: this.queue,
      failures,
      now,
      naming: addressing.storedNaming,
      headers: context.broker.headers,
    });
  }

  #takeGet(): Readonly<{ noAck: boolean; answer: Answer }> | null {
    const get = this.#get;
    this.#get = null;
    return get;
  }

  /** The program has chosen that, by declaring the queue without a dead-letter exchange. */
  get #dropsRejected(): boolean {
    const terms = this.client.context.broker.queues.get(this.queue)?.terms;
    return (
      terms?.declaration !== undefined &&
      terms.deadLetterExchange === undefined &&
      terms.deadLetterQueue === undefined
    );
  }

  #countDrop(): void {
    this.client.context.broker.drops.count(this.queue, 'rejected', 1);
  }
}
