/**
 * The simulated pair: two complete servers and everything around them, on one virtual clock. The shipped core and
 * runtime use simulated ports. Everything that happens follows from the seed and from calls to this class. Source:
 * PROTOCOL.md §1 to §5.
 */
import {
  otherServer,
  SERVERS,
  type LogLine,
  type ServerName,
  type StateCapacity,
} from '../../../base/index.ts';
import type { DeclaredQueue } from '../../../core/broker/index.ts';
import { pairOptions, type PairOptions, type Stamp } from '../../../core/pair/index.ts';
import type { Forwards } from '../../../features/forwards/options.ts';
import {
  amqpOptions,
  mqttOptions,
  type AmqpOptions,
  type MqttOptions,
} from '../../../runtime/connections/index.ts';
import type { ServerCore, ServerSettings } from '../../../runtime/server/index.ts';
import { NO_FORWARDING } from './no-forwarding.ts';
import { SimNetwork } from '../network/sim-network.ts';
import { SimShare } from '../share/sim-share.ts';
import { SimClock } from '../time/sim-clock.ts';
import { SimRandom } from '../time/sim-random.ts';
import { SimWitness } from '../witness/sim-witness.ts';
import { nothingPlanted, type Plant } from './plant.ts';
import { SimMachine, type SimMachineDeps } from './sim-machine.ts';
import { CURRENT_RELEASE, type SimRelease } from './sim-release.ts';

/** Where a pair keeps its lock and its record. */
export const LOCK_KINDS = ['share', 'witness'] as const;
export type LockKind = (typeof LOCK_KINDS)[number];

const BOTH_TODAY = { primary: CURRENT_RELEASE, secondary: CURRENT_RELEASE };

const SHARE_MS = 1;

/** Small, so that trimming and full synchronisation happen within minutes. */
const JOURNAL = { segmentSize: 8 * 1024, retain: 32 * 1024 };

export type SimPairOptions = Readonly<{
  seed: number;
  /** Two pairs can share one. */
  clock: SimClock;
  lock: LockKind;
  timing: PairOptions;
  leavesSlowDisk: boolean;
  /** The memory that each server has for the state. Absent: there is no limit. */
  capacities?: Partial<Record<ServerName, StateCapacity>>;
  /** The memory for deliveries. Absent: there is no limit. */
  deliveryBytesMax?: number;
  /** Absent: checkpoints are small and frequent. */
  checkpoint?: ServerSettings['checkpoint'];
  mqtt: MqttOptions;
  /** Null without an AMQP listener. Clients reach it with `port.connect(events, 'amqp')`. */
  amqp: AmqpOptions | null;
  access: SimMachineDeps['request']['access'];
  queues: readonly DeclaredQueue[];
  virtualTopicOf: SimMachineDeps['request']['virtualTopicOf'];
  trail: SimMachineDeps['request']['trail'];
  forwards: Forwards;
  forwarding: SimMachineDeps['forwarding'];
  /** Sizes in bytes, as in the journal options with the same names. */
  journal: Readonly<{ segmentSize: number; retain: number }>;
  plant: Plant;
  releases: Readonly<Record<ServerName, SimRelease>>;
  events: Readonly<{
    onLog: (line: LogLine) => void;
    onTransition: (server: ServerCore) => void;
    onCommit: (server: ServerCore, stamp: Stamp) => void;
    onExit: (machine: SimMachine, why: string) => void;
  }>;
}>;

/** Returns the default of an option, or the defaults of a section of options. */
export const defaultsOf = (options: object): unknown =>
  'default' in options
    ? options.default
    : Object.fromEntries(
        Object.entries(options).map(([key, one]: [string, object]) => [key, defaultsOf(one)]),
      );

// The same keys, each with its default.
export const defaultTiming = defaultsOf(pairOptions) as PairOptions;
export const defaultMqtt = defaultsOf(mqttOptions) as MqttOptions;
export const defaultAmqp = defaultsOf(amqpOptions) as AmqpOptions;

