/**
 * One run of the whole pair with faults from a seed. In the first phase, anything can fail at any time. In
 * the second, the faults stop, and the pair must recover and empty its queues within a time limit. The same
 * seed gives exactly the same run.
 */
import type { LogLine } from '../../base/index.ts';
import type { ServerName } from '../../core/pair/index.ts';
import type { Fault } from '../checkers/checker.ts';
import { allCheckers, LATE, LATECOMER, type Checker } from '../checkers/index.ts';
import { Consumer } from '../clients/consumer.ts';
import { Mortal } from '../clients/mortal.ts';
import { Publisher, PUBLISHER_5, PUBLISHERS } from '../clients/publisher.ts';
import { QueueLog, type Reading } from '../clients/queue-log.ts';
import { queueUsers, SIM_QUEUES } from '../clients/queue-users.ts';
import { QueueReader } from '../clients/queue-reader.ts';
import { Sensor } from '../clients/sensor.ts';
import type { SimClientParts } from '../clients/sim-client.ts';
import { Traffic } from '../clients/traffic.ts';
import { DISK_FAILURES } from '../disk/failures.ts';
import { lockNeededBy, Misfortune, type FaultName } from '../faults/index.ts';
import { SimForward } from '../forwards/sim-forward.ts';
import {
  drawForwards,
  forwardCounts,
  forwardingTo,
  type ForwardChoice,
  type ForwardsPlan,
} from '../forwards/sim-forwards.ts';
import { nothingPlanted, type Plant } from '../pair/plant.ts';
import { SERVERS, SimPair, type LockKind } from '../pair/sim-pair.ts';
import { firstRelease, secondRelease, thirdRelease, TODAY, type SimRelease } from '../pair/sim-release.ts';
import { drawSettings, type SimSettings } from '../pair/sim-settings.ts';
import { plainSetting, type Setting } from '../planted/index.ts';
import { SimRandom } from '../time/sim-random.ts';
import { Trace } from './trace.ts';

/**
 * Maximum time from the end of the last fault until the pair is ACTIVE/PASSIVE with empty queues. It covers
 * the longest sequence of waits that the settings allow: an operator starts a stopped process (5 s), a dead
 * machine's lease expires (10 s), a shrink is given up (20 s), a start looks for its peer (5 s), a claim's
 * turn passes on (6 s), a switchover is given up (10 s), and some time for the queues. In practice it takes
 * less than 10 s.
 */
export const LIVENESS_MS = 60_000;

/** Minimum average time between two messages of a publisher. The maximum is fifty times as long. */
const FASTEST_MS = 120;

/**
 * Fractions of runs that have groups of consumers, MQTT 5 clients, and durable consumers that subscribe during
 * the run.
 */
const GROUPS_PART = 0.05;
const MQTT5_PART = 0.15;
const LATECOMERS_PART = 0.2;

/** Fraction of runs that have declared queues. */
const QUEUES_PART = 0.2;

/** Session expiry. */
const FOR_EVER = 0xffff_ffff;

/** Fraction of runs in which one server has an earlier release. */
const MIXED_PART = 0.1;

/** Fraction of runs with a witness. */
const WITNESS_PART = 0.25;

/**
 * The phases in which all clients are silent: the wait for data in flight, the timeout for the acknowledgement of
 * the single message, and the deadline for its delivery. Their sum plus one ping interval is shorter than the
 * clients' timeout.
 */
const SILENCE_MS = { before: 200, acknowledged: 800, delivered: 200 };

/** Time for both servers to apply everything after the clients have left. */
const REST_MS = 5_000;

/** How often the checkers see the forwards while they work off their queues. */
const LOOK_MS = 1_000;

/** The faults after which a forward may drop messages to free space. */
const FULL_DISKS: readonly FaultName[] = ['diskFull', 'diskRunsOut', 'bothDisksRunOut'];

/**
 * Valid reasons for a process to stop: a disk that fails, or an operator. A disk that the pair itself has filled
 * is not a valid reason.
 */
const { usedUp: _, ...FORESEEN_OF_DISKS } = DISK_FAILURES;
const FORESEEN = [
  ...Object.values(FORESEEN_OF_DISKS),
  'the disk has not answered',
  'stopped by its operator',
];

