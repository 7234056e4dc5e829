/** Publishes the messages of one channel, and answers with returns and confirms. Source: AMQP 0-9-1 §1.8.3.7; PROTOCOL.md §2 Ack. */
import {
  isDefaultExchange,
  ownCopy,
  QUEUES,
  rejectsPublish,
  routedAddress,
  type Publication,
} from '../../../base/index.ts';
import {
  DIRECT_REPLY_TO,
  Properties,
  REPLY,
  replyAddressOf,
  storedSections,
  ttlOf,
  type Content,
  type MethodOf,
} from '../../../core/amqp091/index.ts';
import type { Rejection, Submission } from '../../../core/broker/index.ts';
import { kindOfAddress, type Destination } from '../../../core/translation/index.ts';
import { messageTooLarge, Refusal, unsupported } from '../jms/errors.ts';
import type { SendQueue } from '../jms/send-queue.ts';
import type { ClientTransaction } from '../jms/transactions.ts';
import { failedPrecondition, inQuotes, refused, withReply } from './errors.ts';
import type { ChannelHost } from './host.ts';

const NO_IMMEDIATE = withReply(
  'NOT_IMPLEMENTED',
  unsupported('the flag immediate', 'Give the message an expiration of 0'),
);
const NO_COPIES = unsupported('the headers CC and BCC', 'Publish the message with each key, or add bindings');
const NO_REPLY_CONSUMER = failedPrecondition(
  `fast reply consumer does not exist. First consume from ${DIRECT_REPLY_TO} on this channel`,
);
const AFTER_REFUSAL = failedPrecondition('an earlier message of the channel was refused');

/** Where the messages with one exchange and key go. `queue`: the one that the key names. `publication`: what they must remember. */
type Route = Readonly<{
  written: Publication;
  exchange: string;
  queue: string | null;
  destination: Destination;
  publication: Publication | undefined;
}>;

export class Publisher {
  readonly #host: ChannelHost;
  readonly #sends: SendQueue;
  #lastRoute: Route | null = null;
  /** The number of the last message; null unless the channel has confirms. */
  #published: number | null = null;
  /** The confirms that one frame will carry: its number, and how many they are. */
  readonly #unsent = { through: 0, count: 0 };
  /** Once a message without a confirm is refused, no later one may overtake it. */
  #hasRefused = false;

  constructor(host: ChannelHost, sends: SendQueue) {
    this.#host = host;
    this.#sends = sends;
  }

  get hasConfirms(): boolean {
    return this.#published !== null;
  }

  beginConfirms(): void {
    this.#published ??= 0;
  }

  /** Sends the confirms so far. */
  flush(): void {
    const { through, count } = this.#unsent;
    this.#unsent.count = 0;
    if (count > 0) this.#host.send({ name: 'basic.ack', tag: through, isMultiple: count > 1 });
  }

