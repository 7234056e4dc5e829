/** The consumers of one channel, their prefetch, and the deliveries that wait for an outcome. Source: AMQP 0-9-1 §1.8.3. */
import { argumentOf, QUEUES } from '../../../base/index.ts';
import { DIRECT_REPLY_TO, type MethodOf } from '../../../core/amqp091/index.ts';
import type { ConsumerEnd, DeclaredQueueView, UnackedDelivery } from '../../../core/broker/index.ts';
import { temporaryDestination, type Destination } from '../../../core/translation/index.ts';
import type { ClientSession } from '../jms/client-session.ts';
import { Refusal } from '../jms/errors.ts';
import type { NamedNode } from '../jms/link.ts';
import { consume, openConsumer, whyNoConsumer, type Opening } from '../jms/open-link.ts';
import type { ClientTransaction } from '../jms/transactions.ts';
import { readArguments, warnOfUnknown } from './arguments.ts';
import { Consumer, type DeliveryLedger, type Outcome, type Terms } from './consumer.ts';
import { failedPrecondition, inQuotes, refused, violation } from './errors.ts';
import type { Answer, ChannelHost } from './host.ts';
import type { QueueMethods } from './queue-methods.ts';

/** `isTransacted`: it has an outcome that is not committed. */
type Delivery = {
  readonly tag: number;
  readonly consumer: Consumer;
  readonly unacked: UnackedDelivery;
  isTransacted: boolean;
};

const CONSUME_BYTES = 256;

export class Deliveries implements DeliveryLedger {
  readonly #host: ChannelHost;
  readonly #session: ClientSession;
  readonly #queues: QueueMethods;
  /** Includes those that are cancelled and still have deliveries. */
  readonly #all = new Set<Consumer>();
  readonly #byTag = new Map<string, Consumer>();
  /** Those for `basic.get`, by their queues. */
  readonly #polling = new Map<string, Consumer>();
  /** In the order of their tags. */
  readonly #unsettled = new Map<number, Delivery>();
  /** 0: no limit. */
  readonly #prefetch = { consumer: 0, channel: 0 };
  /** The deliveries that count for the prefetch of the channel. */
  #prefetched = 0;
  #lastTag = 0;
  #replies: Readonly<{ consumer: Consumer; key: string }> | null = null;

  constructor(host: ChannelHost, session: ClientSession, queues: QueueMethods) {
    this.#host = host;
    this.#session = session;
    this.#queues = queues;
  }

  /** The routing key for replies to this channel; null unless it consumes from direct reply-to. */
  get replyKey(): string | null {
    return this.#replies?.key ?? null;
  }

  creditFor(unsettled: number): number {
    const { consumer, channel } = this.#prefetch;
    return Math.max(
      Math.min((consumer || Infinity) - unsettled, (channel || Infinity) - this.#prefetched),
      0,
    );
  }

  add(consumer: Consumer, unacked: UnackedDelivery | null): number {
    const tag = (this.#lastTag += 1);
    if (unacked === null) return tag;
    this.#unsettled.set(tag, { tag, consumer, unacked, isTransacted: false });
    if (consumer.tag !== null) this.#prefetched += 1;
    return tag;
  }

  /** It also applies to the consumers that are running, because Celery expects that of every broker but RabbitMQ. */
  setPrefetch({ count, isGlobal }: MethodOf<'basic.qos'>): void {
    this.#prefetch[isGlobal ? 'channel' : 'consumer'] = count;
    for (const consumer of this.#byTag.values()) consumer.wake();
  }

  consume(method: MethodOf<'basic.consume'>, answer: Answer): void {
    const { client, virtualHost } = this.#host;
    const { broker, destinations, random } = client.context;
    const { queue: written, noAck, isExclusive } = method;
    const tag = method.consumerTag || `amq.ctag-${random.id()}`;
    if (this.#byTag.has(tag))
      return answer(violation('NOT_ALLOWED', `attempt to reuse consumer tag ${inQuotes(tag)}`));
    const all = readArguments(method.arguments);
    if (all instanceof Refusal) return answer(all);
    warnOfUnknown(client, all, ['x-cancel-on-ha-failover']);
    const onStart = (consumer: Consumer): void => {
      this.#byTag.set(tag, consumer);
      answer({ name: 'basic.consume-ok', consumerTag: tag });
    };
    const terms = { tag, written, noAck, isSole: isExclusive, onStart };
    if (written === DIRECT_REPLY_TO) return this.#consumeReplies(terms, answer);
    this.#queues.withQueue(written, answer, (before) => {
      destinations().declarations.expectConsumer(before);
      this.#queues.withQueue(written, answer, (queue) => {
        const dispatcher = broker.queue(queue.name)?.dispatcher;
        if (dispatcher?.hasSoleConsumer === true || (isExclusive && (dispatcher?.consumerCount ?? 0) > 0))
          return answer(
            refused('ACCESS_REFUSED', `${virtualHost.describe('queue', queue.name)} in exclusive use`),
          );
        const isSingle =
          argumentOf(queue.terms?.declaration?.arguments ?? [], 'x-single-active-consumer') === true;
        this.#open(queue, { ...terms, isSingleActive: isSingle || isExclusive }, answer);
      });
    });
  }

