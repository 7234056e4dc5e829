/** Manages all forwards of a server. The active server forwards; the standby checks now and then whether it could. */
import type { Log } from '../../../base/index.ts';
import {
  DEAD_LETTER_SETTINGS,
  deadLetterQueueOf,
  type Broker,
  type DeclaredQueue,
  type Message,
} from '../../../core/broker/index.ts';
import { kindOfForward, type ForwardPosition } from '../core/index.ts';
import type { Forward, Forwards } from '../options.ts';
import type { Forwarding, ForwardTarget } from '../ports.ts';
import type { DiskSpace } from '../../../ports/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../../../runtime/connections/index.ts';
import type { ReplicatedMetadata } from '../../../runtime/metadata/index.ts';
import { MessageExpirySweep } from '../../../runtime/queues/index.ts';
import { batchLinkOpener } from './batch-link.ts';
import type { StandbyForwardsReport } from './forward-status.ts';
import { DiskQuota } from './disk-quota.ts';
import { FlowMeter, forwardQueueName } from './flow-meter.ts';
import { Forwarder } from './forwarder.ts';
import type { LinkOpener } from './forward-link.ts';
import { ForwardMetadata } from './forward-metadata.ts';
import { mqttLinkOpener } from './mqtt/mqtt-link.ts';
import { ReachabilityCheck } from './reachability-check.ts';

/** The limits of a declared queue without limits. */
const ANY = 0xffff_ffff;
/** Retained messages to propose at a time. */
const RETAINED_BATCH = 1_000;

/**
 * Returns the queues that the forwards of a profile need. Each has a second one for its dead letters, which can hold
 * all messages of the first.
 */
export const forwardQueues = (forwards: Forwards): DeclaredQueue[] =>
  Object.entries(forwards).flatMap(([name, forward]) => {
    const { messagesMax, sizeMax, full } = forward.limits;
    const bounds = { messages: messagesMax === 0 ? ANY : messagesMax, bytes: sizeMax, whenFull: full };
    const qos = kindOfForward(forward) === 'mqtt' && forward.mqtt.qos === '2' ? 2 : 1;
    const least = DEAD_LETTER_SETTINGS.bounds;
    const deadLetters = {
      ...least,
      messages: Math.max(least.messages, bounds.messages),
      bytes: Math.max(least.bytes, bounds.bytes),
    };
    return [
      {
        name: forwardQueueName(name),
        settings: { readers: 'server', filters: forward.from, qos, bounds, failuresMax: 0 },
      },
      {
        name: deadLetterQueueOf(forwardQueueName(name)),
        settings: { ...DEAD_LETTER_SETTINGS, bounds: deadLetters },
      },
    ];
  });

export type ForwardManagerDeps = Readonly<{
  forwards: Forwards;
  /** Returns the label of the pair (see `pairLabel`), and its identifier in the record. */
  pair: () => string;
  pairId: () => string;
  forwarding: Forwarding;
  broker: Broker;
  metadata: ReplicatedMetadata;
  log: Log;
  positionOf: (message: Message) => ForwardPosition;
  epochs: () => Readonly<{ current: number; forced: number }>;
  disk: () => DiskSpace | null;
}>;

export class ForwardManager implements BrokerPlugin {
  readonly deps: ForwardManagerDeps;
  readonly context: ConnectionContext;
  /** The forwards that this server runs, by name. */
  readonly running = new Map<string, Forwarder>();
  readonly reachability: ReachabilityCheck;
  readonly flow: FlowMeter;
  readonly #quota: DiskQuota;
  readonly #sweep: MessageExpirySweep;
  /** Null if there is no standby, or if it has not reported yet. */
  standby: StandbyForwardsReport | null = null;
  readonly #metadataByName = new Map<string, ForwardMetadata>();
  /** True while this server is active. */
  isServing = false;
  /** Pair time at which that last changed. */
  since: number;

