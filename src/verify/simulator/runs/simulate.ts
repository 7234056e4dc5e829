/**
 * Simulates one run of the whole pair with faults from a seed. In the first phase, anything can fail at any time.
 * A lasting fault may follow. Then the faults stop, and the pair must recover and empty its queues within a time
 * limit. The same seed gives exactly the same run.
 */
import { SERVERS, type LogLine } from '../../../base/index.ts';
import type { InvariantViolation } from '../checkers/checker.ts';
import { allCheckers, type Checker } from '../checkers/index.ts';
import { SIM_QUEUES } from '../clients/queue-clients.ts';
import type { Sensor } from '../clients/sensor.ts';
import { DISK_FAILURES } from '../disk/failures.ts';
import type { FaultWorld } from '../faults/fault.ts';
import { FaultInjector, type FaultName } from '../faults/index.ts';
import { startForwardChanges } from '../forwards/forward-changes.ts';
import { forwardCounts, forwardingTo } from '../forwards/sim-forwards.ts';
import type { JmsClients } from '../jms/jms-clients.ts';
import { nothingPlanted, type Plant } from '../pair/plant.ts';
import { SimPair, type LockKind } from '../pair/sim-pair.ts';
import { noScenario, type FaultScenario } from '../planted/index.ts';
import { SimRandom } from '../time/sim-random.ts';
import { LastingPhase } from './lasting-phase.ts';
import { RunClients, type RunClientOptions } from './run-clients.ts';
import { BY_SEED, drawRunPlan, knowsQueuesAndWitness, type RunChoices, type RunPlan } from './run-plan.ts';
import { Trace } from './trace.ts';

/**
 * Maximum time from the end of the last fault until the pair is ACTIVE/PASSIVE with empty queues. It covers
 * the longest sequence of waits that the settings allow: an operator starts a stopped process (5 s), a dead
 * machine's lease expires (10 s), a shrink is given up (20 s), a start looks for its peer (5 s), a claim's
 * turn passes on (6 s), a switchover is given up (10 s), and some time for the queues. In practice it takes
 * less than 10 s. The pause that rule Progress gives a failing standby does not count.
 */
export const LIVENESS_MS = 60_000;

/**
 * The phases in which all clients are silent: the wait for data in flight, the timeout for the acknowledgement of
 * the single message, and the deadline for its delivery. Their sum plus one ping interval is shorter than the
 * clients' timeout.
 */
const QUIET_MS = { before: 200, acknowledged: 800, delivered: 200 };

/** Time for both servers to apply everything after the clients have left. */
const REST_MS = 5_000;

/** How often the checkers see the forwards while they work off their queues. */
const POLL_MS = 1_000;

/** The faults after which a forward may drop messages to free space. */
const FULL_DISKS: readonly FaultName[] = ['diskFull', 'diskRunsOut', 'bothDisksRunOut'];

/** Total size of the large messages during the random faults, and during a lasting one. They cost CPU time. */
const LARGE_BYTES = { random: 300_000, lasting: 1_000_000 };

/**
 * Valid reasons for a process to stop: a disk that fails, or an operator. A disk that the pair itself has filled
 * is not a valid reason.
 */
const { usedUp: _, ...EXPECTED_DISK_EXITS } = DISK_FAILURES;
const EXPECTED_EXITS = [
  ...Object.values(EXPECTED_DISK_EXITS),
  'the disk has not answered',
  'stopped by its operator',
];

export type SimulateOptions = RunChoices &
  RunClientOptions &
  Readonly<{
    plant: Plant;
    scenario: FaultScenario;
  }>;

export type RunResult = Readonly<{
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
  /** What the JMS programs have done. */
  jms: Readonly<Record<string, number>>;
  /** What was checked during a lasting fault. */
  lasting: Readonly<Record<string, number>>;
}>;

export function simulate(seed: number, options: Partial<SimulateOptions> = {}): Promise<RunResult> {
  return new Simulation(seed, {
    safetyMs: 120_000,
    plant: nothingPlanted,
    scenario: noScenario,
    hasGroups: null,
    hasMqtt5: null,
    isVerbose: false,
    ...BY_SEED,
    ...options,
  }).run();
}

