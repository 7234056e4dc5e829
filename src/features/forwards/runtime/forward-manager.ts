/** Manages all forwards of a server. The active server forwards; the standby checks now and then whether it could. */
import { NO_LIMIT, ThrottledWarnings, type Log } from '../../../base/index.ts';
import {
  DEAD_LETTER_SETTINGS,
  deadLetterQueueOf,
  sourceQueueOf,
  type Broker,
  type DeclaredQueue,
  type Message,
  type QueueBounds,
} from '../../../core/broker/index.ts';
import { forwardedQueue, kindOfForward, type ForwardPosition } from '../core/index.ts';
import type { Forward, Forwards } from '../options.ts';
import type { Forwarding } from '../ports.ts';
import type { DiskSpace } from '../../../ports/index.ts';
import { queueRetained } from './queue-retained.ts';
import type { Admission, BrokerPlugin, ConnectionContext } from '../../../runtime/connections/index.ts';
import type { ReplicatedMetadata } from '../../../runtime/metadata/index.ts';
import { MessageExpirySweep, removeMessages } from '../../../runtime/queues/index.ts';
import { amqpLinkOpener, type AmqpLinkDeps } from './amqp/amqp-link.ts';
import { batchLinkOpener } from './batch-link.ts';
import type { StandbyForwardsReport } from './forward-status.ts';
import { FlowMeter, forwardQueueName } from './flow-meter.ts';
import { Forwarder } from './forwarder.ts';
import type { LinkOpener } from './forward-link.ts';
import { ForwardMetadata } from './forward-metadata.ts';
import { mqttLinkOpener } from './mqtt/mqtt-link.ts';
import { leadingReferences } from './message-reference.ts';
import { QueueSources, type QueueSourcesDeps } from './queue-sources.ts';

const UNLIMITED: QueueBounds = { ...NO_LIMIT, whenFull: 'refuse' };

/** A forward that reads a queue has only references in its own. */
export function boundsOf(forward: Forward): QueueBounds {
  if (forwardedQueue(forward) !== null) return UNLIMITED;
  const { messagesMax, sizeMax, full } = forward.limits;
  return { messages: messagesMax === 0 ? NO_LIMIT.messages : messagesMax, bytes: sizeMax, whenFull: full };
}

/** Returns the queues that the forwards of a profile need. Each has a second one for its dead letters. */
export const forwardQueues = (forwards: Forwards): DeclaredQueue[] =>
  Object.entries(forwards).flatMap(([name, forward]) => {
    if (!forward.enabled) return [];
    const filters = forwardedQueue(forward) === null ? forward.from : [];
    const qos = kindOfForward(forward) === 'mqtt' && forward.mqtt.qos === '2' ? 2 : 1;
    const wanted = boundsOf(forward);
    // `SpaceLimits` applies the limits of one that refuses messages.
    const [bounds, whenFull] =
      wanted.whenFull === 'refuse' ? [UNLIMITED, 'refuse' as const] : [wanted, 'dropOldest' as const];
    return [
      { name: forwardQueueName(name), settings: { readers: 'server', filters, qos, bounds, failuresMax: 0 } },
      {
        name: deadLetterQueueOf(forwardQueueName(name)),
        settings: { ...DEAD_LETTER_SETTINGS, bounds: { ...NO_LIMIT, whenFull } },
      },
    ];
  });

export type ForwardManagerDeps = Readonly<{
  admission: Admission;
  intake: AmqpLinkDeps['intake'];
  amqp: AmqpLinkDeps['amqp'];
  /** Returns the forwards of the running profile. Call `changed` when they change. */
  forwards: () => Forwards;
  /** Declares their queues again: see `QueueDeclarer.redeclare`. */
  redeclare: () => Promise<void>;
  /** Returns the label of the pair (see `pairLabel`), and its identifier in the record. */
  pair: () => string;
  pairId: () => string;
  forwarding: Forwarding;
  /** Returns true if `admin.previews` is `hide`. */
  hidesBodies: () => boolean;
  broker: Broker;
  metadata: ReplicatedMetadata;
  log: Log;
  positionOf: (message: Message) => ForwardPosition;
  /** Returns the ID of the claim under which this journal entry was written. */
  claimAt: (seq: number) => string;
  epochs: () => Readonly<{ current: number; forced: number }>;
  disk: () => DiskSpace | null;
  /** As `DiskShares.spaceFor`. */
  spaceFor: (size: number) => number;
}> &
  Pick<QueueSourcesDeps, 'ensureQueue'>;

