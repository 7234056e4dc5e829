/**
 * A pair without disk and without a network between its servers: both brokers apply the same entries. The active server
 * has real client connections and real forwards. So a takeover is one call, at any moment.
 */
import type { LogLine } from '../../../../src/base/index.ts';
import {
  Broker,
  NO_PROPERTIES,
  plainSubscription,
  type MessageContent,
  type Op,
} from '../../../../src/core/broker/index.ts';
import type { Forward } from '../../../../src/features/forwards/options.ts';
import type { Forwarding } from '../../../../src/features/forwards/ports.ts';
import type { StreamEvents } from '../../../../src/ports/index.ts';
import type { ConnectionContext } from '../../../../src/runtime/connections/index.ts';
import {
  ForwardAdmin,
  ForwardManager,
  forwardQueues,
} from '../../../../src/features/forwards/runtime/index.ts';
import { ReplicatedMetadata } from '../../../../src/runtime/metadata/index.ts';
import { QueueDeclarer, DropTotals, ForwardIntake } from '../../../../src/runtime/queues/index.ts';
import { MessageSearch, type MessageChoice } from '../../../../src/runtime/queues/messages/message-search.ts';
import { MessageChange, type ChangeAction } from '../../../../src/runtime/queues/messages/message-change.ts';
import { defaultAmqp } from '../../../../src/verify/simulator/pair/sim-pair.ts';
import type { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { open as openSession } from '../../../support/memory/broker-harness.ts';
import { forwardWith } from '../../../support/samples/forward-options.ts';
import { admissionFor, ConnectionHarness } from '../../../support/memory/connection-harness.ts';
import { MemoryStream } from '../../../../src/verify/simulator/forwards/memory-stream.ts';

/** A client whose queue has everything that was published. */
const WATCHER = 'watcher';

export type MemoryPairDeps = Readonly<{
  clock: SimClock;
  name?: string;
  /** A copy of a pair has other claims. */
  history?: string;
  forwards: Readonly<Record<string, Parameters<typeof forwardWith>[0]>>;
  dial: Forwarding['dial'];
  forwarding?: Partial<Forwarding>;
}>;

export class MemoryPair {
  readonly clock: SimClock;
  readonly label: string;
  readonly #deps: MemoryPairDeps;
  #forwardOptions: Readonly<Record<string, Forward>>;
  #brokers: readonly [active: Broker, other: Broker] = [new Broker(), new Broker()];
  #serving: ConnectionHarness | null = null;
  #forwards: ForwardManager | null = null;
  #drops: DropTotals | null = null;
  #streams: MemoryStream[] = [];
  readonly #claims: Readonly<{ id: string; firstSeq: number }>[] = [];
  readonly lines: LogLine[] = [];
  /** How long it takes to commit. */
  commitMs = 1;
  epoch = 0;
  /** The epoch in which an operator forced the pair. */
  forced = 0;

  private constructor(deps: MemoryPairDeps) {
    this.#deps = deps;
    this.clock = deps.clock;
    this.label = `${deps.name ?? 'plant'}-0123abcd`;
    this.#forwardOptions = optionsOf(deps.forwards);
  }

  static async begin(deps: MemoryPairDeps): Promise<MemoryPair> {
    const pair = new MemoryPair(deps);
    await pair.#serve();
    pair.serving.proposals.propose(openSession(WATCHER, { queue: ANY }), null);
    pair.serving.proposals.propose(
      { type: 'subscribe', clientId: WATCHER, subscriptions: [plainSubscription('#', 2)] },
      null,
    );
    await pair.#runs();
    return pair;
  }

  /** The active server. */
  get serving(): ConnectionHarness {
    return present(this.#serving);
  }

  get forwards(): ForwardManager {
    return present(this.#forwards);
  }

  get drops(): DropTotals {
    return present(this.#drops);
  }

  get admin(): ForwardAdmin {
    return new ForwardAdmin(this.forwards, this.drops, () => false);
  }

  /** Returns the dead letters of this queue to it, as an operator's command does. Resolves with their number. */
  async returnDeadLetters(queue = 'forward/far'): Promise<number> {
    const move = this.#change({ type: 'move', to: queue }, { queue: `DLQ.${queue}` });
    while (!move.isDone) await move.step();
    return move.messages;
  }

  /** Sets messages of a forward aside, as an operator's command does. */
  async skip(
    name: string,
    { count, until, ...choice }: Omit<MessageChoice, 'queue'> & Readonly<{ until?: number }>,
    { mayContinue = (): boolean => true } = {},
  ) {
    const { queue, reserve, release } = present(this.admin.holdBacklog(name));
    const change = this.#change({ type: 'setAside', reserve, count, until }, { ...choice, queue });
    while (!change.isDone && mayContinue()) await change.step();
    release();
    const { messages, obstacle, search, heldReport } = change;
    return {
      messages,
      isFull: obstacle !== null,
      ...heldReport,
      ...(choice.numbers && { missing: search.missing }),
    };
  }

  #change(action: ChangeAction, choice: MessageChoice): MessageChange {
    const { context } = this.forwards;
    const commit = (decide: () => readonly Op[]): Promise<boolean> =>
      new Promise((resolve) => context.proposeExclusive(decide, () => resolve(true)));
    const host = { context, commit, drops: this.drops, isActive: () => true };
    return new MessageChange(host, action, new MessageSearch(context, choice));
  }

  /** What an operator sees and does at the standby. */
  standbyAdmin(): ForwardAdmin {
    const [active, other] = this.#brokers;
    const { forwards, drops } = this.#server([other, active]);
    return new ForwardAdmin(forwards, drops, () => false);
  }

  /** Codes of warnings in the log, and the texts of other lines. */
  get log(): readonly string[] {
    return this.lines.map(({ code, text }) => code ?? text);
  }

  /** Messages of this forward that have not been confirmed. */
  waiting(name = 'far'): number {
    return this.#brokers[0].queues.get(`forward/${name}`)?.queue.length ?? 0;
  }

  /** Messages that the other system has refused: `topic=payload`. */
  aside(name = 'far'): string[] {
    return textsIn(this.#brokers[0].queues.get(`DLQ.forward/${name}`)?.queue);
  }

  /** Everything that was published here: `topic=payload`. */
  get published(): string[] {
    return textsIn(this.#brokers[0].sessionOf(WATCHER)?.queue);
  }

  publish(address: string, text: string, more: Partial<MessageContent> = {}): void {
    const { proposals, connections } = this.serving;
    const content = { address, payload: Buffer.from(text), qos: 1, isRetained: false } as const;
    const usual = { properties: NO_PROPERTIES, expiresAt: null, arrivedAt: connections.now() };
    proposals.propose({ type: 'publish', from: null, ...content, ...usual, ...more }, null);
  }

  /**
   * The active server is killed, and the other one takes over. `isCommitted`: pending proposals are committed, but the
   * server dies before it learns that.
   */
  async failOver(isCommitted = false): Promise<void> {
    const { proposals, connections } = this.serving;
    for (const stream of this.#streams.splice(0)) stream.die();
    const body = proposals.pendingBody();
    const [active, other] = this.#brokers;
    if (isCommitted) for (const broker of this.#brokers) broker.apply(body, broker.appliedSeq + 1);
    proposals.forget();
    void connections.close('it is killed');
    this.#brokers = [other, active];
    await this.#serve();
  }

  /** An operator orders a switchover. */
  async switchOver(): Promise<void> {
    const { connections } = this.serving;
    let isDrained = false;
    void connections.drain().then(() => (isDrained = true));
    await this.clock.runUntil(() => isDrained, 5_000);
    void connections.close('a switchover');
    const [active, other] = this.#brokers;
    this.#brokers = [other, active];
    await this.#serve();
  }

  /** Both stores are replaced by empty ones, and an operator forces the pair. */
  async loseEverything(): Promise<void> {
    void this.serving.connections.close('it is stopped');
    this.#brokers = [new Broker(), new Broker()];
    this.forced = this.epoch + 1;
    await this.#serve();
    await this.#runs();
  }

  /** Both servers are started again with other forwards in their profiles. */
  async change(forwards: MemoryPairDeps['forwards']): Promise<void> {
    this.#forwardOptions = optionsOf(forwards);
    await this.switchOver();
    await this.#runs();
  }

  /** Changes the forwards while the servers run. Resolves as `ForwardManager.changed`, if the clock runs. */
  apply(forwards: MemoryPairDeps['forwards']): Promise<void> {
    this.#forwardOptions = optionsOf(forwards);
    return this.forwards.changed();
  }

  /** For forwards of other pairs to this one. */
  readonly accept: Forwarding['dial'] = async (_, events) => {
    const port = this.#serving?.events ?? null;
    if (port === null) return { kind: 'later', why: `${this.label} has no active server`, todo: '' };
    return MemoryStream.connect(this.clock, events, (stream): StreamEvents => port.connected(stream));
  };

  /** Waits until the queues are declared, so that they get what is published. */
  async #runs(): Promise<void> {
    const { size } = new Set(Object.keys(this.#forwardOptions));
    await this.clock.runUntil(() => this.forwards.running.size === size, 1_000);
  }

  async #serve(): Promise<void> {
    this.epoch += 1;
    this.#claims.push({
      id: `${this.#deps.history ?? 'claim'}-${this.epoch}`,
      firstSeq: this.#brokers[0].appliedSeq + 1,
    });
    const { serving, forwards, drops } = this.#server(this.#brokers);
    this.#drops = drops;
    this.#serving = serving;
    this.#forwards = forwards;
    await serving.connections.open();
  }

  #server([broker, other]: readonly [Broker, Broker]): Readonly<{
    serving: ConnectionHarness;
    forwards: ForwardManager;
    drops: DropTotals;
  }> {
    const { clock, label } = this;
    const forwards = (): Readonly<Record<string, Forward>> => this.#forwardOptions;
    const late: { forwards: ForwardManager | null; drops: DropTotals | null; declarer?: QueueDeclarer } = {
      forwards: null,
      drops: null,
    };
    const notesFor = ({ propose, pairClock }: ConnectionContext): ReplicatedMetadata =>
      new ReplicatedMetadata({ broker, clock, proposals: { propose }, now: () => pairClock.now() });
    const serving: ConnectionHarness = new ConnectionHarness({}, broker, {
      ...{ clock, label },
      plugins: [
        ({ propose }) =>
          (late.declarer = new QueueDeclarer({
            ...{ broker, propose },
            queues: () => forwardQueues(forwards()),
            onDeclared: () => late.forwards?.declared(),
          })),
        (context) => (late.drops = new DropTotals({ ...context, metadata: notesFor(context) })),
        (context) =>
          (late.forwards = new ForwardManager(
            {
              hidesBodies: () => false,
              ...{ forwards, broker },
              admission: admissionFor(context),
              redeclare: async () => late.declarer?.redeclare(),
              pair: () => label,
              pairId: () => label,
              forwarding: this.#forwarding,
              metadata: notesFor(context),
              log: { write: (line) => void this.lines.push(line) },
              positionOf: ({ opId }) => ({
                epoch: this.#claims.findLastIndex(({ firstSeq }) => firstSeq <= opId.seq) + 1,
                ...opId,
              }),
              claimAt: (seq) => this.#claims.findLast(({ firstSeq }) => firstSeq <= seq)?.id ?? '',
              epochs: () => ({ current: this.epoch, forced: this.forced }),
              ensureQueue: () => false,
              disk: () => null,
              spaceFor: () => Infinity,
              intake: new ForwardIntake(context, notesFor(context)),
              amqp: defaultAmqp,
            },
            context,
          )),
      ],
    });
    const { proposals, connections } = serving;
    proposals.isImmediate = true;
    proposals.later = (commit) =>
      void clock.after(this.commitMs, () => {
        if (this.#serving === serving) commit();
      });
    proposals.applied = () => {
      other.apply(proposals.bodies.at(-1) ?? Buffer.alloc(0), broker.appliedSeq);
      connections.applied();
    };
    return { serving, forwards: present(late.forwards), drops: present(late.drops) };
  }

  get #forwarding(): Forwarding {
    return {
      credentials: async () => ({ user: null, password: null, expiresAt: null }),
      batchDestination: () => {
        throw new Error('only MQTT');
      },
      ...this.#deps.forwarding,
      dial: async (target, events) => {
        const stream = await this.#deps.dial(target, events);
        if (stream instanceof MemoryStream) this.#streams.push(stream);
        return stream;
      },
    };
  }
}

const optionsOf = (forwards: MemoryPairDeps['forwards']): Readonly<Record<string, Forward>> =>
  Object.fromEntries(Object.entries(forwards).map(([name, options]) => [name, forwardWith(options)]));

const ANY = { messages: 1e9, bytes: 1e12, whenFull: 'dropOldest' } as const;

type Queue = NonNullable<ReturnType<Broker['queues']['get']>>['queue'];

const textsIn = (queue: Queue | undefined): string[] =>
  [...(queue?.since(0) ?? [])].map(
    ({ message }) => `${message.address}=${Buffer.from(message.payload).toString()}`,
  );

function present<T>(value: T | null): T {
  if (value === null) throw new Error('no server is active');
  return value;
}