  cancel(tag: string): void {
    const consumer = this.#byTag.get(tag);
    if (consumer === undefined) return;
    this.#byTag.delete(tag);
    if (this.#replies?.consumer === consumer) this.#replies = null;
    consumer.cancel();
    this.#forgetIfClosed(consumer);
    this.#host.client.context.destinations().declarations.lifetimes.consumerLeft(consumer.queue);
  }

  get({ queue: written, noAck }: MethodOf<'basic.get'>, answer: Answer): void {
    this.#queues.withQueue(written, answer, (queue) => {
      this.#host.client.context.destinations().declarations.lifetimes.used(queue.name);
      const known = this.#polling.get(queue.name);
      if (known !== undefined) return known.get(noAck, answer);
      const onStart = (consumer: Consumer): void => {
        this.#polling.set(queue.name, consumer);
        consumer.get(noAck, answer);
      };
      this.#open(queue, { tag: null, written, noAck, onStart }, answer);
    });
  }

  /** Returns the refusal for a tag that is unknown. With `isMultiple`, 0 stands for all. */
  settle(
    tag: number,
    isMultiple: boolean,
    outcome: Outcome,
    transaction: ClientTransaction | null,
  ): Refusal | null {
    const last = this.#unsettled.get(tag);
    if (last?.isTransacted !== false && !(isMultiple && tag === 0))
      return failedPrecondition(`unknown delivery tag ${tag}`);
    for (const delivery of isMultiple || last === undefined ? this.#unsettled.values() : [last]) {
      if (transaction !== null && !delivery.isTransacted) this.#transact(delivery, outcome, transaction);
      else if (!delivery.isTransacted) {
        delivery.consumer.settle(delivery.unacked, outcome);
        this.#forget(delivery);
      }
      if (delivery === last) break;
    }
    return null;
  }

  /** `keepsQueues`: the server is the cause, so an auto-delete queue waits for its consumers. */
  close(end: ConsumerEnd, keepsQueues: boolean): void {
    const { lifetimes } = this.#host.client.context.destinations().declarations;
    for (const consumer of this.#all) consumer.close(end);
    if (keepsQueues) lifetimes.expectReturn();
    else for (const { queue } of this.#byTag.values()) lifetimes.consumerLeft(queue);
    for (const all of [this.#all, this.#byTag, this.#polling, this.#unsettled]) all.clear();
    this.#replies = null;
  }

  #consumeReplies(terms: Terms, answer: Answer): void {
    const { client } = this.#host;
    if (!terms.noAck) return answer(failedPrecondition('reply consumer cannot acknowledge. Set no-ack'));
    if (this.#replies !== null) return answer(failedPrecondition('reply consumer already set'));
    const id = client.context.random.id();
    const destination = temporaryDestination('temporaryTopic', id);
    const denied = client.addressing.checkTemporary(destination, 'receive') ?? this.#whyNoConsumer();
    if (denied !== null) return answer(denied);
    const onStart = (consumer: Consumer): void => {
      this.#replies = { consumer, key: `${DIRECT_REPLY_TO}.${id}` };
      terms.onStart(consumer);
    };
    const { request, opening } = this.#requestFor(destination, { ...terms, onStart }, answer);
    consume(client, request, { destination, handle: null }, opening);
  }

  #open({ name }: DeclaredQueueView, terms: Terms, answer: Answer): void {
    const limit = this.#whyNoConsumer();
    if (limit !== null) return answer(limit);
    const { request, opening } = this.#requestFor(
      { kind: 'queue', address: QUEUES + name, name },
      terms,
      answer,
    );
    openConsumer(this.#host.client, request, opening);
  }

  #whyNoConsumer(): Refusal | null {
    const { client } = this.#host;
    return whyNoConsumer(client) ?? client.whyNoLink(CONSUME_BYTES);
  }

  #requestFor(destination: Destination, terms: Terms, answer: Answer) {
    let consumer: Consumer | null = null;
    const create = (node: NamedNode): Consumer => {
      consumer = new Consumer(this.#host, this, this.#session, node, {
        ...terms,
        commandBytes: CONSUME_BYTES,
      });
      this.#all.add(consumer);
      return consumer;
    };
    const opening: Opening = {
      isWanted: () => true,
      refuse: answer,
      onDeleted: () => (consumer ? this.#onDeleted(consumer) : undefined),
    };
    return {
      request: { destination, selector: null, isNoLocal: false, subscription: null, create },
      opening,
    };
  }

  /** The tags of its deliveries stay valid. */
  #onDeleted(consumer: Consumer): void {
    const { tag, queue } = consumer;
    this.#all.delete(consumer);
    if (this.#polling.get(queue) === consumer) this.#polling.delete(queue);
    consumer.close('interrupted');
    if (tag === null || this.#byTag.get(tag) !== consumer) return;
    this.#byTag.delete(tag);
    if (this.#host.wantsCancel) this.#host.send({ name: 'basic.cancel', consumerTag: tag, noWait: true });
  }

  /** After a rollback, the client still has the message. */
  #transact(delivery: Delivery, outcome: Outcome, transaction: ClientTransaction): void {
    const { consumer, unacked } = delivery;
    const reopen = (): boolean => {
      delivery.isTransacted = false;
      return !consumer.isClosed;
    };
    delivery.isTransacted = true;
    transaction.addUnsettled({
      link: consumer,
      unacked,
      addTo: (work) => consumer.addTo(work, unacked, outcome),
      committed: (isAccepted) => {
        if (!isAccepted) return void reopen();
        consumer.onCommitted(outcome);
        this.#forget(delivery);
      },
      reopen,
    });
  }

  #forget({ tag, consumer }: Delivery): void {
    this.#unsettled.delete(tag);
    this.#forgetIfClosed(consumer);
    if (consumer.tag === null) return;
    this.#prefetched -= 1;
    if (this.#prefetched === this.#prefetch.channel - 1)
      for (const other of this.#byTag.values()) other.wake();
  }

  #forgetIfClosed(consumer: Consumer): void {
    if (consumer.isClosed) this.#all.delete(consumer);
  }
}