export type SimulateOptions = Readonly<{
  /** Virtual time of the phase with faults. */
  safetyMs: number;
  plant: Plant;
  /** The faults to use; null to choose them from the seed. */
  faults: readonly FaultName[] | null;
  setting: Setting;
  /** True to add groups that receive all messages; null to let the seed decide. */
  hasGroups: boolean | null;
  /** True to add MQTT 5 clients that publish and consume; null to let the seed decide. */
  hasMqtt5: boolean | null;
  /** True to add declared queues; null to let the seed decide. */
  hasQueues: boolean | null;
  /** Null to let the seed decide. Beside a release before 0.3.0, there are none. */
  forwards: ForwardChoice | null;
  /** The server with an earlier release; null to let the seed decide. The seed also decides which release. */
  older: ServerName | null;
  /** Where the lock is; null to let the faults or the seed decide. Releases before 0.3.0 know only the share. */
  lock: LockKind | null;
  /** Adds debug lines, for reading a single run. */
  isVerbose: boolean;
}>;

export type Verdict = Readonly<{
  seed: number;
  lock: LockKind;
  /** Null if every guarantee held. */
  broken: Readonly<{ promise: string; what: string; atMs: number }> | null;
  hash: string;
  /** All lines. */
  trace: readonly string[];
  /** The lines that explain the result: faults, changes of state, warnings. */
  story: readonly string[];
  virtualMs: number;
  /** Time from the end of the last fault until the pair has recovered and its queues are empty. */
  healedMs: number;
  acknowledged: number;
  delivered: number;
  faults: Readonly<Partial<Record<FaultName, number>>>;
  /** How often either server entered each state. */
  states: Readonly<Record<string, number>>;
  /** The number of forwards of each kind, and what became of their messages. */
  forwards: Readonly<Record<string, number>>;
}>;

export function simulate(seed: number, options: Partial<SimulateOptions> = {}): Promise<Verdict> {
  return new Simulation(seed, {
    safetyMs: 120_000,
    plant: nothingPlanted,
    faults: null,
    setting: plainSetting,
    hasGroups: null,
    hasMqtt5: null,
    hasQueues: null,
    forwards: null,
    older: null,
    lock: null,
    isVerbose: false,
    ...options,
  }).run();
}

/** The server with an earlier release, and the journal format that this release knows. */
type Older = Readonly<{ server: ServerName; journal: 1 | 2 | 3 }>;

const RELEASES = { 1: firstRelease, 2: secondRelease, 3: thirdRelease } as const;

/** Chosen with its own random numbers, so that a run has the same faults with and without an older server. */
function drawOlder(seed: number, given: ServerName | null): Older | null {
  const random = new SimRandom(seed + 0x5eed);
  const server = given ?? (random.chance(MIXED_PART) ? random.oneOf(SERVERS) : null);
  return server === null ? null : { server, journal: random.oneOf([1, 2, 3]) };
}

const knowsQueuesAndWitness = (older: Older | null): boolean => older === null || older.journal >= 3;

/** Chosen with its own random numbers, so that the choice changes nothing in a run with a share. */
function drawLock(seed: number, { lock, faults, older }: SimulateOptions): LockKind {
  const needed = new Set(faults?.flatMap((name) => lockNeededBy(name) ?? []));
  const given = lock ?? (needed.size === 1 ? [...needed][0] : undefined);
  if (given !== undefined) return given;
  if (!knowsQueuesAndWitness(drawOlder(seed, older))) return 'share';
  return new SimRandom(seed + 0x717e55).chance(WITNESS_PART / (1 - MIXED_PART)) ? 'witness' : 'share';
}

function releasesWith(older: Older | null): Readonly<Record<ServerName, SimRelease>> {
  const releases = { primary: TODAY, secondary: TODAY };
  if (older !== null) releases[older.server] = RELEASES[older.journal]();
  return releases;
}

/** Returns the random numbers for the clients of declared queues; null if the run has no such queues. */
function drawQueues(seed: number, hasQueues: boolean | null): SimRandom | null {
  const random = new SimRandom(seed + 0x90e0e);
  const isDrawn = random.chance(QUEUES_PART);
  return (hasQueues ?? isDrawn) ? random : null;
}

