/**
 * Simulates one run of the whole pair with faults from a seed. In the first phase, anything can fail at any time.
 * A lasting fault may follow. Then the faults stop, and the pair must recover and empty its queues within a time
 * limit. The same seed gives exactly the same run.
 */
import { SERVERS } from '../../../base/index.ts';
import { SimArchive } from '../archive/sim-archive.ts';
import { allCheckers } from '../checkers/index.ts';
import { mixedQueues } from '../jms/consumer-mix.ts';
import { SIM_QUEUES } from '../clients/queue-clients.ts';
import type { FaultWorld } from '../faults/fault.ts';
import { FaultInjector, type FaultName } from '../faults/index.ts';
import { startForwardChanges } from '../forwards/forward-changes.ts';
import { forwardCounts, forwardingTo } from '../forwards/sim-forwards.ts';
import { nothingPlanted } from '../pair/plant.ts';
import { EXIT_CODES, type SimMachine } from '../pair/sim-machine.ts';
import { SimPair, type LockKind } from '../pair/sim-pair.ts';
import { noScenario, type FaultScenario } from '../planted/index.ts';
import { SimRandom } from '../time/sim-random.ts';
import { FinalPhase } from './final-phase.ts';
import { runHaltPhase } from './halt-phase.ts';
import { LastingPhase } from './lasting-phase.ts';
import { LIVENESS_MS, Recovery } from './recovery.ts';
import { runRotPhase } from './rot-phase.ts';
import { RunClients, type RunClientOptions } from './run-clients.ts';
import { RunMonitor } from './run-monitor.ts';
import { BY_SEED, drawRunPlan, type RunChoices, type RunPlan } from './run-plan.ts';
import { SimUpgrade } from './upgrade.ts';

/** The faults after which a forward may drop messages to free space. */
const FULL_DISKS: readonly FaultName[] = ['diskFull', 'diskRunsOut', 'bothDisksRunOut'];

const CLOCK_FAULTS: readonly FaultName[] = ['wallClockJumps', 'freezeMachine'];

/** Total size of the large messages during the random faults, and during a lasting one. They cost CPU time. */
const LARGE_BYTES = { random: 300_000, lasting: 1_000_000 };

export type SimulateOptions = RunChoices &
  RunClientOptions &
  Readonly<{
    scenario: FaultScenario;
    /** Average time between two faults; null to let the seed decide. */
    faultEveryMs: number | null;
    /** To test one checker: only this guarantee ends the run, even if a planted bug breaks another one first. */
    onlyPromise?: string | undefined;
  }>;

export type RunResult = Readonly<{
  seed: number;
  lock: LockKind;
  /** Null if every guarantee held. */
  broken: RunMonitor['broken'];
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
  /** What the archive has done. */
  archive: Readonly<Record<string, number>>;
}>;

/** Leaves out the further clients and the lasting fault that a seed may add. */
export const NO_EXTRAS = {
  hasGroups: false,
  hasMqtt5: false,
  hasQueues: false,
  hasOperator: false,
  hasJms: false,
  hasConsumerMix: false,
  hasXa: false,
  hasRouting: false,
  forwards: 'none',
  lasting: 'none',
  hasRot: false,
  hasHalt: false,
  hasTrail: false,
} as const;

