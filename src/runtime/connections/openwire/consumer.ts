/**
 * An OpenWire consumer or browser. Its client redelivers by itself after a rollback, with its own delays and limit. So the
 * server hears of a failure only when the client gives up on a message, or closes. Source: docs/clients/openwire.md.
 */
import { turnsOf, type Cancel } from '../../../base/index.ts';
import {
  ALREADY_RECEIVED,
  type ConsumedMessage,
  type ConsumerEnd,
  type LostConsumer,
  type Message,
  type UnackedDelivery,
} from '../../../core/broker/index.ts';
import { ACK, deliveryIdOf, readable, toOpenWire, type CommandOf } from '../../../core/openwire/index.ts';
import { toJms, writtenAddress, writtenText } from '../../../core/translation/index.ts';
import type { ClientSession } from '../jms/client-session.ts';
import { JmsConsumer, NOT_PROCESSED, rejectionText } from '../jms/consumer.ts';
import { jmsErrors, type Refusal } from '../jms/errors.ts';
import type { LinkNode } from '../jms/link.ts';
import type { ClientTransaction } from '../jms/transactions.ts';
import { Deliveries, type Delivery } from './deliveries.ts';
import type { OpenWireHost } from './host.ts';

/** About what a dispatch adds to a stored message. */
const DISPATCH_BYTES = 512;
const SEARCHED_PER_STEP = 500;
const TIMER_MS_MAX = 2 ** 31 - 1;
/** In place of the last delivery that the program has seen. */
const NOT_KNOWN = -2;

type Ack = CommandOf<'MessageAck'>;
type Events = Readonly<{ accept: (consumer: Consumer) => void; end: (why: Refusal) => void }>;

