/**
 * A pair without disk and without a network between its servers: both brokers apply the same entries. The active server
 * has real client connections and real forwards. So a takeover is one call, at any moment.
 */
import type { LogLine } from '../../../src/base/index.ts';
import { Broker, NO_PROPERTIES, plainSubscription, type Content } from '../../../src/core/broker/index.ts';
import type { Forward } from '../../../src/core/forwards/options.ts';
import type { Forwarding, StreamEvents } from '../../../src/ports/index.ts';
import type { Surroundings } from '../../../src/runtime/connections/index.ts';
import { ForwardDesk, Forwards, queuesOf } from '../../../src/runtime/forwards/index.ts';
import { SharedNotes } from '../../../src/runtime/notes/index.ts';
import { Declarations, DropTotals } from '../../../src/runtime/queues/index.ts';
import type { SimClock } from '../../../src/simulator/time/sim-clock.ts';
import { open as openSession } from '../../core/broker/entries.ts';
import { forwardWith } from '../../forwards.ts';
import { Serving } from '../serving.ts';
import { End } from './wire.ts';

/** A client whose queue has everything that was published. */
const WATCHER = 'watcher';

export type PairParts = Readonly<{
  clock: SimClock;
  name?: string;
  forwards: Readonly<Record<string, Parameters<typeof forwardWith>[0]>>;
  dial: Forwarding['dial'];
  forwarding?: Partial<Forwarding>;
}>;

export class MemoryPair {
  readonly clock: SimClock;
  readonly label: string;
  readonly #parts: PairParts;
  #forwardOptions: Readonly<Record<string, Forward>>;
  #brokers: readonly [active: Broker, other: Broker] = [new Broker(), new Broker()];
  #serving: Serving | null = null;
  #forwards: Forwards | null = null;
  #drops: DropTotals | null = null;
  #streams: End[] = [];
  readonly lines: LogLine[] = [];
  /** How long it takes to commit. */
  commitMs = 1;
  epoch = 0;
  /** The epoch in which an operator forced the pair. */
  forced = 0;

  private constructor(parts: PairParts) {
    this.#parts = parts;
    this.clock = parts.clock;
    this.label = `${parts.name ?? 'plant'}-0123abcd`;
    this.#forwardOptions = optionsOf(parts.forwards);
  }

  static async begin(parts: PairParts): Promise<MemoryPair> {
    const pair = new MemoryPair(parts);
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
  get serving(): Serving {
    return present(this.#serving);
  }

  get forwards(): Forwards {
    return present(this.#forwards);
  }

  get drops(): DropTotals {
    return present(this.#drops);
  }

  get desk(): ForwardDesk {
    return new ForwardDesk(this.forwards, this.drops, () => null);
  }

  /** What an operator sees and does at the standby. */
  standbyDesk(): ForwardDesk {
    const [active, other] = this.#brokers;
    const { forwards, drops } = this.#server([other, active]);
    return new ForwardDesk(forwards, drops, () => null);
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

  publish(address: string, text: string, more: Partial<Content> = {}): void {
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
  async change(forwards: PairParts['forwards']): Promise<void> {
    this.#forwardOptions = optionsOf(forwards);
    await this.switchOver();
    await this.#runs();
  }

  /** For forwards of other pairs to this one. */
  readonly accept: Forwarding['dial'] = async (_, events) => {
    const port = this.#serving?.events ?? null;
    if (port === null) return { kind: 'later', why: `${this.label} has no active server`, todo: '' };
    return End.connect(this.clock, events, (stream): StreamEvents => port.connected(stream));
  };

  /** Waits until the queues are declared, so that they get what is published. */
  async #runs(): Promise<void> {
    const { size } = new Set(Object.keys(this.#forwardOptions));
    await this.clock.runUntil(() => this.forwards.running.size === size, 1_000);
  }

  async #serve(): Promise<void> {
    this.epoch += 1;
    const { serving, forwards, drops } = this.#server(this.#brokers);
    this.#drops = drops;
    this.#serving = serving;
    this.#forwards = forwards;
    await serving.connections.open();
  }

  #server([broker, other]: readonly [Broker, Broker]): Readonly<{
    serving: Serving;
    forwards: Forwards;
    drops: DropTotals;
  }> {
    const { clock, label } = this;
    const forwards = this.#forwardOptions;
    const late: { forwards: Forwards | null; drops: DropTotals | null } = { forwards: null, drops: null };
    const notesFor = ({ propose, pairClock }: Surroundings): SharedNotes =>
      new SharedNotes({ broker, clock, proposals: { propose }, now: () => pairClock.now() });
    const serving: Serving = new Serving({}, broker, {
      ...{ clock, label },
      companions: [
        ({ propose }) =>
          new Declarations({
            ...{ broker, clock, propose },
            queues: queuesOf(forwards),
            log: { say: (line) => void this.lines.push(line) },
            whyNotRaise: () => null,
            raise: async () => null,
            released: () => undefined,
            declared: () => late.forwards?.declared(),
          }),
        (around) => (late.drops = new DropTotals({ ...around, notes: notesFor(around) })),
        (around) =>
          (late.forwards = new Forwards(
            {
              ...{ forwards, broker },
              pair: () => label,
              pairId: () => label,
              forwarding: this.#forwarding,
              notes: notesFor(around),
              log: { say: (line) => void this.lines.push(line) },
              positionOf: ({ place }) => ({ epoch: 1, ...place }),
              epochs: () => ({ present: this.epoch, forced: this.forced }),
              disk: () => null,
            },
            around,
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
      credentials: async () => ({ user: null, password: null, endsAt: null }),
      reach: async () => null,
      farSide: () => {
        throw new Error('only MQTT');
      },
      ...this.#parts.forwarding,
      dial: async (target, events) => {
        const stream = await this.#parts.dial(target, events);
        if (stream instanceof End) this.#streams.push(stream);
        return stream;
      },
    };
  }
}

const optionsOf = (forwards: PairParts['forwards']): Readonly<Record<string, Forward>> =>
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