export class SimPair {
  readonly clock: SimClock;
  readonly timing: PairOptions;
  readonly share: SimShare;
  /** Null if the pair uses the share. */
  readonly witness: SimWitness | null;
  readonly network: SimNetwork;
  readonly machines: Readonly<Record<ServerName, SimMachine>>;

  constructor(options: Partial<SimPairOptions> & Pick<SimPairOptions, 'seed'>) {
    const { seed, timing = defaultTiming, mqtt = defaultMqtt, journal = JOURNAL, queues = [] } = options;
    const { plant = nothingPlanted, releases = BOTH_TODAY, events } = options;
    const { forwards = {}, forwarding = () => NO_FORWARDING } = options;
    const { amqp = null, access, leavesSlowDisk = false } = options;
    const random = new SimRandom(seed);
    const subSeed = (): number => random.below(2 ** 32);
    this.timing = timing;
    this.clock = options.clock ?? new SimClock();
    this.share = new SimShare({
      clock: this.clock,
      clockOf: (server) => this.machines[server].clock,
      keeperTimeoutMs: timing.keeperTimeout,
      latencyMs: SHARE_MS,
      probeIntervalMs: timing.activeLockReacquisitionInterval,
      ...(plant.share === undefined ? {} : { hooks: plant.share }),
    });
    this.witness =
      options.lock === 'witness'
        ? new SimWitness({
            clock: this.clock,
            clockOf: (server) => this.machines[server].clock,
            timing,
            latencyMs: SHARE_MS,
            hooks: plant.witness ?? {},
          })
        : null;
    this.network = new SimNetwork(this.clock, new SimRandom(subSeed()));
    const machine = (me: ServerName): SimMachine =>
      new SimMachine({
        request: {
          me,
          timing,
          mqtt,
          amqp: amqp ?? defaultAmqp,
          hasAmqp: amqp !== null,
          access,
          virtualTopicOf: options.virtualTopicOf,
          trail: options.trail,
          leavesSlowDisk,
          capacity: options.capacities?.[me],
          deliveryBytesMax: options.deliveryBytesMax,
          checkpoint: options.checkpoint,
          queues,
          forwards,
        },
        journal,
        clock: this.clock,
        share: this.share,
        witness: this.witness,
        network: this.network,
        other: () => this.machines[otherServer(me)],
        forwarding,
        log: { write: (line) => events?.onLog(line) },
        seed: subSeed(),
        plant,
        release: releases[me],
        events: {
          onTransition: (server) => events?.onTransition(server),
          onCommit: (server, stamp) => events?.onCommit(server, stamp),
          onExit: (ended, why) => events?.onExit(ended, why),
        },
      });
    this.machines = { primary: machine('primary'), secondary: machine('secondary') };
  }

  /** The share or the witness, for the faults and checks that apply to both. */
  get lockBackend(): SimShare | SimWitness {
    return this.witness ?? this.share;
  }

  get primary(): SimMachine {
    return this.machines.primary;
  }

  get secondary(): SimMachine {
    return this.machines.secondary;
  }

  /** The states that both servers report, for example `ACTIVE/PASSIVE`; `-` if no process is running. */
  get states(): string {
    return SERVERS.map((name) => this.machines[name].server?.pair.state ?? '-').join('/');
  }

  /** The active server of a whole pair; null if there is none. */
  get active(): ServerCore | null {
    const { states } = this;
    const isPrimary = states === 'ACTIVE/PASSIVE';
    if (!isPrimary && states !== 'PASSIVE/ACTIVE') return null;
    return (isPrimary ? this.primary : this.secondary).server;
  }

  /** Lets up to `ms` pass until the condition is true. Returns whether it is. */
  until(condition: () => boolean, ms: number): Promise<boolean> {
    return this.clock.runUntil(condition, ms);
  }

  run(ms: number): Promise<void> {
    return this.clock.run(ms);
  }
}
