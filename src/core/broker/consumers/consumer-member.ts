/** Makes a `QueueConsumer` a member of a queue, so that the queue's dispatcher serves it like an MQTT session. */
import type { Selector } from '../../selector/index.ts';
import type { Queue } from '../queues/queue.ts';
import type { GroupDispatch } from '../groups/group-dispatch.ts';
import type { TransientDelivery } from '../operations/delivery.ts';
import type { Message } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import { plainSubscription } from '../operations/subscription.ts';
import type { Consumer, DeliveryMemory } from '../queues/consumer-capacity.ts';
import {
  MemberDeliveries,
  type Fault,
  type GroupMember,
  type LostConsumer,
  type RejectionKind,
  type UnackedDelivery,
} from '../queues/unacked-deliveries.ts';
import type { ConsumedMessage, ConsumerEnd, ConsumerOptions, QueueConsumer } from './queue-consumer.ts';

/** For the server's own consumers, which are few. */
function fixedMemory(bytesMax = 1024 * 1024): DeliveryMemory {
  let bytes = 0;
  return {
    get isFull() {
      return bytes >= bytesMax;
    },
    admits: () => true,
    assigned: (message) => void (bytes += message.bytes),
    sentAll: () => void (bytes = 0),
  };
}

/** A client that releases a message each time it can't process it would otherwise get it for ever. */
const RELEASES_MAX = 20;

/** `leave`: removes the member from the queue. */
export type Membership = Readonly<{
  dispatch: GroupDispatch;
  queue: Queue;
  leave: (member: GroupMember) => void;
}>;

export class ConsumerMember implements QueueConsumer, GroupMember {
  readonly clientId: string;
  readonly isDurable = false;
  readonly isExclusive: boolean;
  readonly expectsOrder: boolean;
  readonly groupDeliveries = new MemberDeliveries();
  /** Messages for a browser, and presettled ones whose removal is committed. */
  readonly pendingQos0: TransientDelivery[] = [];
  /** A queue gives these two only to members with QoS 2, and to those of an MQTT shared subscription. */
  readonly queue = { add: ({ address }: Message): never => notForConsumers(address) };
  readonly sendTransient = ({ message }: TransientDelivery): never => notForConsumers(message.address);
  readonly onReady: () => void;
  consumer: Consumer | null;
  isReady = false;
  hasOverflowed = false;
  readonly #options: ConsumerOptions;
  readonly #membership: Membership;
  readonly #memory: DeliveryMemory;
  #isDrained = false;

  constructor(options: ConsumerOptions, selector: Selector | null, membership: Membership) {
    this.clientId = options.clientId;
    this.isExclusive = options.isExclusive ?? false;
    this.expectsOrder = options.expectsOrder ?? false;
    this.#options = options;
    this.#membership = membership;
    const memory = (this.#memory = options.memory ?? fixedMemory());
    this.onReady = () => {
      if (this.isAttached) options.onReady();
    };
    this.consumer = {
      selector,
      client: options.client,
      identity: options.identity,
      isSingleActive: options.isSingleActive === true && options.mode !== 'browse',
      isSole: options.isSole === true,
      isPolling: options.isPolling === true,
      isBrowser: options.mode === 'browse',
      obeysPrefetchMax: options.obeysPrefetchMax === true,
      takesDirect: options.mode === 'acknowledge' ? options.takesDirect : undefined,
      hasCapacity: () => !this.hasOverflowed && this.#untaken() < options.credit() && !memory.isFull,
      fits: ({ message }) => options.fits(message),
      memory,
    };
    const { queue } = membership;
    queue.join(this, plainSubscription(queue.names.filter, options.mode === 'presettled' ? 0 : 1));
  }

  get isAttached(): boolean {
    return this.consumer !== null;
  }

  get isDrained(): boolean {
    return this.#isDrained && this.#untaken() === 0;
  }

  get undelivered(): number {
    const { dispatcher } = this.#membership.queue;
    return this.#options.mode === 'browse' || dispatcher.hasNothingFor(this) ? 0 : dispatcher.undelivered;
  }

  get oldestOrder(): number {
    return this.groupDeliveries.oldest?.order ?? Infinity;
  }

  take(): ConsumedMessage | null {
    return this.#consume(this.groupDeliveries.take());
  }

  reclaim(number: number, now: number): ConsumedMessage | null {
    const { waiting } = this.groupDeliveries;
    return this.#membership.queue.dispatcher.reclaim(this, number, now)
      ? this.#consume(this.groupDeliveries.takeExcess(waiting)[0] ?? null)
      : null;
  }

  takeOps(now: number): readonly Op[] {
    return this.#membership.queue.dispatcher.takeOps(now);
  }

  #consume(unacked: UnackedDelivery | null): ConsumedMessage | null {
    const delivery = unacked?.takeDelivery() ?? this.pendingQos0.shift();
    if (delivery === undefined) return null;
    const { message, history } = delivery;
    return {
      message,
      deliveryCount: history?.count ?? 0,
      wasSeen: history?.wasSeen === true,
      annotations: history?.annotations ?? null,
      unacked,
    };
  }

