/** A STOMP subscription: a consumer or a browser. Source: STOMP 1.2, "SUBSCRIBE", "ACK", "NACK". */
import { QUEUES } from '../../../base/index.ts';
import type { ConsumedMessage, ConsumerEnd, UnackedDelivery } from '../../../core/broker/index.ts';
import {
  badFrame,
  encodeStompFrame,
  toStomp,
  type StompFrame,
  type StompVersion,
} from '../../../core/stomp/index.ts';
import { writtenAddress } from '../../../core/translation/index.ts';
import type { Transaction } from '../destinations.ts';
import type { ClientSession } from '../jms/client-session.ts';
import { JmsConsumer, NOT_PROCESSED, rejectionText } from '../jms/consumer.ts';
import type { Refusal } from '../jms/errors.ts';
import type { JmsClient } from '../jms/jms-client.ts';
import type { NamedNode } from '../jms/link.ts';
import type { ClientTransaction } from '../jms/transactions.ts';
import type { Addresses } from './addresses.ts';
import type { StompOptions } from './options.ts';

const ACK_MODES = ['auto', 'client', 'client-individual'] as const;
/** Without acknowledgements, this only limits what is assigned at a time. */
const PREFETCH = 100;

/** `ids`: the values of its headers `ack` and `message-id`. */
export type Delivery = {
  readonly subscription: Subscription;
  readonly unacked: UnackedDelivery;
  readonly ids: readonly string[];
  isTransacted: boolean;
};
export type Outcome = 'acknowledge' | 'fail' | 'reject';

export type SubscriptionHost = Readonly<{
  client: JmsClient;
  session: ClientSession;
  version: StompVersion;
  options: StompOptions;
  addresses: Addresses;
  /** The deliveries of all subscriptions by each of their IDs. Several subscriptions can get the same message. */
  deliveries: Map<string, Set<Delivery>>;
  fail: (why: Refusal) => void;
}>;

/** Throws `WireError`. */
export function termsOf(frame: StompFrame) {
  const ack = ACK_MODES.find((mode) => mode === (frame.get('ack')?.trim() ?? 'auto'));
  if (ack === undefined)
    throw badFrame('an unknown value of the header ack', `Use one of ${ACK_MODES.join(', ')}`);
  const windowBytes = frame.integer('consumer-window-size');
  const prefetch =
    frame.integer('activemq.prefetchSize', 'prefetch-count') ?? (windowBytes === undefined ? PREFETCH : -1);
  // 0 means no limit in RabbitMQ, and one at a time in ActiveMQ.
  const isUnlimited = prefetch < 0 || frame.integer('prefetch-count') === 0;
  return {
    id: frame.get('id') ?? null,
    commandBytes: frame.bytes,
    headers: frame.headers.filter(([name]) => name !== 'receipt'),
    destination: frame.need('destination').trim(),
    selector: frame.get('selector', 'activemq.selector') ?? '',
    ack,
    prefetch: isUnlimited ? 2 ** 31 : Math.max(prefetch, 1),
    windowBytes: windowBytes === undefined || windowBytes < 0 ? Infinity : windowBytes,
    isBrowser: frame.flag('browser', 'activemq.browser') === true,
    isSingleActive: frame.flag('activemq.exclusive', 'x-single-active-consumer') === true,
  };
}

type Terms = Readonly<ReturnType<typeof termsOf>>;

export class Subscription extends JmsConsumer {
  readonly terms: Terms;
  readonly #host: SubscriptionHost;
  readonly #onStart: (subscription: Subscription) => void;
  /** The oldest first. */
  readonly #unacked = new Set<Delivery>();
  /** Those of them that no transaction has. */
  readonly #window = { messages: 0, bytes: 0 };
  #hasBegun = false;

  constructor(
    host: SubscriptionHost,
    node: NamedNode,
    terms: Terms,
    onStart: (subscription: Subscription) => void,
  ) {
    const { id, destination, isBrowser, isSingleActive, commandBytes } = terms;
    super(host.client, host.session, node, {
      name: id ?? destination,
      address: destination,
      mode: isBrowser ? 'browse' : 'acknowledge',
      isSingleActive,
      commandBytes,
    });
    this.terms = terms;
    this.#host = host;
    this.#onStart = onStart;
  }

  /** It delivers from now on. */
  begin(): void {
    this.#hasBegun = true;
    this.client.schedule(this);
  }

  end(why: Refusal): void {
    this.close('interrupted');
    this.#host.fail(why);
  }

  /** In the mode `client`, the outcome also applies to all earlier messages. */
  settle(last: Delivery, outcome: Outcome, transaction: ClientTransaction | null): void {
    const named: Delivery[] = [];
    for (const delivery of this.terms.ack === 'client' ? this.#unacked : [last]) {
      if (!delivery.isTransacted) named.push(delivery);
      if (delivery === last) break;
    }
    for (const delivery of named) {
      if (transaction !== null) {
        this.#transact(delivery, outcome, transaction);
        continue;
      }
      this.#forget(delivery);
      if (outcome === 'fail') this.fail(delivery.unacked, NOT_PROCESSED, named.length > 1 ? 'shared' : 'own');
      else if (outcome === 'acknowledge') this.member?.acknowledge(delivery.unacked);
      else this.member?.reject(delivery.unacked, rejectionText(), undefined, 'retriable');
    }
    this.client.schedule(this);
  }