export function simulate(seed: number, options: Partial<SimulateOptions> = {}): Promise<RunResult> {
  return new Simulation(seed, {
    safetyMs: 120_000,
    plant: nothingPlanted,
    scenario: noScenario,
    faultEveryMs: null,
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
  readonly #monitor: RunMonitor;
  readonly #recovery: Recovery;
  readonly #random: SimRandom;
  readonly #plan: RunPlan;
  readonly #clients: RunClients;
  readonly #faultInjector: FaultInjector;
  readonly #lasting: LastingPhase | null;
  readonly #upgrade: SimUpgrade | null;
  readonly #archive: SimArchive | null;
  #lastSteps = '';

  constructor(seed: number, options: SimulateOptions) {
    this.#seed = seed;
    this.#options = options;
    this.#random = new SimRandom(seed);
    this.#plan = drawRunPlan(seed, this.#random, options);
    const { settings, lock, upgrade, releases, queueRandom, forwards, jms, orders, lasting } = this.#plan;
    this.#monitor = new RunMonitor(() => this.#pair.clock, options.isVerbose, options.onlyPromise);
    this.#pair = new SimPair({
      seed: this.#random.below(2 ** 32),
      ...settings,
      leavesSlowDisk: new SimRandom(seed + 0xd15c).chance(0.5),
      lock,
      trail: () => (this.#plan.hasTrail ? { excluded: [] } : null),
      amqp: jms?.amqp ?? null,
      queues: [
        ...(queueRandom === null ? [] : SIM_QUEUES),
        ...(forwards === null ? [] : [...forwards.queues, ...forwards.sourceQueues]),
        ...(orders?.queues ?? []),
        ...(jms?.mixRandom ? mixedQueues() : []),
      ],
      forwards: forwards?.settings ?? {},
      forwarding: (process) => forwardingTo(this.#clients.forwards, process),
      releases,
      plant: options.plant,
      events: {
        onLog: (line) => this.#monitor.onLog(line),
        onTransition: (server) => {
          this.#monitor.check((checker) => checker.onTransition?.(server));
          this.#noticeStep();
        },
        onCommit: (server, stamp) => {
          this.#monitor.trace.addToHash(`committed ${server.me} ${stamp.epoch}/${stamp.seq}`);
          this.#lasting?.commits.onCommit(stamp);
          for (const queue of this.#clients.queues) queue.update(server.broker, this.#pair.clock.now());
          for (const { arrivals } of this.#clients.forwards) arrivals.update(server.broker);
          this.#clients.operator?.log.update(server.broker, this.#pair.clock.now());
          this.#monitor.check((checker) => checker.onCommit?.(server, stamp));
          const changes = this.#clients.orders?.places.update(server.broker);
          if (changes !== undefined) this.#monitor.check((checker) => checker.onOrdersChanged?.(changes));
        },
        onExit: (machine, why) => this.#ended(machine, why),
      },
    });
    this.#pair.share.kind = new SimRandom(seed + 0x53b).oneOf(['nfs', 'smb']);
    this.#clients = new RunClients({
      pair: this.#pair,
      plan: this.#plan,
      options,
      random: this.#random,
      trace: this.#monitor.trace,
      onReceived: (received) => this.#monitor.check((checker) => checker.onReceived?.(received)),
      onRead: (reading) => this.#monitor.check((checker) => checker.onRead?.(reading)),
      onQueueCommand: (event) => this.#monitor.check((checker) => checker.onQueueCommand?.(event)),
      onJmsDelivery: (event) => this.#monitor.check((checker) => checker.onJmsDelivery?.(event)),
      onOrder: (event) => this.#monitor.check((checker) => checker.onOrder?.(event)),
      onViolation: (promise, what) => this.#monitor.reportViolation(promise, what),
    });
    this.#upgrade =
      upgrade && new SimUpgrade(this.#pair, upgrade, (text) => this.#monitor.trace.addToStory(text));
    this.#archive = this.#plan.hasTrail ? new SimArchive(this.#pair, new SimRandom(seed + 0xa4c)) : null;
    this.#recovery = new Recovery(this.#pair, this.#clients, this.#monitor);
    this.#monitor.checkers = allCheckers({
      pair: this.#pair,
      traffic: this.#clients.traffic,
      actions: this.#clients.actions,
      archive: this.#archive,
      willClients: this.#clients.willClients,
      queues: this.#clients.queues,
      upgrade: this.#upgrade,
      managedQueue: this.#clients.operator?.log ?? null,
      forwards: this.#clients.forwards,
      jms: this.#clients.jms?.log ?? null,
      routing: this.#clients.jms?.routing ?? null,
      orders: this.#clients.orders,
      mayTimeJump: () => CLOCK_FAULTS.some((name) => this.#faultInjector.counts.has(name)),
      wasDiskFull: () => FULL_DISKS.some((name) => this.#faultInjector.counts.has(name)),
    });
    const world: FaultWorld = {
      pair: this.#pair,
      clients: this.#clients.initial,
      consumers: [...this.#clients.consumers],
      willClients: this.#clients.willClients,
      orders: this.#clients.orders,
      away: new Set(),
      publishLarge: (bytes) => this.#clients.publishLarge(bytes),
    };
    this.#faultInjector = new FaultInjector(
      world,
      {
        random: new SimRandom(this.#random.below(2 ** 32)),
        only: options.faults,
        meanMs: options.faultEveryMs,
      },
      (text) => this.#monitor.trace.addToStory(text),
    );
    // The reserve of a simulated disk is too small for large messages.
    if (!FULL_DISKS.some((name) => this.#faultInjector.names.includes(name)))
      this.#clients.largeBytesLeft = LARGE_BYTES.random;
    this.#lasting =
      lasting &&
      new LastingPhase({
        ...{ ...lasting, world, clients: this.#clients },
        run: (ms) => this.#monitor.run(ms),
        onSample: (sample) => this.#monitor.check((checker) => checker.onLastingSample?.(sample)),
        report: (text) => this.#monitor.trace.addToStory(text),
      });
  }

  async run(): Promise<RunResult> {
    const failed = (failure: unknown): void => this.#monitor.failed(failure);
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
    const { settings, lock, orders } = this.#plan;
    const endScenario = this.#options.scenario(pair, new SimRandom(this.#seed));
    for (const name of SERVERS) pair.machines[name].start();
    for (const client of this.#clients.initial) client.start();
    for (const { consumer, afterMs } of this.#clients.latecomers)
      pair.clock.after(afterMs, () => consumer.start());
    this.#monitor.trace.addToStory(`settings: ${JSON.stringify(settings)}`);
    if (lock === 'witness') this.#monitor.trace.addToStory('the pair has a witness');
    if (orders !== null)
      this.#monitor.trace.addToStory(
        `workers: ${orders.workers.join(', ')}; delays before retries: [${orders.delaysMs.join(', ')}]`,
      );
    this.#faultInjector.start();
    this.#clients.operator?.start(this.#options.safetyMs / 2);
    this.#upgrade?.start(this.#options.safetyMs);
    this.#clients.sensor?.startBursts();
    for (const forward of this.#clients.forwards) forward.startFaults();
    const endChanges =
      this.#plan.forwards === null
        ? null
        : startForwardChanges(pair, this.#seed, (text) => this.#monitor.trace.addToStory(text));
    await this.#monitor.run(this.#options.safetyMs);

    this.#monitor.trace.addToStory('the faults end');
    this.#faultInjector.stop();
    this.#upgrade?.stop();
    endScenario();
    this.#clients.operator?.stop();
    this.#clients.orders?.finish();
    this.#clients.sensor?.stopBursts();
    for (const forward of this.#clients.forwards) forward.stopFaults();
    endChanges?.();
    const { rotRandom, haltRandom } = this.#plan;
    const deps = { pair, clients: this.#clients, monitor: this.#monitor, recovery: this.#recovery };
    const continues =
      (rotRandom === null || (await runRotPhase({ ...deps, random: rotRandom }))) &&
      (haltRandom === null || (await runHaltPhase({ ...deps, random: haltRandom })));
    const healedMs = continues ? await this.#finish() : 0;
    return {
      seed: this.#seed,
      lock,
      broken: this.#monitor.broken,
      hash: this.#monitor.trace.hash,
      trace: this.#monitor.trace.lines,
      story: this.#monitor.trace.story,
      virtualMs: pair.clock.now(),
      healedMs,
      acknowledged: this.#clients.traffic.acknowledged,
      delivered: this.#clients.traffic.delivered,
      faults: Object.fromEntries(this.#faultInjector.counts),
      states: this.#monitor.states,
      forwards: forwardCounts(this.#clients.forwards, pair.active),
      jms: {
        ...this.#clients.jms?.log.counts(),
        ...this.#clients.jms?.routing?.counts,
        ...this.#clients.orders?.log.counts,
      },
      lasting: this.#lasting?.counts ?? {},
      archive: this.#archive?.counts ?? {},
    };
  }

  /** Returns how long the pair took to recover. */
  async #finish(): Promise<number> {
    const pair = this.#pair;
    if (this.#lasting !== null) await this.#runLasting(this.#lasting);
    for (const publisher of this.#clients.publishers) publisher.finish();
    this.#clients.jms?.finish();
    const since = pair.clock.now();
    const healedMs = await this.#recovery.wait(`${LIVENESS_MS} ms after the last fault`);
    await new FinalPhase(pair, this.#clients, this.#monitor).run(since);
    return healedMs;
  }

  async #runLasting(phase: LastingPhase): Promise<void> {
    this.#clients.largeBytesLeft = LARGE_BYTES.lasting;
    await this.#recovery.wait('before the lasting fault', () => phase.isSettled());
    if (this.#monitor.broken === null) await phase.run();
    this.#faultInjector.stop();
  }

  #noticeStep(): void {
    this.#upgrade?.onTransition();
    const steps = SERVERS.map((name) => this.#pair.machines[name].server?.pair.step ?? '-').join(' ');
    if (steps === this.#lastSteps) return;
    this.#lastSteps = steps;
    this.#faultInjector.onTransition();
  }

  /** Only exit code 142 restarts a server. After an error of its disk, an operator starts it. */
  #ended(machine: SimMachine, why: string): void {
    const { name, exitCode } = machine;
    const { trace } = this.#monitor;
    trace.addToStory(`${name}: the process has ended: ${why.split('\n')[0] ?? ''}`);
    this.#monitor.check((checker) => checker.onExit?.(name, why));
    if (this.#monitor.broken !== null) return;
    this.#pair.clock.after(this.#random.unit() * 5_000, () => {
      if (exitCode !== EXIT_CODES.again)
        trace.addToStory(`an operator starts the ${name} after its disk error`);
      machine.start();
    });
  }
}