  constructor(deps: ForwardManagerDeps, context: ConnectionContext) {
    this.deps = deps;
    this.context = context;
    this.since = context.clock.wall();
    const { forwards, forwarding, broker, disk } = deps;
    const { clock } = context;
    const targets = Object.entries(forwards).flatMap(([name, forward]) =>
      forward.to.map((address): ForwardTarget => ({ name, forward, address })),
    );
    this.reachability = new ReachabilityCheck({ targets, forwarding, clock });
    this.reachability.start();
    this.#quota = new DiskQuota({
      ...{ broker, clock },
      disks: () => [disk(), this.standby?.disk].flatMap((one) => one ?? []),
      isDiskFull: () => context.isDiskFull(),
      propose: (op, done) => context.propose(op, done),
    });
    this.#sweep = new MessageExpirySweep(context, () =>
      [...this.running.values()].flatMap(({ sweptQueue }) => sweptQueue ?? []),
    );
    this.flow = new FlowMeter({
      ...{ broker, clock },
      spaceFor: (queueBytes) => this.#quota.spaceFor(queueBytes),
      sent: () => Object.keys(forwards).map((name) => [name, this.running.get(name)?.sent ?? 0] as const),
    });
  }

  begin(): void {
    this.isServing = true;
    this.since = this.context.pairClock.now();
    this.reachability.stop();
    this.flow.start();
    if (Object.keys(this.deps.forwards).length > 0) this.#sweep.begin();
    this.#quota.check();
  }

  /** Starts the forwards. Called when their queues are declared. */
  declared(): void {
    const { forwards, broker } = this.deps;
    for (const [name, forward] of Object.entries(forwards)) {
      const reader =
        this.isServing && !this.running.has(name) ? broker.attachReader(forwardQueueName(name)) : null;
      if (reader === null) continue;
      const forwarder = new Forwarder(this.#forwarderDeps(name, forward), reader);
      this.running.set(name, forwarder);
      this.context.addReader(reader, () => {
        this.#quota.trim();
        forwarder.deliver();
      });
      if (forward.retained === 'all') void this.#sendRetained(name, forward);
    }
    if (this.isServing) this.#quota.check();
  }

  async drain(): Promise<void> {
    await Promise.all(Array.from(this.running.values(), (forwarder) => forwarder.drain()));
  }

  undrained(): void {
    for (const forwarder of this.running.values()) forwarder.undrain();
  }

  end(): void {
    this.isServing = false;
    this.since = this.context.pairClock.now();
    this.flow.stop();
    this.#sweep.end();
    this.#quota.stop();
    this.standby = null;
    for (const forwarder of this.running.values()) forwarder.stop();
    this.running.clear();
    this.#metadataByName.clear();
    this.reachability.start();
  }

  metadataOf(name: string): ForwardMetadata {
    const metadata = this.#metadataByName.get(name) ?? new ForwardMetadata(this.deps.metadata, name);
    if (this.isServing) this.#metadataByName.set(name, metadata);
    return metadata;
  }

  #forwarderDeps(name: string, forward: Forward): ConstructorParameters<typeof Forwarder>[0] {
    const { pair, broker, log, positionOf, epochs } = this.deps;
    const { context } = this;
    const { clock, random } = context;
    return {
      ...{ broker, log, positionOf, epochs, clock, random },
      propose: (op, done) => context.propose(op, done),
      proposeLater: (op, done) => context.proposeLater(op, done),
      isHoldingBack: () => context.isThrottling(),
      published: () => context.traffic.messagesIn,
      pair: pair(),
      openLink: this.#linkOpener(forward),
      target: { name, forward },
      addresses: forward.to,
      metadata: this.metadataOf(name),
      now: () => context.pairClock.now(),
    };
  }

  #linkOpener(forward: Forward): LinkOpener {
    const { pairId, forwarding, metadata } = this.deps;
    switch (kindOfForward(forward)) {
      case 'mqtt':
        return mqttLinkOpener({ forwarding, forward, isDiskFull: () => this.context.isDiskFull() });
      // The port reports an unknown kind as a failure of this forward.
      case null:
      case 'sql':
      case 'http':
        return batchLinkOpener({ forward, forwarding, pairId, metadata });
    }
  }

  /** Forwards the retained messages that were there before the forward. A crash repeats some of them. */
  async #sendRetained(name: string, { from }: Forward): Promise<void> {
    const { broker } = this.deps;
    const metadata = this.metadataOf(name);
    if (metadata.content.isFilled) return;
    const addresses = [...new Set(from.flatMap((filter) => broker.retainedMatching(filter, Infinity)))];
    while (addresses.length > 0) {
      for (const address of addresses.splice(0, RETAINED_BATCH)) {
        const content = broker.retainedAt(address)?.content;
        if (content !== undefined)
          this.context.propose({ type: 'send', name: forwardQueueName(name), ...content }, ({ type }) => {
            if (type === 'refused') broker.drops.count(forwardQueueName(name), 'full', 1);
          });
      }
      await new Promise<void>((resolve) => this.context.propose({ type: 'barrier' }, () => resolve()));
    }
    await metadata.update({ isFilled: true });
  }
}
