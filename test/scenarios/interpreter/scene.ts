/**
 * The world of one scenario: two whole simulated servers, their clients, saved copies of stores and share,
 * and the checkers, which watch constantly. If a guarantee is broken, the scenario fails, unless its text has
 * said before that it goes beyond the guarantees.
 */
import { required, SERVERS, type ServerName } from '../../../src/base/index.ts';
import { serves, type PairOptions } from '../../../src/core/pair/index.ts';
import { allCheckers, LATE, type Checker } from '../../../src/verify/simulator/checkers/index.ts';
import { SimTraffic } from '../../../src/verify/simulator/clients/traffic.ts';
import { nothingPlanted, type Plant } from '../../../src/verify/simulator/pair/plant.ts';
import type { StoreContent } from '../../../src/verify/simulator/disk/sim-disk.ts';
import type { SimMachine } from '../../../src/verify/simulator/pair/sim-machine.ts';
import { defaultTiming, SimPair, type LockKind } from '../../../src/verify/simulator/pair/sim-pair.ts';
import type { ServerCore } from '../../../src/runtime/server/index.ts';
import { clientDeps, listOf, ScenarioConsumer, ScenarioPublisher } from './clients.ts';
import { Logs, line } from './logs.ts';
import { recordText } from './dumps.ts';
import { Mounts, type ShareCopy } from './mounts.ts';

/** Longer than any timeout of the pair. */
export const LONG_MS = 60_000;

/** Parts that a scenario can leave out, to check that it then fails. */
export type LeftOut = Readonly<{ plant?: Plant; timing?: Partial<PairOptions> }>;

/** A scenario did not meet its own requirements. */
export class ScenarioFailure extends Error {}

export type InvariantViolation = Readonly<{ promise: string; what: string }>;

/** The guarantee of `verify/simulator/checkers/in-sync-stores-complete.ts`. */
const NAMED_HOLD_ALL = 'every store in the record has all committed entries';

/** Valid reasons for a process to stop. Source: PROTOCOL.md §2 Ack (a failed disk is never retried). */
const FORESEEN_END = /the simulated disk failed|the disk has not answered|stopped by its operator/;

export class Scene {
  readonly pair: SimPair;
  readonly consoles = new Logs();
  readonly traffic: SimTraffic;
  readonly checkers: readonly Checker[];
  readonly storeCopies = new Map<string, StoreContent>();
  readonly shareCopies = new Map<string, ShareCopy>();
  /** Executes requests that hang in the share. */
  readonly hanging: (() => void)[] = [];
  readonly mounts: Mounts;
  /** Why the following part is beyond the guarantees; null if it is not. */
  beyond: string | null = null;
  readonly broken: InvariantViolation[] = [];
  /**
   * An old store or record was restored, so the servers are not responsible for what the record says about
   * the stores.
   */
  isRestored = false;
  publisher: ScenarioPublisher;
  readonly #consumers: ScenarioConsumer[] = [];
  readonly #acknowledged: string[] = [];
  readonly #delivered: string[] = [];
  readonly #records: string[] = [];
  #lastRecord = '';
  #failure: ScenarioFailure | null = null;

  constructor(leftOut: LeftOut = {}, lock: LockKind = 'share') {
    const { plant = nothingPlanted, timing = {} } = leftOut;
    this.mounts = new Mounts();
    this.pair = new SimPair({
      seed: 1,
      lock,
      timing: { ...defaultTiming, ...timing },
      plant: this.mounts.plant(plant),
      events: {
        onLog: (said) => {
          this.consoles.record(said);
          this.#look((checker) => checker.onLog?.(said));
        },
        onTransition: (server) => this.#stepped(server),
        onCommit: (server, stamp) => this.#look((checker) => checker.onCommit?.(server, stamp)),
        onExit: (machine, why) => this.#ended(machine, why),
      },
    });
    this.traffic = new SimTraffic({
      note: (text) => this.#noted(text),
      received: (received) => this.#look((checker) => checker.onReceived?.(received)),
      reportViolation: (what) => this.breaks('clients see what MQTT promises', what),
    });
    this.checkers = allCheckers({
      actions: null,
      archive: null,
      pair: this.pair,
      traffic: this.traffic,
      willClients: [],
      queues: [],
      managedQueue: null,
      forwards: [],
      jms: null,
      routing: null,
      wasDiskFull: () => false,
    });
    this.publisher = new ScenarioPublisher(
      clientDeps(this.pair, { clientId: 'publisher', isClean: true, at: null }),
      this.traffic,
    );
  }

  machine(server: ServerName): SimMachine {
    return this.pair.machines[server];
  }

