/**
 * An active server with `Destinations`, whose broker has a store. A failover loads the last checkpoint, applies the
 * later entries, and checks that this gives the state of a broker that has applied everything without a store.
 */
import { expect } from 'vitest';
import { required } from '../../../src/base/index.ts';
import {
  Broker,
  queueAddress,
  withUserProperties,
  NO_PROPERTIES,
  type ConsumedMessage,
  type ConsumerEnd,
  type ConsumerOptions,
  type DuplicateId,
  type MessageContent,
  type MessageHeader,
  type Op,
  type PagingSizes,
  type QueueConsumer,
  type Sender,
  type Submission,
  type SubmitOutcome,
  type UnackedDelivery,
} from '../../../src/core/broker/index.ts';
import type {
  ConnectionContext,
  DestinationRefusal,
  Destinations,
  MqttOptions,
  OpenCallbacks,
  QueueHandle,
  Transaction,
} from '../../../src/runtime/connections/index.ts';
import { ReplicatedMetadata } from '../../../src/runtime/metadata/index.ts';
import {
  AUTO_QUEUE_DEFAULTS,
  SettingsResolver,
  type QueuePatterns,
  BacklogIndexer,
  createExpirySweep,
  DestinationManager,
  DispatchTimer,
  DropTotals,
  type AutoQueueOptions,
} from '../../../src/runtime/queues/index.ts';
import { QUEUE_DEFAULTS } from '../../../src/base/queue-settings.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { bodyOf, contentOf, MemoryStore, TINY_PAGES } from '../../support/memory/broker-harness.ts';
import { ConnectionHarness, defaultOptions } from '../../support/memory/connection-harness.ts';

export const SENDER: Sender = { container: 'shop', connection: 1, window: 500 };

/** `set`: user properties, for selectors. `amqp`: a header; selectors can't read the payload of such a message here. */
export type Extras = Partial<MessageContent> &
  Readonly<{ id?: DuplicateId; set?: Record<string, string>; amqp?: Partial<MessageHeader> }>;

export function submission(
  address: string,
  text: string,
  { id, set, amqp, ...more }: Extras = {},
): Submission {
  const header =
    amqp &&
    ({ format: 'amqp', isDurable: true, priority: 4, deliverAt: null, groupId: null, ...amqp } as const);
  const properties = set === undefined ? NO_PROPERTIES : withUserProperties(NO_PROPERTIES, set);
  return { content: { ...contentOf(address, text), properties, header, ...more }, duplicateId: id ?? null };
}

export const limitsFor = (
  pattern: string,
  limits: Partial<typeof QUEUE_DEFAULTS>,
): Partial<AutoQueueOptions> => ({
  limits: { [pattern]: { ...QUEUE_DEFAULTS, ...limits } },
});

export type Received = ConsumedMessage & Readonly<{ text: string; unacked: UnackedDelivery }>;

/** A link that receives. */
export class Receiver {
  credit: number;
  isDraining = false;
  /** The messages that `take` has not returned yet. */
  received: Received[] = [];
  readonly consumer: QueueConsumer;
  readonly #server: DestinationServer;

  constructor(
    server: DestinationServer,
    open: (options: ConsumerOptions) => QueueConsumer | DestinationRefusal,
    { credit = 1000, mode = 'acknowledge' }: Readonly<{ credit?: number; mode?: ConsumerOptions['mode'] }>,
  ) {
    this.#server = server;
    this.credit = credit;
    const onReady = (): void => {
      while (this.credit > 0) {
        const next = this.consumer.take();
        if (next === null) break;
        this.credit -= 1;
        this.received.push({ ...next, text: Buffer.from(next.message.payload).toString() } as Received);
      }
      if (this.isDraining && (this.credit === 0 || this.consumer.isDrained))
        [this.credit, this.isDraining] = [0, false];
      this.consumer.offer(this.isDraining);
    };
    const opened = open({ clientId: 'reader', mode, credit: () => this.credit, fits: () => true, onReady });
    if ('refusal' in opened) throw new Error(opened.refusal);
    this.consumer = opened;
    server.receivers.push(this);
    this.flow(credit);
  }