class Simulation {
  readonly #seed: number;
  readonly #options: SimulateOptions;
  readonly #pair: SimPair;
  readonly #traffic: Traffic;
  readonly #trace: Trace;
  /** Null if both servers have the current release. */
  readonly #older: Older | null;
  readonly #lock: LockKind;
  readonly #random: SimRandom;
  readonly #settings: SimSettings;
  readonly #checkers: readonly Checker[];
  readonly #publishers: Publisher[] = [];
  readonly #consumers: Consumer[] = [];
  readonly #mortals: Mortal[] = [];
  readonly #readers: QueueReader[] = [];
  readonly #queues: QueueLog[] = [];
  readonly #forwards: SimForward[] = [];
  /** Null if the run has no forwards. */
  readonly #sensor: Sensor | null;
  /** Consumers that subscribe during the run. */
  readonly #latecomers: { consumer: Consumer; afterMs: number }[] = [];
  readonly #misfortune: Misfortune;
  readonly #states: Record<string, number> = {};
  #areClientsSilent = false;
  #broken: Verdict['broken'] = null;
  #lastSteps = '';

  constructor(seed: number, options: SimulateOptions) {
    this.#seed = seed;
    this.#options = options;
    this.#random = new SimRandom(seed);
    this.#settings = drawSettings(this.#random);
    this.#trace = new Trace(() => this.#pair.clock.now());
    this.#lock = drawLock(seed, options);
    const older = drawOlder(seed, options.older);
    this.#older = this.#lock === 'share' || knowsQueuesAndWitness(older) ? older : null;
    const queueRandom = drawQueues(seed, options.hasQueues);
    const forwards = knowsQueuesAndWitness(this.#older) ? drawForwards(seed, options.forwards) : null;
    this.#pair = new SimPair({
      seed: this.#random.below(2 ** 32),
      ...this.#settings,
      lock: this.#lock,
      queues: [...(queueRandom === null ? [] : SIM_QUEUES), ...(forwards?.queues ?? [])],
      forwards: forwards?.settings ?? {},
      forwarding: (process) => forwardingTo(this.#forwards, process),
      releases: releasesWith(this.#older),
      plant: options.plant,
      events: {
        said: (line) => this.#said(line),
        stepped: (server) => {
          this.#look((checker) => checker.stepped?.(server));
          this.#noticeStep();
        },
        committed: (server, stamp) => {
          this.#trace.note(`committed ${server.me} ${stamp.epoch}/${stamp.seq}`);
          for (const queue of this.#queues) queue.look(server.broker, this.#pair.clock.now());
          this.#look((checker) => checker.committed?.(server, stamp));
        },
        ended: (machine, why) => this.#ended(machine.name, why),
      },
    });
    this.#pair.share.kind = new SimRandom(seed + 0x53b).oneOf(['nfs', 'smb']);
    this.#traffic = new Traffic({
      note: (text) => this.#trace.note(text),
      received: (received) => this.#look((checker) => checker.received?.(received)),
      broken: (what) => this.#breaks('clients see what MQTT promises', what),
    });
    this.#addClients();
    if (queueRandom !== null) this.#addQueues(queueRandom);
    this.#sensor = forwards === null ? null : this.#addForwards(forwards);
    this.#checkers = allCheckers({
      pair: this.#pair,
      traffic: this.#traffic,
      mortals: this.#mortals,
      // No server declares a queue beside a release before 0.3.0.
      queues: knowsQueuesAndWitness(this.#older) ? this.#queues : [],
      forwards: this.#forwards,
      hasLackedSpace: () => FULL_DISKS.some((name) => this.#misfortune.counts.has(name)),
    });
    this.#misfortune = new Misfortune(
      {
        pair: this.#pair,
        clients: this.#clients,
        consumers: [...this.#consumers],
        mortals: this.#mortals,
        away: new Set(),
      },
      { random: new SimRandom(this.#random.below(2 ** 32)), only: options.faults },
      (text) => this.#trace.tell(text),
    );
  }

  async run(): Promise<Verdict> {
    const failed = (failure: unknown): void => this.#failed(failure);
    // In a real process, an unhandled rejection ends the process.
    process.on('unhandledRejection', failed);
    try {
      return await this.#live();
    } finally {
      process.off('unhandledRejection', failed);
    }
  }

  async #live(): Promise<Verdict> {
    const pair = this.#pair;
    const endOfSetting = this.#options.setting(pair, new SimRandom(this.#seed));
    for (const name of SERVERS) pair.machines[name].start();
    for (const client of this.#clients) client.start();
    for (const { consumer, afterMs } of this.#latecomers) pair.clock.after(afterMs, () => consumer.start());
    this.#trace.tell(`settings: ${JSON.stringify(this.#settings)}`);
    if (this.#older !== null)
      this.#trace.tell(`the ${this.#older.server} has a release with journal format ${this.#older.journal}`);
    if (this.#lock === 'witness') this.#trace.tell('the pair has a witness');
    this.#misfortune.start();
    this.#sensor?.startBursts();
    for (const forward of this.#forwards) forward.startFaults();
    await this.#pass(() => false, this.#options.safetyMs);

    this.#trace.tell('the faults end');
    this.#misfortune.stop();
    endOfSetting();
    this.#sensor?.stopBursts();
    for (const forward of this.#forwards) forward.stopFaults();
    for (const publisher of this.#publishers) publisher.finish();
    const since = pair.clock.now();
    const isHealed = await this.#pass(() => this.#isWhole(), LIVENESS_MS);
    const healedMs = pair.clock.now() - since;
    if (!isHealed)
      this.#breaks('the pair heals', `${LIVENESS_MS} ms after the last fault: ${this.#unhealed()}`);
    await this.#finish(since);
    return {
      seed: this.#seed,
      lock: this.#lock,
      broken: this.#broken,
      hash: this.#trace.hash,
      trace: this.#trace.lines,
      story: this.#trace.story,
      virtualMs: pair.clock.now(),
      healedMs,
      acknowledged: this.#traffic.acknowledged,
      delivered: this.#traffic.delivered,
      faults: Object.fromEntries(this.#misfortune.counts),
      states: this.#states,
      forwards: forwardCounts(this.#forwards, pair.active),
    };
  }

  /**
   * A new client gets the retained messages. Then all clients leave, and the checkers examine what remains.
   */
  async #finish(faultsEndedAt: number): Promise<void> {
    const late = new Consumer(this.#client(LATE, true), this.#traffic);
    late.start();
    await this.#pass(() => false, REST_MS);
    await this.#beSilent();
    for (const mortal of this.#mortals) mortal.sayFarewell();
    await this.#pass(() => false, REST_MS);
    const latecomers = this.#latecomers.map(({ consumer }) => consumer);
    const clients = [...this.#publishers, ...this.#consumers, ...this.#readers, ...latecomers, late];
    for (const client of clients) if (client !== this.#sensor?.publisher) client.stop();
    if (this.#sensor !== null) await this.#finishForwards(this.#sensor, faultsEndedAt);
    await this.#pass(() => false, REST_MS);
    // A forward keeps retrying the messages that are left, which takes entries.
    if (this.#sensor !== null) await this.#pass(() => this.#haveAppliedAll(), REST_MS);
    this.#look((checker) => checker.ended?.());
  }

  /** The forwards deliver their backlogs. Then they get a run of bad messages, with no fault to explain a delay. */
  async #finishForwards(sensor: Sensor, faultsEndedAt: number): Promise<void> {
    const isWaiting = (): boolean => {
      const broker = this.#pair.active?.broker;
      if (broker === undefined) return true;
      return this.#forwards.some((forward) => forward.backlogIn(broker).good.length > 0);
    };
    const deliver = async (): Promise<void> => {
      do {
        if (!(await this.#pass(() => this.#isWhole(), LIVENESS_MS)))
          this.#breaks('the pair heals', `after it had recovered: ${this.#unhealed()}`);
        await this.#pass(() => false, LOOK_MS);
        this.#look((checker) => checker.waited?.(faultsEndedAt));
      } while (this.#broken === null && isWaiting());
    };
    await deliver();
    if (this.#broken !== null) return;
    this.#trace.tell('the sensor publishes a run of bad messages');
    sensor.publishBadRun();
    await deliver();
    sensor.publisher.stop();
  }

  #haveAppliedAll(): boolean {
    const [one, other] = SERVERS.map(
      (name) => this.#pair.machines[name].server?.replication.replica.appliedSeq,
    );
    return one === other;
  }

  /** Publishes one message while no client sends anything else. */
  async #beSilent(): Promise<void> {
    this.#areClientsSilent = true;
    await this.#pass(() => false, SILENCE_MS.before);
    const message = this.#publishers[0]?.publishOne();
    await this.#pass(() => message?.isAcknowledged === true, SILENCE_MS.acknowledged);
    await this.#pass(() => false, SILENCE_MS.delivered);
    if (message !== undefined) this.#look((checker) => checker.wasSilent?.(message));
    this.#areClientsSilent = false;
  }

  #addClients(): void {
    for (const name of PUBLISHERS.slice(0, 1 + this.#random.below(PUBLISHERS.length))) {
      const intervalMs = FASTEST_MS * 50 ** this.#random.unit();
      const isClean = this.#random.chance(0.5);
      this.#publishers.push(new Publisher(this.#client(name, isClean), this.#traffic, intervalMs));
    }
    for (const qos of [1, 2] as const)
      this.#consumers.push(new Consumer(this.#client(`durable${qos}`, false), this.#traffic, { qos }));
    const qos = this.#random.chance(0.5) ? 2 : 1;
    this.#consumers.push(new Consumer(this.#client('clean', true), this.#traffic, { qos }));
    this.#mortals.push(new Mortal(this.#client('mortal', true), this.#traffic));
    const drawn = { groups: this.#random.chance(GROUPS_PART), mqtt5: this.#random.chance(MQTT5_PART) };
    if (this.#options.hasGroups ?? drawn.groups) this.#addGroups();
    if (this.#options.hasMqtt5 ?? drawn.mqtt5) this.#addMqtt5();
    if (this.#random.chance(LATECOMERS_PART)) this.#addLatecomers();
  }

  /**
   * Longer than a run, but shorter than the difference between the clocks. A server that takes over with its
   * own clock, as in the first release, ends sessions too early.
   */
  get #expirySeconds(): number {
    return this.#older?.journal === 1 ? FOR_EVER : 900;
  }

  /** Uses durable sessions, with few messages in flight. */
  #addMqtt5(): void {
    const client = (clientId: string): SimClientParts => ({
      ...this.#client(clientId, false),
      mqtt5: { receiveMax: 1 + this.#random.below(6), expirySeconds: this.#expirySeconds },
    });
    this.#publishers.push(
      new Publisher(client(PUBLISHER_5), this.#traffic, FASTEST_MS * 20 ** this.#random.unit()),
    );
    for (const qos of [1, 2] as const)
      this.#consumers.push(new Consumer(client(`durable5-${qos}`), this.#traffic, { qos }));
  }

  /** Durable sessions get retained messages in pieces, and continue after a failover. */
  #addLatecomers(): void {
    for (const qos of [1, 2] as const) {
      const consumer = new Consumer(this.#client(`${LATECOMER}${qos}`, false), this.#traffic, { qos });
      this.#latecomers.push({ consumer, afterMs: this.#random.below(this.#options.safetyMs) });
    }
  }

  #addQueues(random: SimRandom): void {
    const mayLackQueues = !knowsQueuesAndWitness(this.#older);
    const { queues, publisher, readers } = queueUsers(random, {
      client: (clientId, isClean) => ({ ...this.#client(clientId, isClean, random), mayLackQueues }),
      expirySeconds: this.#expirySeconds,
      traffic: this.#traffic,
      queued: this.#ownTraffic(),
      read: (reading) => this.#look((checker) => checker.read?.(reading)),
    });
    this.#queues.push(...queues);
    this.#publishers.push(publisher);
    this.#readers.push(...readers);
  }

  #addForwards({ random, isLimited, plans, queues }: ForwardsPlan): Sensor {
    const client = (clientId: string, isClean: boolean): SimClientParts => ({
      ...this.#client(clientId, isClean, random),
      mqtt5: random.chance(0.7) ? { receiveMax: 5, expirySeconds: this.#expirySeconds } : null,
    });
    const traffic = this.#ownTraffic();
    const sensor = new Sensor(client('sensor', random.chance(0.2)), traffic, isLimited);
    this.#publishers.push(sensor.publisher);
    for (const plan of plans)
      this.#forwards.push(
        new SimForward({
          ...{ plan, sensor, clock: this.#pair.clock },
          random: new SimRandom(random.below(2 ** 32)),
          tell: (text) => this.#trace.tell(text),
          note: (text) => {
            this.#trace.note(text);
            if (this.#options.isVerbose) this.#trace.keep(text);
          },
        }),
      );
    for (const declared of queues) {
      const queue = new QueueLog(
        declared,
        traffic,
        () => true,
        sensor.hasExpiry ? ['full', 'expired'] : ['full'],
      );
      const read = (reading: Reading): void => this.#look((checker) => checker.read?.(reading));
      this.#queues.push(queue);
      for (let n = random.below(3); n > 0; n -= 1)
        this.#readers.push(
          new QueueReader(client(`${queue.name}-${n}`, random.chance(0.5)), queue, traffic, read),
        );
    }
    return sensor;
  }

  /** Returns a record for messages that the usual consumers don't get. */
  #ownTraffic(): Traffic {
    return new Traffic({
      note: (text) => this.#trace.note(text),
      received: () => undefined,
      broken: (what) => this.#breaks('readers see what MQTT promises', what),
    });
  }

  /** Durable members, one for each QoS that is stored. */
  #addGroups(): void {
    for (const qos of [1, 2] as const) {
      const group = this.#traffic.group(`group${qos}`, qos);
      for (const member of ['a', 'b', 'c'])
        this.#consumers.push(
          new Consumer(this.#client(`${group.name}${member}`, false), this.#traffic, { qos, group }),
        );
    }
  }

  get #clients(): readonly (Publisher | Consumer | Mortal | QueueReader)[] {
    return [...this.#publishers, ...this.#consumers, ...this.#mortals, ...this.#readers];
  }

  #client(clientId: string, isClean: boolean, random = this.#random): SimClientParts {
    const { clock, primary, secondary } = this.#pair;
    return {
      clientId,
      isClean,
      clock,
      random: new SimRandom(random.below(2 ** 32)),
      ports: { primary: primary.port, secondary: secondary.port },
      isSilent: () => this.#areClientsSilent,
    };
  }

  /**
   * Lets time pass until the condition is true or a guarantee is broken. An exception in a server's code also
   * counts as broken.
   */
  async #pass(isSo: () => boolean, ms: number): Promise<boolean> {
    if (this.#broken !== null) return false;
    try {
      return await this.#pair.until(() => this.#broken !== null || isSo(), ms);
    } catch (failure) {
      this.#failed(failure);
      return false;
    }
  }

  #failed(failure: unknown): void {
    this.#breaks('no part fails', failure instanceof Error ? (failure.stack ?? '') : String(failure));
  }

  #isWhole(): boolean {
    const { states } = this.#pair;
    if (states !== 'ACTIVE/PASSIVE' && states !== 'PASSIVE/ACTIVE') return false;
    if (this.#pair.witness?.hasForgotten === true) return false;
    return this.#publishers.every(({ isDrained }) => isDrained) && this.#queued() === 0;
  }

  /** Returns the number of messages that wait for durable consumers at the active server, without declared queues. */
  #queued(): number {
    const { primary, secondary, states } = this.#pair;
    const broker = (states.startsWith('ACTIVE') ? primary : secondary).server?.broker;
    const declared = broker?.queues.all().reduce((sum, { queue }) => sum + queue.length, 0) ?? 0;
    return (broker?.stats().queuedMessages ?? 0) - declared;
  }

  #unhealed(): string {
    const waiting = this.#publishers.filter(({ isDrained }) => !isDrained).length;
    const steps = SERVERS.map((name) => this.#pair.machines[name].server?.pair.step ?? '-').join(' and ');
    const record = this.#pair.witness?.hasForgotten === true ? 'the witness lacks the record; ' : '';
    return `${steps}; ${record}${waiting} publishers wait, ${this.#queued()} messages are queued`;
  }

  #said(line: LogLine): void {
    const { level, text, fields } = line;
    if (level === 'debug') {
      if (this.#options.isVerbose) this.#trace.keep(text);
      return;
    }
    const state = fields?.['state'];
    if (level === 'info' && state === undefined) this.#trace.say(text);
    else this.#trace.tell(text);
    this.#look((checker) => checker.said?.(line));
    if (typeof state === 'string' && text.startsWith(String(fields?.['server'])))
      this.#states[state] = (this.#states[state] ?? 0) + 1;
  }

  #noticeStep(): void {
    const steps = SERVERS.map((name) => this.#pair.machines[name].server?.pair.step ?? '-').join(' ');
    if (steps === this.#lastSteps) return;
    this.#lastSteps = steps;
    this.#misfortune.stepped();
  }

  /** Starts a process again, as an operator's script would, if it was stopped or its disk has failed. */
  #ended(name: string, why: string): void {
    this.#trace.tell(`${name}: the process has ended: ${why.split('\n')[0] ?? ''}`);
    if (!FORESEEN.some((words) => why.includes(words)))
      return this.#breaks('no part fails', `the ${name} has ended: ${why}`);
    this.#pair.clock.after(this.#random.unit() * 5_000, () => {
      for (const server of SERVERS) if (server === name) this.#pair.machines[server].start();
    });
  }

  #look(question: (checker: Checker) => Fault | undefined): void {
    for (const checker of this.#checkers) {
      const what = question(checker) ?? null;
      if (what !== null) this.#breaks(checker.promise, what);
    }
  }

  #breaks(promise: string, what: string): void {
    if (this.#broken !== null) return;
    this.#broken = { promise, what, atMs: this.#pair.clock.now() };
    this.#trace.tell(`BROKEN: ${promise}: ${what}`);
  }
}
