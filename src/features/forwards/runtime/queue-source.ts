/**
 * A queue as the source of a forward. The forward is one of its consumers, so a message stays there until it is settled.
 *
 * Such a queue has no fixed order: it has priorities, delays and other consumers. So the forward commits a reference to
 * each message to its own queue, and links read only that. A message has the number and the position of its reference,
 * which are the same on both servers. After a takeover, the forward reclaims these messages before clients can get them.
 *
 * A message is removed before its reference, and a reference without its message is discarded. So a failure in between
 * repeats nothing. A message without a reference gets a new one, with a position that no destination has.
 */
import { isRoutedAddress } from '../../../base/index.ts';
import {
  asQueued,
  Message,
  namedActor,
  readMessage,
  type ConsumedMessage,
  type ConsumerOptions,
  type DeclaredQueueView,
  type Op,
  type OpOutcome,
  type QueueConsumer,
  type QueuedMessage,
  type ForwardQueue,
  type UnackedDelivery,
} from '../../../core/broker/index.ts';
import type { ConnectionContext } from '../../../runtime/connections/index.ts';
import { removeMessages } from '../../../runtime/queues/index.ts';
import { forwardQueueName } from './flow-meter.ts';
import type { ForwardReader } from './forward-link.ts';
import { isReference, parseReference, referenceOp } from './message-reference.ts';
import { resolvingReader } from './resolving-reader.ts';

/** A forward takes no more messages while those that it holds have this size. */
const BYTES_MAX = 16 * 1024 ** 2;

/** How many messages a forward wants to hold: at most, and at least, whatever their size. */
export type Demand = Readonly<{ most: number; least: number }>;

export type QueueSourceDeps = Readonly<{
  context: ConnectionContext;
  /** The names of the forward, and of the queue that it reads. */
  name: string;
  queue: string;
  /** Reads the forward's own queue. */
  own: ForwardQueue;
  client: NonNullable<ConsumerOptions['client']>;
  demand: () => Demand;
}>;

export class QueueSource {
  /** The name of the queue. */
  readonly queue: string;
  readonly reader: ForwardReader;
  readonly #deps: QueueSourceDeps;
  /** Null while the queue does not exist. */
  #consumer: QueueConsumer | null = null;
  #isPaused = false;
  /** The messages whose references are not committed yet, by their numbers. */
  readonly #taken = new Map<number, UnackedDelivery>();
  /** The others, by the numbers of their references. Null: it could not be reclaimed. */
  readonly #held = new Map<number, UnackedDelivery | null>();
  #bytes = 0;
  /** References from this number on may not be in `#held` yet. */
  #unreadFrom = 0;
  /** True while the own queue has messages of topics, from earlier settings. They are sent first. */
  #hasOwnMessages = false;
  readonly #references = new WeakMap<Message, Message>();
  #isOfferDue = false;

  constructor(deps: QueueSourceDeps) {
    this.#deps = deps;
    this.queue = deps.queue;
    this.reader = resolvingReader(
      deps.own,
      (queued) => this.#resolve(queued),
      () => this.#declared?.queue.next ?? 0,
    );
  }