  offer(isDraining = false): void {
    if (!this.isAttached) return;
    const { dispatch, queue } = this.#membership;
    if (this.groupDeliveries.waiting > 0)
      for (const unacked of this.groupDeliveries.takeExcess(this.#options.credit()))
        unacked.owner.requeue(unacked, null);
    if (this.#untaken() === 0) this.#memory.sentAll();
    this.#isDrained = false;
    dispatch.offer(this);
    dispatch.awaitDrain(
      this,
      isDraining
        ? () =>
            (this.#isDrained =
              this.#untaken() === 0 &&
              this.#options.credit() > 0 &&
              !dispatch.isBusy(queue.dispatcher) &&
              queue.dispatcher.hasNothingFor(this))
        : null,
    );
  }

  acknowledge(unacked: UnackedDelivery): void {
    if (unacked.isHeld) unacked.owner.settle(unacked);
  }

  release(unacked: UnackedDelivery): void {
    if (!unacked.isHeld) return;
    // A consumer that has stopped gives back what it has prefetched. One that takes single messages has no credit either.
    const isCounted =
      this.groupDeliveries.noteGivenBack(unacked) &&
      unacked.isQueued &&
      unacked.unstored === null &&
      (this.#options.credit() > 0 || this.groupDeliveries.unsettled === 1);
    const isFailure = isCounted && unacked.source.countRelease(unacked.number, this) >= RELEASES_MAX;
    unacked.owner.requeue(unacked, isFailure ? 'its consumers released it again and again' : null);
  }

  fail(unacked: UnackedDelivery, why: string | null, annotations?: Uint8Array, fault?: Fault): void {
    if (!unacked.isHeld) return;
    // The first may be the only one. If others follow as suspects, its last attempt is alone too.
    const isFirst = this.groupDeliveries.noteGivenBack(unacked);
    unacked.owner.requeue(unacked, why, annotations, isFirst && fault === 'shared' ? 'own' : fault);
  }

  retried(unacked: UnackedDelivery): void {
    unacked.owner.note('retried', unacked);
    unacked.source.failures += 1;
    this.#membership.queue.dispatcher.counters.redelivered += 1;
  }

  reject(unacked: UnackedDelivery, why: string, annotations?: Uint8Array, kind?: RejectionKind): void {
    if (unacked.isHeld) unacked.owner.refuse(unacked, why, annotations, kind);
  }

  expire(unacked: UnackedDelivery): void {
    if (unacked.isHeld) unacked.owner.expire(unacked);
  }

  cancel(): void {
    for (const unacked of this.groupDeliveries.takeExcess(0)) unacked.owner.requeue(unacked, null);
    this.#memory.sentAll();
    this.#membership.queue.dispatcher.onMemberLeft(this);
  }

  close(end: ConsumerEnd, which?: LostConsumer): void {
    if (!this.isAttached) return;
    const { dispatch, queue, leave } = this.#membership;
    this.consumer = null;
    this.#memory.sentAll();
    dispatch.forget(this);
    const held = this.groupDeliveries.takeUnacked();
    // Those of a transaction that is being committed must not return: it may already have removed them.
    const returned = held
      .filter(
        ({ unacked: { stage, isHeld } }) =>
          isHeld || (stage === 'transacted' && end !== 'clean' && end !== 'cancelled'),
      )
      .map(({ unacked, wasSent }) => ({ unacked, wasSent: wasSent && end !== 'clean' }));
    // A program that waits for its commit has only prefetched the others.
    const hasFailed = end === 'lost' && !held.some(({ unacked }) => unacked.stage === 'committing');
    queue.dispatcher.requeueUnacked(returned, hasFailed, which);
    const unsent = this.pendingQos0.splice(0);
    // A deleted queue has no members.
    if (!queue.members.has(this)) return;
    if (this.#options.mode === 'presettled') for (const { message } of unsent) queue.requeueUnsent(message);
    leave(this);
  }

  /** Number of messages that are assigned to the consumer and that it has not taken. */
  #untaken(): number {
    const { waiting, pending } = this.groupDeliveries;
    return waiting + pending + this.pendingQos0.length;
  }
}

function notForConsumers(address: string): never {
  throw new Error(`a consumer without a session got a message of ${address} outside its queue`);
}