  flow(credit: number, isDraining = false): void {
    [this.credit, this.isDraining] = [credit, isDraining];
    this.consumer.offer(isDraining);
    this.#server.serving.connections.deliverReady();
  }

  take(): Received[] {
    return this.received.splice(0);
  }

  next(): Received {
    return required(this.received.shift(), 'a message');
  }

  /** Each text, with its delivery count if that is not 0. */
  texts(): string[] {
    return this.take().map(({ text, deliveryCount }) =>
      deliveryCount === 0 ? text : `${text}:${deliveryCount}`,
    );
  }

  close(end: ConsumerEnd = 'clean'): void {
    this.consumer.close(end);
    this.#server.commit();
  }
}

type Settings = Readonly<{
  queueSettings?: QueuePatterns;
  autoQueues?: Partial<AutoQueueOptions>;
  mqtt?: Partial<MqttOptions>;
  deleteSubscriptionsAfter?: number;
  paging?: PagingSizes;
  /** The capacity for state. */
  stateBytes?: number;
}>;

export class DestinationServer {
  readonly clock = new SimClock();
  readonly store = new MemoryStore();
  readonly autoQueues: AutoQueueOptions;
  readonly receivers: Receiver[] = [];
  /** The names of the queues whose handles were told of their deletion. */
  readonly deleted: string[] = [];
  serving!: ConnectionHarness;
  context!: ConnectionContext;
  destinations!: Destinations;
  drops!: DropTotals;
  readonly #settings: Settings;
  /** The entries of earlier active servers. */
  #journal: Buffer[] = [];
  #checkpointSeq = 0;

  static async start(settings: Settings = {}): Promise<DestinationServer> {
    const server = new DestinationServer(settings);
    await server.#activate();
    return server;
  }

  private constructor(settings: Settings) {
    this.#settings = settings;
    this.autoQueues = { ...AUTO_QUEUE_DEFAULTS, ...settings.autoQueues };
  }

  get broker(): Broker {
    return this.serving.broker;
  }

  /** Dispatches, and commits these operations and everything that is or will be proposed. */
  commit(...ops: readonly Op[]): void {
    for (const op of ops) this.context.propose(op, null);
    this.serving.connections.deliverReady();
    this.serving.proposals.commit();
  }

  async run(ms: number): Promise<void> {
    const end = this.clock.now() + ms;
    const { proposals } = this.serving;
    while (await this.clock.runUntil(() => proposals.ops.length > 0, end - this.clock.now())) this.commit();
  }

  checkpoint(): void {
    this.store.checkpoint(this.broker);
    this.#checkpointSeq = this.broker.appliedSeq;
  }

  /** What is proposed and not committed is lost. */
  async failOver(): Promise<void> {
    const digest = this.broker.digest();
    this.#journal.push(...this.serving.proposals.bodies);
    for (const { consumer } of this.receivers.splice(0)) consumer.close('interrupted');
    await this.serving.connections.close('the test');
    const standby = new Broker();
    this.#journal.forEach((body, n) => standby.apply(body, n + 1));
    expect(standby.digest()).toBe(digest);
    await this.#activate(digest);
  }

  /** Commits until `open` has its result. */
  opened(open: (callbacks: OpenCallbacks) => void): QueueHandle | DestinationRefusal {
    const results: (QueueHandle | DestinationRefusal)[] = [];
    const onDeleted = (): void => void this.deleted.push((results[0] as QueueHandle).name);
    open({ done: (result) => void results.push(result), onDeleted });
    if (results.length === 0) this.commit();
    expect(results).toHaveLength(1);
    return required(results[0], 'a result');
  }

  handle(open: string | ((callbacks: OpenCallbacks) => void)): QueueHandle {
    const result = this.opened(
      typeof open === 'string' ? (callbacks) => this.destinations.openQueue(open, callbacks) : open,
    );
    if ('refusal' in result) throw new Error(result.refusal);
    return result;
  }