  override close(end: ConsumerEnd): void {
    for (const delivery of this.#unacked) this.#forget(delivery);
    super.close(end);
  }

  protected override started(): void {
    this.#onStart(this);
  }

  protected get credit(): number {
    const { ack, prefetch, windowBytes } = this.terms;
    const { messages, bytes } = this.#window;
    if (!this.#hasBegun) return 0;
    if (ack === 'auto') return PREFETCH;
    return messages > 0 && bytes >= windowBytes ? 0 : Math.max(prefetch - messages, 0);
  }

  protected get unsettled(): number {
    return this.#unacked.size;
  }

  protected get isDraining(): boolean {
    return this.terms.isBrowser;
  }

  protected drained(): void {
    if (!this.isDraining) return;
    const { id, destination } = this.terms;
    const headers = { subscription: id, destination, 'message-id': '0', browser: 'end' };
    this.client.connection.write(encodeStompFrame(this.#host.version, 'MESSAGE', Object.entries(headers)));
    this.stop('clean');
  }

  protected send({ message, deliveryCount, unacked }: ConsumedMessage, now: number): void {
    const { client, version, addresses, deliveries } = this.#host;
    const [{ naming }, { headers }] = [client.addressing, client.context.broker];
    const isFromTopic = !message.address.startsWith(QUEUES);
    const { jms } = client.context.conversions.of(
      message,
      { now, naming, headers, isTextual: true },
      isFromTopic,
    );
    // It names the connection, so that an acknowledgement from before a failover is unknown.
    const ackId = `${client.sender.connection.toString(36)}-${client.delivered}`;
    const sentId = jms.isFromJms && /^[!-~]{1,256}$/.test(jms.messageId ?? '') ? jms.messageId : null;
    const messageId = sentId ?? headers.messageId(message.opId) ?? ackId;
    const sentTo =
      message.address === this.node.destination?.address
        ? null
        : addresses.write(writtenAddress(message.address, naming));
    const isTopic = this.node.destination?.kind === 'topic';
    const own = {
      subscription: this.terms.id,
      destination: (isTopic ? sentTo : null) ?? this.terms.destination,
      'original-destination':
        (isTopic ? null : sentTo) ??
        (jms.originalDestination ? addresses.write(jms.originalDestination) : null),
      'message-id': messageId,
      'amqp-message-id':
        jms.messageId === messageId ? null : (jms.messageId?.replace('ID:AMQP_NO_PREFIX:', '') ?? null),
      ack: version === '1.2' && this.terms.ack !== 'auto' ? ackId : null,
      redelivered: deliveryCount > 0 ? 'true' : null,
    };
    client.connection.writePieces(
      toStomp(jms, version, own, addresses.write, this.#host.options.messageTypes),
    );
    if (unacked === null) return;
    if (this.terms.ack === 'auto') return this.member?.acknowledge(unacked);
    const delivery = { subscription: this, unacked, ids: [ackId, messageId], isTransacted: false };
    this.#unacked.add(delivery);
    this.#count(delivery, 1);
    for (const id of delivery.ids)
      deliveries.set(id, (deliveries.get(id) ?? new Set<Delivery>()).add(delivery));
  }

  /** After an ABORT the client still has the message, as in ActiveMQ and RabbitMQ. */
  #transact(delivery: Delivery, outcome: Outcome, transaction: ClientTransaction): void {
    const reopen = (): boolean => {
      delivery.isTransacted = false;
      this.#count(delivery, 1);
      return this.member !== null;
    };
    delivery.isTransacted = true;
    this.#count(delivery, -1);
    transaction.addUnsettled({
      link: this,
      unacked: delivery.unacked,
      addTo: (work) => apply(outcome, delivery, work),
      committed: (isAccepted) => (isAccepted ? this.#forget(delivery) : void reopen()),
      reopen,
    });
  }

  #count({ unacked }: Delivery, sign: 1 | -1): void {
    this.#window.messages += sign;
    this.#window.bytes += sign * unacked.bytes;
  }

  #forget(delivery: Delivery): void {
    const { deliveries } = this.#host;
    if (this.#unacked.delete(delivery) && !delivery.isTransacted) this.#count(delivery, -1);
    for (const id of delivery.ids)
      if (deliveries.get(id)?.delete(delivery) === true && deliveries.get(id)?.size === 0)
        deliveries.delete(id);
  }
}

function apply(outcome: Outcome, { unacked }: Delivery, target: Transaction): void {
  if (outcome === 'acknowledge') target.acknowledge(unacked);
  else target[outcome](unacked, outcome === 'fail' ? NOT_PROCESSED : rejectionText());
}