  /**
   * Follows a queue that was created, purged or deleted. A paused forward gives its messages back and keeps their
   * references, so that those which are still there later keep their positions.
   */
  check(isPaused: boolean): void {
    const { context, name, client, own } = this.#deps;
    const isAttached = context.broker.queues
      .readersOf(this.queue)
      .some(({ consumer }) => consumer?.client === client);
    if (!isAttached || isPaused !== this.#isPaused) this.close();
    this.#isPaused = isPaused;
    if (this.#declared === null) return;
    this.#consumer ??= context.broker.consumers.ofQueue(this.queue, null, {
      clientId: forwardQueueName(name),
      client,
      identity: { actor: namedActor('forward', name) },
      mode: 'acknowledge',
      credit: () => this.#credit(),
      fits: () => true,
      onReady: () => this.#take(),
    });
    this.refill();
    this.#discard(
      [...this.#held].flatMap(([number, held]) =>
        held?.isQueued === true && own.messages.get(number) !== null ? [] : number,
      ),
    );
  }

  /** Call this when references were committed, or when the demand may have risen. */
  refill(): void {
    this.#offerSoon();
    if (this.#consumer === null || this.#isPaused) return;
    this.#hasOwnMessages = false;
    for (const queued of this.#deps.own.messages.since(this.#unreadFrom)) {
      this.#hasOwnMessages = !this.#deps.own.messages.mayDeliver(queued) || !isReference(queued.message);
      if (this.#hasOwnMessages) break;
      this.#heldFor(queued);
      this.#unreadFrom = queued.number + 1;
    }
  }

  /** Gives the messages back as redeliveries, without a failure. */
  close(): void {
    if (this.#consumer === null) return;
    // The consumer would requeue them later, and they could not be reclaimed until then.
    for (const held of [...this.#held.values(), ...this.#taken.values()])
      if (held?.isHeld === true) held.requeue(true);
    this.#consumer.close('clean');
    this.#consumer = null;
    this.#held.clear();
    this.#taken.clear();
    this.#bytes = this.#unreadFrom = 0;
  }

  /** Returns the reference of a message from `reader`; null if it has none. */
  referenceOf(message: Message): Message | null {
    return this.#references.get(message) ?? null;
  }

  /** True if the forward has this message of the queue, and has not settled it. */
  holds(number: number): boolean {
    const unacked = this.#deps.context.broker.queue(this.queue)?.deliveryOf(number);
    return unacked?.stage === 'lent' && unacked.member.consumer?.client === this.#deps.client;
  }

  /** Proposes a link's operation, after the removal of the messages. */
  settle(op: Extract<Op, { type: 'settle' }>, done: ((outcome: OpOutcome) => void) | null): void {
    this.#conclude(op.numbers, (unacked) => this.#consumer?.acknowledge(unacked));
    this.#deps.context.propose(op, (outcome) => {
      this.#forget(op.numbers);
      done?.(outcome);
    });
  }

  /** Makes the messages dead letters of their queue. Returns the numbers that are not those of references. */
  reject(numbers: readonly number[], why: string): readonly number[] {
    this.#conclude(numbers, (unacked) =>
      this.#consumer?.reject(unacked, `forward ${this.#deps.name}: ${why}`),
    );
    return this.#discard(numbers);
  }

  /** The same for expired messages, which the queue drops or keeps as dead letters. */
  expire(numbers: readonly number[]): readonly number[] {
    this.#conclude(numbers, (unacked) => this.#consumer?.expire(unacked));
    return this.#discard(numbers);
  }

  get #declared(): DeclaredQueueView | null {
    return this.#deps.context.broker.queues.get(this.queue);
  }

  #credit(): number {
    const { context, demand } = this.#deps;
    if (this.#isPaused || this.#hasOwnMessages || context.isOverloaded()) return 0;
    const { most, least } = demand();
    return Math.max(0, (this.#bytes < BYTES_MAX ? most : least) - this.#held.size - this.#taken.size);
  }

  #offerSoon(): void {
    if (this.#isOfferDue) return;
    this.#isOfferDue = true;
    const { clock } = this.#deps.context;
    clock.soon(() => {
      this.#isOfferDue = false;
      if (this.#consumer === null) return;
      this.#consumer.offer();
    });
  }

  #take(): void {
    const { context, name } = this.#deps;
    const [consumer, queue] = [this.#consumer, this.#declared];
    if (consumer === null || queue === null) return;
    const [ownName, now] = [forwardQueueName(name), context.pairClock.now()];
    for (let credit = this.#credit(); credit > 0; credit -= 1) {
      const held = this.#hold(consumer.take());
      if (held === null) break;
      this.#taken.set(held.number, held);
      context.propose(referenceOp(ownName, queue.opId, held.number, now), null);
    }
    consumer.offer();
  }

  #hold(consumed: ConsumedMessage | null): UnackedDelivery | null {
    if (!consumed?.unacked) return null;
    this.#bytes += consumed.unacked.bytes;
    return consumed.unacked;
  }

  #heldFor({ number: own, message }: QueuedMessage): UnackedDelivery | null {
    const known = this.#held.get(own);
    if (known !== undefined || this.#consumer === null || this.#isPaused) return known ?? null;
    const { number, queue } = parseReference(message);
    const { seq, index } = this.#declared?.opId ?? {};
    const isSameQueue = queue.seq === seq && queue.index === index;
    const taken = this.#taken.get(number);
    // A queue that was created again uses the same numbers.
    const isTaken = taken !== undefined && (isSameQueue || !taken.isQueued);
    if (isTaken) this.#taken.delete(number);
    const { pairClock } = this.#deps.context;
    const held = isTaken
      ? taken
      : isSameQueue
        ? this.#hold(this.#consumer.reclaim(number, pairClock.now()))
        : null;
    this.#held.set(own, held);
    return held;
  }

  /** Returns null if the message of a reference is gone. */
  #resolve(queued: QueuedMessage): QueuedMessage | null {
    if (!isReference(queued.message)) return queued;
    const unacked = this.#heldFor(queued);
    const stored = unacked?.isQueued === true ? readMessage(unacked.source.queue.get(unacked.number)) : null;
    if (stored === null) return null;
    const message = isRoutedAddress(stored.address)
      ? new Message(stored.opId, asQueued(stored.content, this.#declared?.name ?? ''))
      : stored;
    this.#references.set(message, queued.message);
    return { number: queued.number, message, isRetained: false, ids: queued.ids, qos: queued.qos };
  }

  /** Gives the messages their outcome, and proposes it. */
  #conclude(numbers: readonly number[], outcome: (unacked: UnackedDelivery) => void): void {
    const { propose, pairClock } = this.#deps.context;
    for (const number of numbers) {
      const unacked = this.#held.get(number);
      if (unacked?.isQueued === true) outcome(unacked);
    }
    for (const op of this.#consumer?.takeOps(pairClock.now()) ?? []) propose(op, null);
  }

  /** Removes references. Returns the numbers of the messages of topics among them, which stay. */
  #discard(numbers: readonly number[]): readonly number[] {
    const { context, own } = this.#deps;
    const references: number[] = [];
    const others: number[] = [];
    for (const number of numbers) {
      const queued = own.messages.get(number);
      (queued === null || isReference(queued.message) ? references : others).push(number);
    }
    if (references.length > 0)
      removeMessages(context.propose, own, references, () => this.#forget(references));
    return others;
  }

  #forget(numbers: readonly number[]): void {
    for (const number of numbers) {
      const unacked = this.#held.get(number);
      this.#held.delete(number);
      this.#bytes -= unacked?.bytes ?? 0;
      // Frees the slot of a message that has left the queue without an outcome.
      if (unacked) this.#consumer?.fail(unacked, null);
    }
    this.refill();
  }
}