export class ForwardManager implements BrokerPlugin {
  readonly inQuarantine = 'waits';
  readonly deps: ForwardManagerDeps;
  readonly context: ConnectionContext;
  /** The forwards that this server runs, by name. One that was changed or removed stays until it has finished. */
  readonly running = new Map<string, Forwarder>();
  /** The forwards whose messages an operator is setting aside. */
  readonly skipping = new Map<string, Set<object>>();
  /** The forwards that are getting the retained messages. */
  readonly #filling = new Set<string>();
  readonly sources: QueueSources;
  readonly flow: FlowMeter;
  readonly #sweep: MessageExpirySweep;
  /** Null if there is no standby, or if it has not reported yet. */
  standby: StandbyForwardsReport | null = null;
  readonly #metadataByName = new Map<string, ForwardMetadata>();
  /** True while this server is active. */
  isServing = false;
  /** Pair time at which that last changed. */
  since: number;
  /** True while the queues are declared as the forwards need them. */
  #isDeclared = false;
  #isDraining = false;

  constructor(deps: ForwardManagerDeps, context: ConnectionContext) {
    this.deps = deps;
    this.context = context;
    this.since = context.clock.wall();
    const { forwards, broker, spaceFor } = deps;
    const { clock } = context;
    const { running } = this;
    this.#sweep = new MessageExpirySweep(context, function* () {
      for (const { sweptQueue } of running.values()) yield sweptQueue;
    });
    this.sources = new QueueSources({
      ...deps,
      ...{ context, running },
      isPaused: (name) => this.metadataOf(name).content.pause !== null,
    });
    this.flow = new FlowMeter({
      ...{ broker, clock },
      queueOf: (name) => this.sources.get(name)?.queue ?? forwardQueueName(name),
      spaceFor,
      sent: () => Object.keys(forwards()).map((name) => [name, this.running.get(name)?.sent ?? 0] as const),
    });
  }

  begin(): void {
    this.isServing = true;
    this.since = this.context.pairClock.now();
    this.flow.start();
    this.#restartSweep();
    this.#setLimits();
    this.sources.update();
  }

  claimed(): void {
    this.sources.update();
  }

  /** Starts the forwards. Called when their queues are declared. */
  declared(): void {
    if (!this.isServing) return;
    this.#isDeclared = true;
    this.#keepLeftOver();
    this.#startForwarders();
  }

  /**
   * Lets the forwards that were changed or removed finish, and starts the new and changed ones. The others continue.
   * Resolves when they have started, or when they have to wait for their queues or for the end of a drain.
   */
  async changed(): Promise<void> {
    if (!this.isServing) return;
    this.#isDeclared = false;
    this.#restartSweep();
    this.#setLimits();
    const forwards = new Map(Object.entries(this.deps.forwards()));
    // They stop sending first, so that no message of a new filter goes to a previous destination.
    const finished = [...this.running]
      .filter(([name, { forward }]) => JSON.stringify(forward) !== JSON.stringify(forwards.get(name)))
      .map(([, forwarder]) => forwarder.finish().then(() => this.#startForwarders()));
    await Promise.all([this.deps.redeclare(), ...finished]);
  }

  async drain(): Promise<void> {
    this.#isDraining = true;
    await Promise.all(Array.from(this.running.values(), (forwarder) => forwarder.drain()));
  }

  undrained(): void {
    this.#isDraining = false;
    for (const forwarder of this.running.values()) forwarder.undrain();
    this.#startForwarders();
  }

  end(): void {
    this.isServing = this.#isDeclared = this.#isDraining = false;
    this.since = this.context.pairClock.now();
    this.flow.stop();
    this.#sweep.end();
    this.standby = null;
    for (const forwarder of this.running.values()) forwarder.stop();
    this.sources.stop();
    for (const byName of [this.running, this.skipping, this.#filling, this.#metadataByName]) byName.clear();
  }

  metadataOf(name: string): ForwardMetadata {
    const metadata = this.#metadataByName.get(name) ?? new ForwardMetadata(this.deps.metadata, name);
    if (this.isServing) this.#metadataByName.set(name, metadata);
    return metadata;
  }

  /** Without a forward in the profile, no policy allows its queues to drop messages. */
  #keepLeftOver(): void {
    const { broker, forwards } = this.deps;
    const configured = Object.entries(forwards()).filter(
      ([, one]) => one.enabled || one.limits.full !== 'refuse',
    );
    const skipped = new Set(configured.map(([name]) => forwardQueueName(name)));
    for (const { name, settings } of broker.queues.all()) {
      const source = sourceQueueOf(name);
      if (
        source.startsWith(forwardQueueName('')) &&
        !skipped.has(source) &&
        settings.bounds.whenFull !== 'refuse'
      )
        this.context.propose(
          { type: 'declareQueue', name, settings: { ...settings, bounds: UNLIMITED } },
          null,
        );
    }
  }

  #setLimits(): void {
    const { broker, forwards } = this.deps;
    broker.space.ofForwards = new Map(
      Object.entries(forwards()).map(([name, forward]) => [forwardQueueName(name), boundsOf(forward)]),
    );
  }

  #restartSweep(): void {
    this.#sweep.end();
    if (Object.keys(this.deps.forwards()).length > 0) this.#sweep.begin();
  }

  /** Starts those that are not running, if they may. Can be repeated. */
  #startForwarders(): void {
    const forwards = this.deps.forwards();
    for (const [name, { isStopped }] of this.running)
      if (isStopped && !Object.hasOwn(forwards, name)) this.running.delete(name);
    if (!this.#isDeclared || this.#isDraining) return;
    this.sources.update();
    const finishing = [...this.running.values()].filter(({ isFinishing }) => isFinishing);
    for (const [name, forward] of Object.entries(forwards)) {
      const previous = this.running.get(name);
      const reader =
        previous?.isStopped === false ? null : this.deps.broker.attachReader(forwardQueueName(name));
      const source = this.sources.get(name);
      // A forward that was renamed must give its messages back first, so that they keep their order.
      if (reader === null || finishing.some((one) => forwardedQueue(one.forward) === source?.queue)) continue;
      const unused = source === null ? [...leadingReferences(reader.messages)] : [];
      if (unused.length > 0) removeMessages(this.context.propose, reader, unused, null);
      this.running.set(name, new Forwarder(this.#forwarderDeps(name, forward), reader, previous));
      this.context.addReader(reader, () => {
        source?.refill();
        this.running.get(name)?.deliver();
      });
      if (forward.retained === 'all' && source === null) void this.#sendRetained(name, forward);
    }
    this.sources.ensureQueues();
  }

  #forwarderDeps(name: string, forward: Forward): ConstructorParameters<typeof Forwarder>[0] {
    const { pair, pairId, broker, log, positionOf, claimAt, epochs } = this.deps;
    const { context } = this;
    const { clock, random } = context;
    return {
      ...{ broker, log, positionOf, claimAt, epochs, clock, random },
      propose: (op, done) => context.propose(op, done),
      proposeLater: (op, done) => context.proposeLater(op, done),
      isHoldingBack: () => context.isThrottling(),
      hidesBodies: this.deps.hidesBodies,
      isSkipping: () => this.skipping.has(name),
      published: () => context.traffic.messagesIn,
      pair: pair(),
      sender: `${pairId()}/${name}`,
      openLink: this.#linkOpener(name, forward),
      target: { name, forward },
      addresses: forward.to,
      source: this.sources.get(name),
      metadata: this.metadataOf(name),
      toWall: (at) => context.pairClock.toWall(at),
      now: () => context.pairClock.now(),
    };
  }

  #linkOpener(name: string, forward: Forward): LinkOpener {
    const { admission, pairId, forwarding, metadata, log } = this.deps;
    const warnings = new ThrottledWarnings(this.context.clock, log);
    switch (kindOfForward(forward)) {
      case 'mqtt':
        return mqttLinkOpener({
          forwarding,
          forward,
          admission,
          warn: (code, text) => warnings.warn(code, `Forward ${name}: ${text}`),
          onDropped: () => void (this.context.traffic.discarded += 1),
          context: this.context,
        });
      case 'amqp':
        return amqpLinkOpener({ ...this.deps, context: this.context });
      // The port reports an unknown kind as a failure of this forward.
      case null:
      case 'sql':
      case 'http':
        return batchLinkOpener({ forward, forwarding, pairId, metadata });
    }
  }

  /** Forwards the retained messages that were there before the forward. A crash repeats some of them. */
  async #sendRetained(name: string, { from }: Forward): Promise<void> {
    const metadata = this.metadataOf(name);
    if (metadata.content.isFilled || this.#filling.has(name)) return;
    this.#filling.add(name);
    const isCurrent = (): boolean => this.#metadataByName.get(name) === metadata;
    if (!(await queueRetained(this.context, forwardQueueName(name), from, isCurrent))) return;
    await metadata.update({ isFilled: true });
    this.#filling.delete(name);
  }
}