export class Consumer extends JmsConsumer {
  readonly #host: OpenWireHost;
  readonly #info: CommandOf<'ConsumerInfo'>;
  readonly #events: Events;
  readonly #deliveries = new Deliveries((count) =>
    turnsOf(this.client.context.clock).count(count / SEARCHED_PER_STEP),
  );
  #prefetch: number;
  /** Without a prefetch, the client asks for each message. `isOver`: it waits only if one is there. */
  #pull: { isOver: boolean; cancel?: Cancel } | null = null;
  #pullTimeoutMs = -1;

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
    });
    this.#host = host;
    this.#info = info;
    this.#events = events;
    this.#prefetch = info.prefetch;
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
    if (this.#prefetch > 0) return;
    if (this.member === null) return this.drained();
    const { context } = this.client;
    this.#endPull();
    this.#pull = { isOver: timeoutMs < 0 };
    this.#pullTimeoutMs = timeoutMs;
    if (timeoutMs > 0)
      this.#pull.cancel = context.clock.after(Math.min(timeoutMs, TIMER_MS_MAX), () => {
        this.#pull = { isOver: true };
        this.options.onReady();
        context.deliverReady();
      });
    this.client.schedule(this);
  }

  /** Returns false if it names messages that this consumer does not have, or not in this order. */
  acknowledge(ack: Ack, transaction: ClientTransaction | null): boolean {
    this.client.schedule(this);
    if (ack.ackType === ACK.delivered || this.#info.isBrowser) {
      if (ack.last !== null) this.#deliveries.passThrough(ack.last);
      return true;
    }
    const { named, isComplete } = this.#deliveries.namedBy(ack);
    for (const delivery of named) {
      const { unacked, isTransacted } = delivery;
      if (unacked === null || (isTransacted && transaction !== null)) continue;
      delivery.isSeen = true;
      this.#deliveries.prefetched.delete(delivery);
      if (transaction !== null) this.#transact(delivery, unacked, transaction);
      else if (ack.ackType === ACK.redelivered) this.member?.retried(unacked);
      else {
        this.#deliveries.delete(delivery);
        if (ack.ackType === ACK.poison) this.#poison(unacked, ack.cause?.message ?? undefined);
        else if (ack.ackType === ACK.expired) this.member?.expire(unacked);
        else this.member?.acknowledge(unacked);
      }
    }
    return isComplete;
  }

  /**
   * The client closes the consumer. The messages that its program has seen have failed once. `lastSeen`: the last of them.
   * Unless `isAlone`, that may be a delivery to another consumer, and then earlier ones are only marked.
   */
  remove(lastSeen: number, isAlone: boolean): void {
    const { all } = this.#deliveries;
    const isCertain = isAlone || all.has(lastSeen);
    const earlier = [...all.values()].filter(
      ({ id, isSeen, isTransacted }) => !isTransacted && (isSeen || id.brokerSequence <= lastSeen),
    );
    const seen = earlier.filter(({ isSeen }) => isSeen || isCertain);
    for (const { unacked } of seen)
      if (unacked !== null) this.fail(unacked, NOT_PROCESSED, seen.length > 1 ? 'shared' : 'own');
    this.close(lastSeen === NOT_KNOWN || seen.length < earlier.length ? 'cancelled' : 'clean');
  }

  protected override started(): void {
    this.client.schedule(this);
    this.#events.accept(this);
  }

  protected get credit(): number {
    return this.#pull === null ? Math.max(this.#prefetch - this.#deliveries.prefetched.size, 0) : 1;
  }

  protected override get canSend(): boolean {
    return !this.#host.switchover.holds(this.options.onReady) && this.credit > 0;
  }

  protected get unsettled(): number {
    return this.#deliveries.all.size;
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
    this.#endPull();
    super.stop(end, which);
  }

  protected send({ message, deliveryCount, failures, unacked }: ConsumedMessage, now: number): void {
    const host = this.#host;
    const { addressing, context, sender } = this.client;
    const [{ naming }, { headers }] = [addressing, context.broker];
    const { consumerId, destination: own } = this.#info;
    const jms = toJms(message, { now, naming, headers, isTextual: false });
    const sequence = host.nextSequence();
    const id = deliveryIdOf(
      jms,
      () => headers.messageId(message.opId) ?? `ID:lockstep:${sender.connection}:${this.client.delivered}:0`,
      sequence,
    );
    const sentTo =
      message.address === this.node.destination?.address ? null : writtenAddress(message.address, naming);
    // The client looks for repeats by this name, so each queue of a topic must have its own.
    const [destination, original] = own.kind === 'topic' ? [readable(sentTo) ?? own, null] : [own, sentTo];
    if (jms.replyTo !== null) host.announce(jms.replyTo);
    this.#deliveries.add(id, unacked);
    this.#endPull();
    const converted = toOpenWire(jms, {
      id,
      destination,
      original,
      redeliveries: deliveryCount,
      mayBeUnseen: deliveryCount > failures,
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

  #transact(delivery: Delivery, unacked: UnackedDelivery, transaction: ClientTransaction): void {
    const reopen = (): boolean => {
      delivery.isTransacted = false;
      return this.member !== null;
    };
    delivery.isTransacted = true;
    transaction.addUnsettled({
      link: this,
      addTo: (work) => work.acknowledge(unacked),
      committed: (isAccepted) => (isAccepted ? this.#deliveries.delete(delivery) : void reopen()),
      reopen,
    });
  }

  #poison(unacked: UnackedDelivery, cause: string | undefined): void {
    const { session, client, member } = this;
    // The client says this even if its program has not finished the message, so it is no acknowledgement.
    if (cause?.includes('Suppressing duplicate delivery') === true) {
      client.context.traffic.repeats += 1;
      client.warn('LS_OPENWIRE_REPEAT', jmsErrors.LS_OPENWIRE_REPEAT(this.#info.destination.name));
      member?.reject(unacked, ALREADY_RECEIVED);
      // Its program is still waiting, and the client does not ask again.
      if (this.#pull === null) this.pull(this.#pullTimeoutMs);
    } else if (session.lacksSpace || session.sendRefusal?.isPermanent === false)
      this.fail(unacked, NOT_PROCESSED, 'own');
    else if (session.sendRefusal !== null)
      member?.reject(unacked, `its transactions were refused: ${session.sendRefusal.text}`);
    // The whole policy would push the program's exception out of the text.
    else
      member?.reject(
        unacked,
        rejectionText(cause?.replace(/:\s?RedeliveryPolicy \{.{0,2000}?\}/, '').replace(', cause:null', '')),
      );
  }

  #endPull(): void {
    this.#pull?.cancel?.();
    this.#pull = null;
  }
}