  /** Returns the reason for closing the channel. `replyKey`: see `Deliveries`. Throws `WireError`. */
  publish(
    method: MethodOf<'basic.publish'>,
    { properties: bytes, size, body: sent }: Content,
    replyKey: string | null,
    transaction: ClientTransaction | null,
  ): Refusal | null {
    const { client, flow, virtualHost } = this.#host;
    const { amqp, traffic, pairClock } = client.context;
    const sentAt = pairClock.now();
    traffic.messagesIn += 1;
    traffic.payloadIn += size;
    if (sent === null) return messageTooLarge(size, amqp.messageSizeMax);
    client.connection.traffic.received(size, sentAt);
    if (method.isImmediate) return NO_IMMEDIATE;
    const route = this.#routeOf(method);
    // A view would keep the bytes of other clients in memory while it waits.
    const isKept = transaction !== null ? method.isMandatory : this.#sends.waitsForSpace;
    const body = isKept ? ownCopy(sent) : sent;
    const properties =
      this.#whyNotRouted(route) ?? this.#checked(new Properties(isKept ? ownCopy(bytes) : bytes), replyKey);
    if (properties instanceof Refusal) return properties;
    const onUnrouted = method.isMandatory ? this.#returner(method, properties, body) : this.#countUnrouted;
    const isReply = route.destination.kind !== 'queue';
    const terms = { isAwaited: !isReply, isTransacted: transaction !== null, publication: route.publication };
    const admit = (): readonly Submission[] | Refusal => {
      if (this.#hasRefused) return AFTER_REFUSAL;
      if (isReply && !client.context.broker.hasRecipients(route.destination.address)) {
        onUnrouted();
        return [];
      }
      const wallTime = Math.round(pairClock.toWall(sentAt));
      const sections = storedSections(properties, body, {
        prefix: virtualHost.prefix,
        naming: client.addressing.storedNaming,
        wallTime,
      });
      const admitted = this.#sends.rules.admit(sections, sentAt, terms, route.destination);
      // Programs retry a message by publishing it again with its headers, so none of them is a duplicate ID.
      return admitted instanceof Refusal
        ? admitted
        : [{ content: admitted.content, duplicateId: null, onUnrouted }];
    };
    if (transaction !== null) {
      if (isKept) transaction.reserve(size + bytes.length);
      return transaction.send(admit());
    }
    const number = this.#published === null ? null : (this.#published += 1);
    if (number === null) this.#host.onUnconfirmed();
    const done = (why: Refusal | null): void =>
      this.#onOutcome(number, isReply && why?.reason === 'notFound' ? null : why);
    const mayWait = (full: Rejection): boolean => {
      // A close waits for this message.
      if (!this.#host.isOpen()) client.context.clock.soon(() => this.#sends.limitWait());
      return !this.isRejected(full) || number === null;
    };
    flow.enqueue(this.#sends, { bytes: size + bytes.length, admit, mayWait, done });
    return null;
  }

  /** Call this when messages have found no space. Returns true if a full queue has asked that its publishers be told. */
  isRejected({ queues = [] }: Rejection): boolean {
    const { broker, clock, destinations } = this.#host.client.context;
    let isRejected = false;
    for (const name of queues)
      if (rejectsPublish(broker.queues.get(name)?.terms?.declaration?.arguments ?? [])) isRejected = true;
      // That may end this very connection.
      else clock.soon(() => destinations().declarations.lifetimes.onFull(name));
    return isRejected;
  }

  #onOutcome(number: number | null, why: Refusal | null): void {
    if (why !== null && number === null) {
      this.#host.client.context.traffic.discarded += 1;
      this.#hasRefused = true;
      this.#host.fail(
        why.reason === 'limit' && !why.isPermanent ? withReply('RESOURCE_ERROR', why) : why,
        'basic.publish',
      );
    }
    if (number === null) return;
    if (why !== null) {
      this.#host.client.report(why);
      this.flush();
      return this.#host.send({ name: 'basic.nack', tag: number });
    }
    this.#unsent.through = number;
    if ((this.#unsent.count += 1) === 1) this.#host.flushLater(this);
  }

  readonly #countUnrouted = (): void => void (this.#host.client.context.traffic.unrouted += 1);

  #returner({ exchange, key }: MethodOf<'basic.publish'>, { bytes }: Properties, body: Buffer): () => void {
    return () => {
      this.#countUnrouted();
      this.#host.send(
        { name: 'basic.return', code: REPLY.NO_ROUTE, text: 'NO_ROUTE', exchange, key },
        { properties: bytes, body },
      );
    };
  }

  #routeOf(written: Publication): Route {
    const last = this.#lastRoute;
    if (last?.written.key === written.key && last.written.exchange === written.exchange) return last;
    const { virtualHost } = this.#host;
    const { key } = written;
    const exchange = virtualHost.exchange(written.exchange);
    const isDefault = isDefaultExchange(exchange);
    const reply = isDefault ? replyAddressOf(key) : null;
    const address = reply ?? routedAddress({ exchange, key });
    const kind = reply === null ? 'queue' : kindOfAddress(reply);
    const destination = {
      kind,
      address,
      name: kind === 'temporaryQueue' ? address.slice(QUEUES.length) : address,
    };
    const queue = isDefault && reply === null ? virtualHost.queue(key) : null;
    // Without one, a message counts as sent to its queue through the default exchange.
    const publication = queue === null ? { exchange, key } : undefined;
    return (this.#lastRoute = { written, exchange, queue, destination, publication });
  }

  #whyNotRouted({ exchange, queue, destination }: Route): Refusal | null {
    const {
      client: { addressing, context },
      virtualHost,
    } = this.#host;
    if (queue !== null) return addressing.checkQueue(queue, 'send');
    if (destination.kind !== 'queue') return addressing.checkTemporary(destination, 'send');
    const found = addressing.checkExchange(exchange, 'send') ?? context.broker.exchanges.get(exchange);
    if (found === null || found instanceof Refusal)
      return found ?? virtualHost.notFound('exchange', exchange);
    return found.isInternal
      ? refused('ACCESS_REFUSED', `cannot publish to internal ${virtualHost.describe('exchange', exchange)}`)
      : null;
  }

  /** Returns the properties to store. */
  #checked(properties: Properties, replyKey: string | null): Properties | Refusal {
    const { owner, userIdRule, connection, context } = this.#host.client;
    // A pair without users takes any name for a login.
    const login =
      owner.user ?? (context.broker.access.userCount === 0 ? connection.login.sent.userName : null) ?? '';
    const { userId, expiration = '', replyTo } = properties.values;
    if (userId !== undefined && userId !== login && userIdRule?.isTrusted !== true)
      return failedPrecondition(
        `user_id property set to ${inQuotes(userId)} but authenticated user was ${inQuotes(login)}`,
      );
    if (ttlOf(properties) === null)
      return failedPrecondition(
        `invalid expiration ${inQuotes(expiration)}: it must be a number of milliseconds`,
      );
    if (properties.headers.has('CC') || properties.headers.has('BCC')) return NO_COPIES;
    if (replyTo !== DIRECT_REPLY_TO) return properties;
    return replyKey === null ? NO_REPLY_CONSUMER : new Properties(properties.with({ replyTo: replyKey }));
  }
}