  receiver(
    from: string | QueueHandle,
    {
      selector = null,
      ...more
    }: ConstructorParameters<typeof Receiver>[2] & Readonly<{ selector?: string | null }> = {},
  ): Receiver {
    const handle = typeof from === 'string' ? this.handle(from) : from;
    return new Receiver(this, (options) => handle.consume(options, selector), more);
  }

  /** Submits the messages in one entry, and returns their outcomes as texts. */
  submit(submissions: readonly Submission[], sender = SENDER): string[] {
    const outcomes: string[] = [];
    for (const one of submissions)
      this.destinations.sends.submit(sender, one, (outcome) => outcomes.push(outcomeText(outcome)));
    this.commit();
    return outcomes;
  }

  /** Sends to a queue, which is created if necessary. */
  send(name: string, texts: readonly string[], extras: Extras = {}, sender = SENDER): string[] {
    this.destinations.ensureQueue(name);
    return this.submit(
      texts.map((text) => submission(queueAddress(name), text, extras)),
      sender,
    );
  }

  /** Returns the outcome as a text. */
  commitTransaction(transaction: Transaction, sender = SENDER): string {
    let text = 'no outcome';
    transaction.commit(sender, (outcome) => (text = outcomeText(outcome)));
    this.commit();
    return text;
  }

  textsIn(name: string): string[] {
    return Array.from(this.broker.queues.get(name)?.queue.since(0) ?? [], ({ message }) =>
      Buffer.from(message.payload).toString(),
    );
  }

  get names(): string[] {
    return this.broker.queues.all().map(({ name }) => name);
  }

  async #activate(digest: string | null = null): Promise<void> {
    const { clock, autoQueues } = this;
    const broker = new Broker(this.#settings.paging ?? TINY_PAGES);
    broker.load(this.store);
    // The new proposals continue after the last entry that was applied.
    this.#journal.push(bodyOf({ type: 'barrier' }));
    this.#journal.forEach((body, n) => n >= this.#checkpointSeq && broker.apply(body, n + 1));
    if (digest !== null) expect(broker.digest()).toBe(digest);
    const mqtt = { ...defaultOptions, ...this.#settings.mqtt };
    const resolver = new SettingsResolver({
      autoQueues,
      mqtt,
      patterns: () => this.#settings.queueSettings ?? {},
      isSharedDeadLetterQueue: (name) => broker.queues.deadLetterQueues.isShared(name),
    });
    const metadataOf = (context: ConnectionContext): ReplicatedMetadata =>
      new ReplicatedMetadata({ broker, clock, proposals: context, now: () => context.pairClock.now() });
    const { stateBytes: bytes } = this.#settings;
    this.serving = new ConnectionHarness(this.#settings.mqtt, broker, {
      clock,
      ...(bytes && { capacities: { own: { bytes, heapBytes: bytes }, ofStandby: () => null } }),
      // With this, every user is known.
      access: { certificateNames: 'any' },
      plugins: [
        createExpirySweep,
        (context) => new BacklogIndexer(context),
        (context) => (this.drops = new DropTotals({ ...context, metadata: metadataOf(context) })),
        (context) => {
          // The harness gives each server the same random numbers.
          for (let n = 0; n < this.#journal.length; n += 1) context.random.id();
          this.context = context;
          return (this.destinations = new DestinationManager(
            {
              autoQueues,
              mqtt,
              resolver,
              isCurrent: () => true,
              durableSubscriptions: { deleteAfter: this.#settings.deleteSubscriptionsAfter ?? 0 },
              drops: this.drops,
              metadata: metadataOf(context),
            },
            context,
          ));
        },
        (context) => new DispatchTimer(context),
      ],
    });
    await this.serving.connections.open();
    this.commit();
  }
}

const outcomeText = (outcome: SubmitOutcome): string =>
  outcome.type === 'rejected' ? outcome.why : outcome.duplicates > 0 ? 'duplicate' : 'accepted';

export const numbered = (count: number, prefix = ''): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${n}`);
