/**
 * Fetches messages from a queue of another broker into one here. A message is accepted after its commit, and until then
 * the other broker keeps it. None is rejected, because brokers drop those: one that can't enter the queue becomes a dead
 * letter here.
 */
import type { Cancel } from '../../../../base/index.ts';
import {
  ACCEPTED,
  AmqpViolation,
  type IncomingDelivery,
  type IncomingLink,
} from '../../../../core/amqp/index.ts';
import {
  DEAD_LETTER_FORMS,
  deadLetterQueueOf,
  NO_PROPERTIES,
  queueAddress,
  type MessageContent,
  type Sender,
  namedActor,
} from '../../../../core/broker/index.ts';
import {
  contentAt,
  hopOf,
  hopsAfter,
  readAmqpMessage,
  withDelay,
  withStoredHops,
  type Naming,
} from '../../../../core/translation/index.ts';
import type {
  Admission,
  ConnectionContext,
  Intake,
  IntakeMessage,
  IntakeObstacle,
  IntakeSource,
} from '../../../../runtime/connections/index.ts';
import { sizeOf } from '../../../../runtime/queues/index.ts';
import { inFlightMaxOf, type ForwardFailure } from '../../core/index.ts';
import type { ForwardLinkDeps } from '../forward-link.ts';
import type { AmqpBrokerConnection } from './amqp-connection.ts';
import { waitFailure } from './failures.ts';
import { FetchSpace } from './fetch-space.ts';
import { isRabbitMq3, streamFailure } from './rabbitmq.ts';
import { LOOP } from './transfer-encoder.ts';

/** Above this size of the messages that wait for their commit, nothing more is read. */
const HELD_BYTES_MAX = 4 * 1024 * 1024;
/** How often the space in the queue is checked: while there is none, and otherwise. */
const [SHORT_CHECK_MS, CHECK_MS] = [20, 1_000] as const;
/** An obstacle is reported when it has lasted this long. */
const REPORT_MS = 1_000;

type Fetched = IntakeMessage & Readonly<{ delivery: IncomingDelivery }>;

export type AmqpFetcherDeps = Readonly<{
  link: ForwardLinkDeps;
  connection: AmqpBrokerConnection;
  context: ConnectionContext;
  admission: Admission;
  intake: Intake;
  naming: Naming;
  messageSizeMax: number;
  /** The queue here. */
  queue: string;
}>;

export class AmqpFetcher implements IntakeSource<Fetched> {
  readonly waiting: Fetched[] = [];
  readonly sender: Sender;
  readonly #deps: AmqpFetcherDeps;
  readonly #incoming: IncomingLink;
  readonly #hop: string;
  readonly #fetchSpace: FetchSpace;
  /** The messages that wait or are being committed. */
  #held = 0;
  #heldBytes = 0;
  /** The size of recent messages, by which `HELD_BYTES_MAX` is converted to credit. */
  #usualBytes = HELD_BYTES_MAX;
  /** Why the oldest waiting message can't be stored. */
  #obstacle: ForwardFailure | null = null;
  #workedAt: number;
  #cancelCheck: Cancel = () => undefined;
  #onDrained: (() => void) | null = null;
  #isStopped = false;