class Simulation {
  readonly #seed: number;
  readonly #options: SimulateOptions;
  readonly #pair: SimPair;
  readonly #trace: Trace;
  readonly #random: SimRandom;
  readonly #plan: RunPlan;
  readonly #checkers: readonly Checker[];
  readonly #clients: RunClients;
  readonly #faultInjector: FaultInjector;
  readonly #lasting: LastingPhase | null;
  readonly #states: Record<string, number> = {};
  #broken: RunResult['broken'] = null;
  #lastSteps = '';
  /** When the latest pause ends that a server has announced for its standby. */
  #pauseEndsAt = 0;

  constructor(seed: number, options: SimulateOptions) {
    this.#seed = seed;
    this.#options = options;
    this.#random = new SimRandom(seed);
    this.#plan = drawRunPlan(seed, this.#random, options);
    const { settings, lock, older, releases, queueRandom, forwards, jms, lasting } = this.#plan;
    this.#trace = new Trace(() => this.#pair.clock.now());
    this.#pair = new SimPair({
      seed: this.#random.below(2 ** 32),
      ...settings,
      lock,
      amqp: jms?.amqp ?? null,
      queues: [...(queueRandom === null ? [] : SIM_QUEUES), ...(forwards?.queues ?? [])],
      forwards: forwards?.settings ?? {},
      forwarding: (process) => forwardingTo(this.#clients.forwards, process),
      releases,
      plant: options.plant,
      events: {
        onLog: (line) => this.#onLog(line),
        onTransition: (server) => {
          this.#check((checker) => checker.onTransition?.(server));
          this.#noticeStep();
        },
        onCommit: (server, stamp) => {
          this.#trace.addToHash(`committed ${server.me} ${stamp.epoch}/${stamp.seq}`);
          this.#lasting?.commits.onCommit(stamp);
          for (const queue of this.#clients.queues) queue.update(server.broker, this.#pair.clock.now());
          this.#clients.operator?.log.update(server.broker, this.#pair.clock.now());
          this.#check((checker) => checker.onCommit?.(server, stamp));
        },
        onExit: (machine, why) => this.#ended(machine.name, why),
      },
    });
    this.#pair.share.kind = new SimRandom(seed + 0x53b).oneOf(['nfs', 'smb']);
    this.#clients = new RunClients({
      pair: this.#pair,
      plan: this.#plan,
      options,
      random: this.#random,
      trace: this.#trace,
      onReceived: (received) => this.#check((checker) => checker.onReceived?.(received)),
      onRead: (reading) => this.#check((checker) => checker.onRead?.(reading)),
      onQueueCommand: (event) => this.#check((checker) => checker.onQueueCommand?.(event)),
      onJmsDelivery: (event) => this.#check((checker) => checker.onJmsDelivery?.(event)),
      onViolation: (promise, what) => this.#reportViolation(promise, what),
    });
    this.#checkers = allCheckers({
      pair: this.#pair,
      traffic: this.#clients.traffic,
      willClients: this.#clients.willClients,
      // No server declares a queue beside a release before 0.3.0.
      queues: knowsQueuesAndWitness(older) ? this.#clients.queues : [],
      managedQueue: this.#clients.operator?.log ?? null,
      forwards: this.#clients.forwards,
      jms: this.#clients.jms?.log ?? null,
      wasDiskFull: () => FULL_DISKS.some((name) => this.#faultInjector.counts.has(name)),
    });
    const world: FaultWorld = {
      pair: this.#pair,
      clients: this.#clients.initial,
      consumers: [...this.#clients.consumers],
      willClients: this.#clients.willClients,
      away: new Set(),
      publishLarge: (bytes) => this.#clients.publishLarge(bytes),
    };
    this.#faultInjector = new FaultInjector(
      world,
      { random: new SimRandom(this.#random.below(2 ** 32)), only: options.faults },
      (text) => this.#trace.addToStory(text),
    );
    // The reserve of a simulated disk is too small for large messages.
    if (!FULL_DISKS.some((name) => this.#faultInjector.names.includes(name)))
      this.#clients.largeBytesLeft = LARGE_BYTES.random;
    this.#lasting =
      lasting &&
      new LastingPhase({
        ...{ ...lasting, world, clients: this.#clients, hasOlderRelease: older !== null },
        run: (ms) => this.#runUntil(() => false, ms).then(() => this.#broken === null),
        onSample: (sample) => this.#check((checker) => checker.onLastingSample?.(sample)),
        report: (text) => this.#trace.addToStory(text),
      });
  }

  async run(): Promise<RunResult> {
    const failed = (failure: unknown): void => this.#failed(failure);
    // In a real process, an unhandled rejection ends the process.
    process.on('unhandledRejection', failed);
    try {
      return await this.#runPhases();
    } finally {
      process.off('unhandledRejection', failed);
    }
  }

  async #runPhases(): Promise<RunResult> {
    const pair = this.#pair;
    const { settings, lock, older } = this.#plan;
    const endScenario = this.#options.scenario(pair, new SimRandom(this.#seed));
    for (const name of SERVERS) pair.machines[name].start();
    for (const client of this.#clients.initial) client.start();
    for (const { consumer, afterMs } of this.#clients.latecomers)
      pair.clock.after(afterMs, () => consumer.start());
    this.#trace.addToStory(`settings: ${JSON.stringify(settings)}`);
    if (older !== null)
      this.#trace.addToStory(`the ${older.server} has a release with journal format ${older.journal}`);
    if (lock === 'witness') this.#trace.addToStory('the pair has a witness');
    this.#faultInjector.start();
    this.#clients.operator?.start(this.#options.safetyMs / 2);
    this.#clients.jms?.scheduleUpgrade(this.#options.safetyMs / 2);
    this.#clients.sensor?.startBursts();
    for (const forward of this.#clients.forwards) forward.startFaults();
    const endChanges =
      this.#plan.forwards === null
        ? null
        : startForwardChanges(pair, this.#seed, (text) => this.#trace.addToStory(text));
    await this.#runUntil(() => false, this.#options.safetyMs);

    this.#trace.addToStory('the faults end');
    this.#faultInjector.stop();
    endScenario();
    this.#clients.operator?.stop();
    this.#clients.sensor?.stopBursts();
    for (const forward of this.#clients.forwards) forward.stopFaults();
    endChanges?.();
    if (this.#lasting !== null) await this.#runLasting(this.#lasting);
    for (const publisher of this.#clients.publishers) publisher.finish();
    this.#clients.jms?.finish();
    const since = pair.clock.now();
    const healedMs = await this.#recover(`${LIVENESS_MS} ms after the last fault`);
    await this.#finish(since);
    return {
      seed: this.#seed,
      lock,
      broken: this.#broken,
      hash: this.#trace.hash,
      trace: this.#trace.lines,
      story: this.#trace.story,
      virtualMs: pair.clock.now(),
      healedMs,
      acknowledged: this.#clients.traffic.acknowledged,
      delivered: this.#clients.traffic.delivered,
      faults: Object.fromEntries(this.#faultInjector.counts),
      states: this.#states,
      forwards: forwardCounts(this.#clients.forwards, pair.active),
      jms: this.#clients.jms?.log.counts() ?? {},
      lasting: this.#lasting?.counts ?? {},
    };
  }

  async #runLasting(phase: LastingPhase): Promise<void> {
    this.#clients.largeBytesLeft = LARGE_BYTES.lasting;
    await this.#recover('before the lasting fault', () => phase.isSettled());
    if (this.#broken === null) await phase.run();
    this.#faultInjector.stop();
  }

  /**
   * A new client gets the retained messages. Then all clients leave, and the checkers examine what remains.
   */
  async #finish(faultsEndedAt: number): Promise<void> {
    const { publishers, consumers, readers, latecomers, willClients, sensor, jms } = this.#clients;
    const late = this.#clients.createLateConsumer();
    late.start();
    await this.#runUntil(() => false, REST_MS);
    await this.#publishQuietly();
    if (jms !== null) await this.#finishJms(jms);
    for (const willClient of willClients) willClient.disconnect();
    await this.#runUntil(() => false, REST_MS);
    const clients = [
      ...publishers,
      ...consumers,
      ...readers,
      ...latecomers.map(({ consumer }) => consumer),
      late,
    ];
    for (const client of clients) if (client !== sensor?.publisher) client.stop();
    if (sensor !== null) await this.#finishForwards(sensor, faultsEndedAt);
    await this.#runUntil(() => false, REST_MS);
    // Entries are still written when a forward retries its last messages, and when a temporary queue expires.
    if (sensor !== null || jms !== null) await this.#runUntil(() => this.#haveAppliedAll(), REST_MS);
    this.#check((checker) => checker.onEnd?.());
  }

  async #finishJms(jms: JmsClients): Promise<void> {
    await this.#recover('after it had recovered');
    const broker = this.#pair.active?.broker;
    const queued = broker === undefined ? null : jms.log.findQueued(broker);
    if (queued !== null) this.#check((checker) => checker.onJmsEnd?.(queued));
    jms.stop();
  }

  /** The forwards deliver their backlogs. Then they get a run of bad messages, with no fault to explain a delay. */
  async #finishForwards(sensor: Sensor, faultsEndedAt: number): Promise<void> {
    const isWaiting = (): boolean => {
      const broker = this.#pair.active?.broker;
      if (broker === undefined) return true;
      return this.#clients.forwards.some((forward) => forward.backlogIn(broker).good.length > 0);
    };
    const deliver = async (): Promise<void> => {
      do {
        await this.#recover('after it had recovered');
        await this.#runUntil(() => false, POLL_MS);
        this.#check((checker) => checker.onForwardPoll?.(faultsEndedAt));
      } while (this.#broken === null && isWaiting());
    };
    await deliver();
    if (this.#broken !== null) return;
    this.#trace.addToStory('the sensor publishes a run of bad messages');
    sensor.publishBadRun();
    await deliver();
    sensor.publisher.stop();
  }

  /** Waits for the pair to recover. Returns how long that took, after any pause of the standby. */
  async #recover(when: string, isDone = (): boolean => this.#hasRecovered()): Promise<number> {
    const { clock } = this.#pair;
    const since = clock.now();
    const hasRecovered =
      (await this.#runUntil(isDone, LIVENESS_MS)) ||
      (await this.#runUntil(isDone, Math.max(0, this.#pauseEndsAt - since)));
    if (!hasRecovered) this.#reportViolation('the pair heals', `${when}: ${this.#describeState()}`);
    return Math.max(0, clock.now() - Math.max(since, this.#pauseEndsAt));
  }

  #haveAppliedAll(): boolean {
    const [one, other] = SERVERS.map(
      (name) => this.#pair.machines[name].server?.replication.replica.appliedSeq,
    );
    return one === other;
  }

  /** Publishes one message while no client sends anything else. */
  async #publishQuietly(): Promise<void> {
    this.#clients.areSilent = true;
    await this.#runUntil(() => false, QUIET_MS.before);
    const message = this.#clients.publishers[0]?.publishOne();
    await this.#runUntil(() => message?.isAcknowledged === true, QUIET_MS.acknowledged);
    await this.#runUntil(() => false, QUIET_MS.delivered);
    if (message !== undefined) this.#check((checker) => checker.onQuietPublish?.(message));
    this.#clients.areSilent = false;
  }

  /**
   * Lets time pass until the condition is true or a guarantee is broken. An exception in a server's code also
   * counts as broken.
   */
  async #runUntil(condition: () => boolean, ms: number): Promise<boolean> {
    if (this.#broken !== null) return false;
    try {
      return await this.#pair.until(() => this.#broken !== null || condition(), ms);
    } catch (failure) {
      this.#failed(failure);
      return false;
    }
  }

  #failed(failure: unknown): void {
    this.#reportViolation(
      'no part fails',
      failure instanceof Error ? (failure.stack ?? '') : String(failure),
    );
  }

  #hasRecovered(): boolean {
    const { states } = this.#pair;
    if (states !== 'ACTIVE/PASSIVE' && states !== 'PASSIVE/ACTIVE') return false;
    if (this.#pair.witness?.hasForgotten === true) return false;
    return (
      this.#clients.publishers.every(({ isDrained }) => isDrained) &&
      this.#queued() === 0 &&
      this.#jmsWorkLeft() === null
    );
  }

  #jmsWorkLeft(): string | null {
    const broker = this.#pair.active?.broker;
    return broker === undefined ? null : (this.#clients.jms?.workLeft(broker) ?? null);
  }

  /** Returns the number of messages that wait for durable consumers at the active server, without declared queues. */
  #queued(): number {
    const { primary, secondary, states } = this.#pair;
    const broker = (states.startsWith('ACTIVE') ? primary : secondary).server?.broker;
    const declared = broker?.queues.all().reduce((sum, { queue }) => sum + queue.length, 0) ?? 0;
    return (broker?.stats().queuedMessages ?? 0) - declared;
  }

  #describeState(): string {
    const waiting = this.#clients.publishers.filter(({ isDrained }) => !isDrained).length;
    const steps = SERVERS.map((name) => this.#pair.machines[name].server?.pair.step ?? '-').join(' and ');
    const record = this.#pair.witness?.hasForgotten === true ? 'the witness lacks the record; ' : '';
    const jms = this.#jmsWorkLeft();
    return `${steps}; ${record}${waiting} publishers wait, ${this.#queued()} messages are queued${jms === null ? '' : `; ${jms}`}`;
  }

  #onLog(line: LogLine): void {
    const { level, text, fields } = line;
    if (level === 'debug') {
      if (this.#options.isVerbose) this.#trace.addUnhashed(text);
      return;
    }
    if (line.code === 'LS_PAIR_REJOIN_PAUSED')
      this.#pauseEndsAt = this.#pair.clock.now() + 1_000 * Number(/(\d+) s\b/.exec(text)?.[1] ?? 0);
    const state = fields?.['state'];
    if (level === 'info' && state === undefined) this.#trace.addLine(text);
    else this.#trace.addToStory(text);
    this.#check((checker) => checker.onLog?.(line));
    if (typeof state === 'string' && text.startsWith(String(fields?.['server'])))
      this.#states[state] = (this.#states[state] ?? 0) + 1;
  }

  #noticeStep(): void {
    const steps = SERVERS.map((name) => this.#pair.machines[name].server?.pair.step ?? '-').join(' ');
    if (steps === this.#lastSteps) return;
    this.#lastSteps = steps;
    this.#faultInjector.onTransition();
  }

  /** Starts a process again, as an operator's script would, if it was stopped or its disk has failed. */
  #ended(name: string, why: string): void {
    this.#trace.addToStory(`${name}: the process has ended: ${why.split('\n')[0] ?? ''}`);
    if (!EXPECTED_EXITS.some((reason) => why.includes(reason)))
      return this.#reportViolation('no part fails', `the ${name} has ended: ${why}`);
    this.#pair.clock.after(this.#random.unit() * 5_000, () => {
      for (const server of SERVERS) if (server === name) this.#pair.machines[server].start();
    });
  }

  #check(handler: (checker: Checker) => InvariantViolation | undefined): void {
    for (const checker of this.#checkers) {
      const what = handler(checker) ?? null;
      if (what !== null) this.#reportViolation(checker.guarantee, what);
    }
  }

  #reportViolation(promise: string, what: string): void {
    if (this.#broken !== null) return;
    this.#broken = { promise, what, atMs: this.#pair.clock.now() };
    this.#trace.addToStory(`BROKEN: ${promise}: ${what}`);
  }
}