  /** Returns the server process. Fails if none is running. */
  server(name: ServerName): ServerCore {
    const { server } = this.machine(name);
    if (server === null) throw new ScenarioFailure(`no process of the ${name} runs`);
    return server;
  }

  get isAnyoneServing(): boolean {
    return SERVERS.some((name) => serves(this.machine(name).server?.pair.state ?? 'STOPPED'));
  }

  get isWhole(): boolean {
    return this.pair.states === 'ACTIVE/PASSIVE' || this.pair.states === 'PASSIVE/ACTIVE';
  }

  /** The durable consumer of everything, and the publisher. Both find the active server. */
  async startClients(): Promise<void> {
    const consumer = this.subscribe('consumer', { isClean: false, at: null });
    this.publisher.start();
    const isReady = (): boolean => consumer.log.subscribedAt !== null && this.publisher.isConnected;
    await this.until(isReady, LONG_MS, 'both clients are served');
  }

  subscribe(clientId: string, how: Readonly<{ isClean: boolean; at: ServerName | null }>): ScenarioConsumer {
    const consumer = new ScenarioConsumer(clientDeps(this.pair, { clientId, ...how }), this.traffic);
    this.#consumers.push(consumer);
    consumer.start();
    return consumer;
  }

  /** A late subscriber, for the retained messages. */
  subscribeLate(): void {
    this.subscribe(LATE, { isClean: true, at: null });
  }

  stopClients(): void {
    this.publisher.stop();
    for (const consumer of this.#consumers) consumer.stop();
  }

  /** Lets time pass until the condition is true. Fails if this takes longer than `ms`. */
  async until(isSo: () => boolean, ms: number, what: string): Promise<void> {
    const hasEnded = (): boolean => this.#failure !== null || isSo();
    const isReached = await this.pair.until(hasEnded, ms);
    if (this.#failure !== null) throw this.#failure;
    if (!isReached) throw new ScenarioFailure(`not within ${ms} ms: ${what}; ${this.#whereabouts()}`);
  }

  async run(ms: number): Promise<void> {
    await this.pair.until(() => this.#failure !== null, ms);
    if (this.#failure !== null) throw this.#failure;
  }

  breaks(promise: string, what: string): void {
    if (this.beyond === null) this.#failure ??= new ScenarioFailure(`BROKEN: ${promise}: ${what}`);
    else if (!this.broken.some((one) => one.promise === promise)) this.broken.push({ promise, what });
  }

  /** Returns all output since the last call. */
  takeOutput(): string[] {
    this.#noteRecord();
    const clients = [
      { what: 'acknowledged', ids: this.#acknowledged.splice(0) },
      { what: 'delivered', ids: this.#delivered.splice(0) },
    ].flatMap(({ what, ids }) => (ids.length === 0 ? [] : [`${what} ${listOf(new Set(ids))}`]));
    return [
      ...this.consoles.take(),
      ...this.#records.splice(0).map((text) => line('record', text)),
      ...(clients.length === 0 ? [] : [line('clients', clients.join('; '))]),
    ];
  }

  /** Returns each record that was on the share, once. */
  #noteRecord(): void {
    const text = recordText(this);
    if (text === this.#lastRecord) return;
    if (this.#lastRecord !== '' || !text.startsWith('none')) this.#records.push(text);
    this.#lastRecord = text;
  }

  #stepped(server: ServerCore): void {
    this.#noteRecord();
    this.#look((checker) => checker.onTransition?.(server));
  }

  #noted(text: string): void {
    const [what, id] = text.startsWith('acknowledged ')
      ? [this.#acknowledged, text.slice('acknowledged '.length)]
      : [this.#delivered, required(text.split(' received ')[1], 'what was received')];
    if (what === this.#acknowledged || text.startsWith('consumer ')) what.push(id);
  }

  #ended({ name }: SimMachine, why: string): void {
    const [first = ''] = why.split('\n');
    this.consoles.add(name, `the process has ended: ${first}`);
    if (!FORESEEN_END.test(why)) this.breaks('no part fails', `the ${name} has ended: ${why}`);
  }

  #look(question: (checker: Checker) => string | null | undefined): void {
    for (const checker of this.checkers) {
      if (this.isRestored && checker.guarantee === NAMED_HOLD_ALL) continue;
      const what = question(checker) ?? null;
      if (what !== null) this.breaks(checker.guarantee, what);
    }
  }

  #whereabouts(): string {
    const steps = SERVERS.map((name) => this.machine(name).server?.pair.step ?? '-').join(' and ');
    return `they are ${steps}`;
  }
}