  constructor(deps: AmqpFetcherDeps, incoming: IncomingLink) {
    const { pair, target, reader, clock } = deps.link;
    this.#deps = deps;
    this.#incoming = incoming;
    this.#hop = hopOf(pair, target.name, 'fetch');
    this.#workedAt = clock.now();
    this.#fetchSpace = new FetchSpace(deps.context.broker, deps.link.metadata, deps.queue);
    const client = { actor: namedActor('forward', target.name) };
    this.sender = { container: reader.clientId, connection: 0, window: 0, client };
    incoming.accept({}, { message: (delivery) => this.#receive(delivery), detached: () => undefined });
    this.#updateCredit();
  }

  /** Stores nothing more. Calls `done` when the proposed messages are accepted, or the link has ended. */
  drain(done: () => void): void {
    this.#onDrained = done;
    this.#free(this.waiting.splice(0));
    this.#updateCredit();
  }

  end(failure: ForwardFailure | null): ForwardFailure | null {
    this.#isStopped = true;
    this.waiting.length = 0;
    this.#cancelCheck();
    this.#onDrained?.();
    return failure;
  }

  stored(messages: readonly Fetched[]): void {
    if (this.#isStopped) return;
    const { link } = this.#deps;
    this.#obstacle = null;
    this.#workedAt = link.clock.now();
    // Otherwise the link would renew its credit for space that these messages have taken.
    this.#incoming.setCapacity(0);
    for (const { delivery } of messages) this.#incoming.settle(delivery, ACCEPTED);
    for (const { content } of messages) this.#fetchSpace.onStored(sizeOf(content));
    link.onFetched(messages.length);
    this.#free(messages);
    this.#updateCredit();
  }

  blocked({ delivery, content, deadLetterQueue }: Fetched, obstacle: IntakeObstacle): number {
    const { link, queue } = this.#deps;
    if (obstacle === 'full' && !link.isHoldingBack())
      this.#fetchSpace.onFull(deadLetterQueue ?? queue, sizeOf(content));
    if (obstacle === 'tooLarge' && deadLetterQueue === undefined)
      this.waiting[0] = this.#deadLetter(delivery, content, 'it is larger than the sizeMax of the queue');
    else this.#obstacle = obstacleFailure(obstacle, deadLetterQueue ?? queue);
    return Infinity;
  }

  #receive(delivery: IncomingDelivery): void {
    // The other broker gets it back when the connection ends.
    if (this.#onDrained !== null) return;
    const { connection, link } = this.#deps;
    const failure = streamFailure(connection, link.target.forward.fetch.from, delivery.payload);
    if (failure !== null) return connection.fail(failure);
    const { length } = delivery.payload;
    this.#held += 1;
    this.#heldBytes += length;
    this.#usualBytes = (this.#usualBytes + length) / 2;
    const fetched = this.#admit(delivery);
    this.#fetchSpace.onArrived(sizeOf(fetched.content));
    this.waiting.push(fetched);
    this.#deps.intake.schedule(this);
    this.#deps.connection.pause(this.#heldBytes > HELD_BYTES_MAX);
  }

  #admit(delivery: IncomingDelivery): Fetched {
    const { link, context, connection, admission, naming, messageSizeMax, queue } = this.#deps;
    const { payload } = delivery;
    const [now, address] = [link.now(), queueAddress(queue)];
    const hasWaited = connection.product !== 'Lockstep';
    const terms = { naming, needsTo: false, setsJmsHeaders: false, hasWaited, clock: context.pairClock };
    const incoming = readAmqpMessage(payload, now, terms);
    if (incoming instanceof AmqpViolation) {
      const raw = {
        address,
        payload,
        qos: 1,
        isRetained: false,
        properties: NO_PROPERTIES,
        expiresAt: null,
      } as const;
      return this.#deadLetter(delivery, raw, `${connection.where} ${incoming.message}`);
    }
    const sent = withDelay(contentAt(incoming, address, 1, now), now, 0);
    const hops = hopsAfter(sent, this.#hop);
    const content = withStoredHops(sent, hops);
    if (hops === null) return this.#deadLetter(delivery, content, LOOP);
    if (content.payload.length > messageSizeMax)
      return this.#deadLetter(delivery, content, 'it is larger than amqp.messageSizeMax');
    // The intake checks the space.
    const admitted = admission.admit(content, '', now, false);
    return 'reason' in admitted
      ? this.#deadLetter(delivery, content, admitted.why)
      : { delivery, content: admitted };
  }

  #deadLetter(delivery: IncomingDelivery, content: MessageContent, why: string): Fetched {
    const { link, queue } = this.#deps;
    const at = link.now();
    const letter = { queue, why: `fetched by the forward ${link.target.name}, but ${why}`, at };
    return {
      delivery,
      content: DEAD_LETTER_FORMS.byDefault.mark({ ...content, expiresAt: null, arrivedAt: at }, letter),
      deadLetterQueue: deadLetterQueueOf(queue),
    };
  }

  #free(messages: readonly Fetched[]): void {
    this.#held -= messages.length;
    for (const { delivery } of messages) this.#heldBytes -= delivery.payload.length;
    this.#deps.connection.pause(this.#heldBytes > HELD_BYTES_MAX);
  }

  #updateCredit(): void {
    const { link, connection } = this.#deps;
    const space = this.#obstacle ?? this.#space();
    const inFlightMax = inFlightMaxOf(link.target.forward);
    const capacity = typeof space === 'number' && this.#onDrained === null ? Math.min(space, inFlightMax) : 0;
    // RabbitMQ 3 does not count the messages on their way against new credit, and would send too many.
    this.#incoming.setCapacity(isRabbitMq3(connection) && this.#incoming.credit > 0 ? 0 : capacity);
    connection.flush();
    if (typeof space === 'number') this.#workedAt = link.clock.now();
    link.onSubscribed(
      typeof space === 'number' || link.clock.now() - this.#workedAt < REPORT_MS ? null : space,
    );
    this.#cancelCheck();
    this.#cancelCheck = link.clock.after(capacity === 0 ? SHORT_CHECK_MS : CHECK_MS, () =>
      this.#updateCredit(),
    );
    if (this.#held === 0) this.#onDrained?.();
  }

  /** Returns how many messages the queue can probably take, or why it takes none. */
  #space(): number | ForwardFailure {
    const { context, queue: name } = this.#deps;
    const found = context.broker.queues.get(name);
    if (found === null) return obstacleFailure('unknown', name);
    if (context.isDiskFull()) return obstacleFailure('diskFull', name);
    const space = this.#fetchSpace.get();
    return typeof space === 'string'
      ? obstacleFailure('full', space)
      : Math.min(space, Math.ceil(HELD_BYTES_MAX / this.#usualBytes));
  }
}

function obstacleFailure(obstacle: IntakeObstacle, queue: string): ForwardFailure {
  if (obstacle === 'diskFull') return waitFailure('a disk of this pair is almost full', 'Free some space');
  return obstacle === 'unknown'
    ? {
        kind: 'setUp',
        why: `the queue ${queue} does not exist here`,
        todo: 'Create it, or correct fetch.queue',
      }
    : waitFailure(`the queue ${queue} here is full`, 'Consume its messages, or raise its limits');
}
