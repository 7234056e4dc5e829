/**
 * All client connections of an active server, for all protocols. It knows who is connected, and which session
 * belongs to which client. It is only open while this server is active. After that, it sends nothing more, and
 * discards the answers that were waiting for a commit. Source: PROTOCOL.md §2 Ack, §3.
 */
import { present, RareWarnings, type Clock, type Log, type Random } from '../../base/index.ts';
import type { Broker, BrokerStats, Session, Taker } from '../../core/broker/index.ts';
import type { Sight, TimeTold } from '../../core/pair/index.ts';
import type { ByteStream, Listener, StreamEvents } from '../../ports/index.ts';
import { whoText, type Access } from '../access/index.ts';
import type { Successor } from '../pair/index.ts';
import type { Proposals } from '../proposals.ts';
import { Traffic } from '../sys/index.ts';
import { AccessReview } from './access-review.ts';
import { Backpressure } from './backpressure.ts';
import { Clients } from './clients.ts';
import type { Connection } from './connection.ts';
import type { Companion, Protocol } from './conversation.ts';
import { whyLeft, type Ending, type Fault } from './ending.ts';
import { Drain } from './drain.ts';
import { Entrance } from './entrance.ts';
import { connectionFaults } from './faults.ts';
import { LastEndings, type LastEnding } from './last-endings.ts';
import { Line } from './line.ts';
import type { ConnectionOptions } from './options.ts';
import { PairClock } from './pair-clock.ts';
import { PendingProposals } from './pending-proposals.ts';
import { Ports } from './ports.ts';
import { RetainedSweep } from './retained-sweep.ts';
import { StreamConnection } from './stream-connection.ts';
import type { Surroundings } from './surroundings.ts';

export type ConnectionsParts = Readonly<{
  broker: Broker;
  proposals: Proposals;
  access: Access;
  listeners: readonly Listener[];
  clock: Clock;
  random: Random;
  log: Log;
  options: ConnectionOptions;
  /** The protocols, by the names that listeners use. */
  protocols: Readonly<Record<string, (around: Surroundings) => Protocol>>;
  /** Other components that run while this server is active. */
  companions?: readonly ((around: Surroundings) => Companion)[];
}>;

type Spoken = Readonly<{ protocol: Protocol; around: Surroundings }>;

export type ConnectionsStats = BrokerStats &
  Readonly<{
    /** Connected clients. */
    clients: number;
    /** Open connections, including those that have not sent CONNECT. */
    connections: number;
    droppedMessages: number;
    /**
     * Messages from and to clients since this process started, the bytes of their packets, and the number of
     * accepted clients.
     */
    messagesIn: number;
    messagesOut: number;
    bytesIn: number;
    bytesOut: number;
    connects: number;
  }>;

/** Maximum number of sessions that an operator ends at the same time. The others follow. */
const ENDED_TOGETHER = 200;

const NO_EVENTS: StreamEvents = {
  data: () => undefined,
  drained: () => undefined,
  ended: () => undefined,
  closed: () => undefined,
};

export class Connections {
  readonly #parts: ConnectionsParts;
  readonly #ports: Ports;
  readonly #warnings: RareWarnings;
  readonly #pairClock: PairClock;
  readonly #review: AccessReview;
  readonly #sweep: RetainedSweep;
  readonly #drain: Drain;
  readonly #pending: PendingProposals;
  readonly #backpressure: Backpressure;
  readonly #traffic = new Traffic();
  readonly #left = { bytes: 0 };
  readonly #reading: Line<() => void>;
  readonly #delivering: Line<Taker>;
  readonly #spoken: ReadonlyMap<string, Spoken>;
  readonly #companions: readonly Companion[];
  /** The plugins that can throttle clients. */
  readonly #holders: readonly Companion[];
  /** The declared queues that this server reads. */
  readonly #readers = new Map<Session, () => void>();
  readonly #connections = new Set<Connection>();
  readonly #bySession = new Map<Session, Connection>();
  readonly #lastEndings = new LastEndings();
  #isServing = false;
  /** Changes when the server starts or stops accepting clients. */
  #term = 0;
  #droppedWarned = 0;

  constructor(parts: ConnectionsParts) {
    const { access, broker, clock, log, options, proposals, protocols } = parts;
    this.#parts = parts;
    this.#ports = new Ports(parts.listeners);
    this.#warnings = new RareWarnings(clock, log);
    this.#pairClock = new PairClock(clock);
    this.#drain = new Drain({
      clock,
      drainCompanions: () => this.#companions.flatMap((companion) => companion.drain?.() ?? []),
      stopAccepting: () => {
        for (const connection of [...this.#connections]) connection.read();
        proposals.hurry();
      },
      isSettled: () => this.#isSettled(),
    });
    this.#pending = new PendingProposals({ broker, proposals, onCommit: () => this.#drain.check() });
    this.#backpressure = new Backpressure({
      broker,
      proposals,
      options,
      isDraining: () => this.#drain.isDraining,
      isDelivered: () => this.#delivering.isEmpty,
      isPluginThrottling: () => this.#holders.some((companion) => companion.isHoldingBack?.()),
    });
    this.#reading = new Line({ clock, act: (read) => read(), emptied: () => this.#drain.check() });
    const byTaker: ReadonlyMap<Taker, Connection> = this.#bySession;
    const readers: ReadonlyMap<Taker, () => void> = this.#readers;
    this.#delivering = new Line({
      clock,
      act: (taker) => {
        const connection = byTaker.get(taker);
        if (connection !== undefined) connection.deliver();
        else readers.get(taker)?.();
      },
      emptied: () => {
        this.#deliverReady();
        this.released();
        this.#drain.check();
      },
    });
    this.#review = new AccessReview({
      access,
      broker,
      clock,
      connections: () => [...this.#connections],
      bySession: this.#bySession,
      isDraining: () => this.#drain.isDraining,
      propose: this.#pending.propose,
      warn: (code, text) => this.#warnings.warn(code, `A client ${text}`),
    });
    this.#sweep = new RetainedSweep({
      clock,
      now: () => this.#pairClock.now(),
      isNeeded: () => broker.hasExpiringRetained,
      expired: (now, count) => broker.expiredRetained(now, count),
      isHoldingBack: () => this.#backpressure.isThrottling(),
      propose: this.#pending.propose,
    });
    this.#spoken = new Map(
      Object.entries(protocols).map(([name, speak]) => {
        const around = this.#surroundings();
        return [name, { around, protocol: speak(around) }];
      }),
    );
    this.#companions = [
      ...Array.from(this.#spoken.values(), ({ protocol }) => protocol),
      ...(parts.companions ?? []).map((accompany) => accompany(this.#surroundings())),
    ];
    this.#holders = this.#companions.filter((companion) => companion.isHoldingBack !== undefined);
  }

  /** Checks whether every port is open or could be opened. */
  look(): Promise<Sight> {
    return this.#ports.look();
  }

  /**
   * Binds all ports, so that no other process can take them before `open`. Returns null if this succeeds.
   * Otherwise returns the reason, and no port is bound.
   */
  async bind(): Promise<string | null> {
    return this.#isServing ? null : this.#ports.bind();
  }

  /**
   * Starts to accept clients; everything committed must have been applied. Rejects with a coded error if a
   * port can't be opened, and then none is open. Can be repeated.
   */
  async open(): Promise<void> {
    if (this.#isServing) return;
    this.#isServing = true;
    this.#pending.open();
    // The broker may have been loaded again, which resets its counter. The messages that this server dropped
    // as the standby were already reported.
    this.#droppedWarned = this.#parts.broker.droppedMessages;
    this.#term += 1;
    const term = this.#term;
    this.#pairClock.begin(this.#parts.broker.latestTime);
    this.#pending.propose({ type: 'claimed', at: this.#pairClock.now() }, () => {
      this.#tellCompanions((companion) => companion.claimed?.());
      this.#review.look();
    });
    this.#tellCompanions((companion) => companion.begin?.());
    try {
      await this.#ports.open((stream, listener) => this.#connected(stream, listener, term));
    } catch (failure) {
      if (term === this.#term) await this.close('a port could not be opened');
      throw failure;
    }
  }

  /**
   * Immediately disconnects all clients and discards waiting answers. If the protocol allows it, clients are
   * told where to go, which needs no state. Resolves when the ports are released.
   */
  close(why: string, successor: Successor = 'nobody'): Promise<void> {
    if (!this.#isServing) return this.#ports.isBound ? this.#ports.close() : this.#ports.closing;
    this.#term += 1;
    this.#isServing = false;
    this.#pending.close();
    this.#pairClock.end();
    const clients = [...this.#connections].filter(({ isLeaving }) => !isLeaving).length;
    const ending = { type: successor === 'peer' ? 'movedToPeer' : 'serverStops' } as const;
    for (const connection of [...this.#connections]) connection.close(ending);
    this.#parts.broker.lending.cease();
    for (const { around } of this.#spoken.values()) around.clients.clear();
    this.#bySession.clear();
    this.#lastEndings.clear();
    this.#tellCompanions((companion) => companion.end?.());
    for (const reader of this.#readers.keys()) reader.isAttached = false;
    this.#readers.clear();
    this.#reading.clear();
    this.#delivering.clear();
    this.#sweep.clear();
    this.#review.clear();
    this.#drain.end();
    if (clients > 0)
      this.#parts.log.say({ level: 'info', text: `${clients} clients were disconnected: ${why}` });
    return this.#ports.close();
  }

  /** Returns the pair time (ms since 1970). */
  now(): number {
    return this.#pairClock.now();
  }

  /** Returns the pair time; null if this server has never been active or connected to an active one. */
  counted(): number | null {
    return this.#pairClock.counted();
  }

  /** Returns the client's connection; null if it is not connected here. */
  connectionOf(clientId: string): Connection | null {
    for (const { around } of this.#spoken.values()) {
      const connection = around.clients.get(clientId);
      if (connection !== null) return connection;
    }
    return null;
  }

  /** Returns when and why the client last disconnected; null if it is not known. */
  lastEndingOf(clientId: string): LastEnding | null {
    return this.#lastEndings.of(clientId);
  }

  /**
   * Ends sessions with everything that is queued for them, and disconnects their clients. Calls `done` when
   * this is committed, but not if this server stops being active first. Source: MQTT 5.0 §3.1.3.2.2: a will
   * waits no longer than its session.
   */
  endSessions(clientIds: readonly string[], done: () => void): void {
    const at = this.#pairClock.now();
    const term = this.#term;
    for (const clientId of clientIds.slice(0, ENDED_TOGETHER)) {
      for (const { around } of this.#spoken.values())
        around.clients.get(clientId)?.close({ type: 'sessionEnded' });
      this.#pending.propose({ type: 'fireWill', clientId, at }, null);
      this.#pending.propose({ type: 'closeSession', clientId, at, expirySeconds: 0 }, null);
    }
    const others = clientIds.slice(ENDED_TOGETHER);
    this.#pending.propose({ type: 'barrier' }, () => {
      if (others.length === 0) done();
      else if (term === this.#term) this.endSessions(others, done);
    });
  }

  /** Returns the clocks for the peer: see `pair-clock.ts`. */
  time(): TimeTold {
    return this.#pairClock.told();
  }

  timeHeard(told: TimeTold): void {
    this.#pairClock.heard(told);
  }

  /**
   * Accepts nothing more from clients. Resolves when everything that was accepted is committed and answered,
   * or when this server is no longer active.
   */
  drain(): Promise<void> {
    return this.#isServing ? this.#drain.begin() : Promise.resolve();
  }

  /** Serves clients again after a drain that led to no switchover. */
  undrain(): void {
    if (!this.#drain.hasBegun) return;
    this.#drain.end();
    // Handle the clients that left during the drain first, because `#release` may read their new CONNECT.
    this.#tellCompanions((companion) => companion.undrained?.());
    this.#release();
    this.#review.clear();
    this.#review.look();
  }

  /**
   * Called when a committed entry was applied and its proposers know the result. Delivers new messages, and
   * resumes reading if possible.
   */
  applied(): void {
    if (!this.#isServing) return;
    this.#deliverReady();
    this.released();
    if (this.#backpressure.hasDiskRecovered()) this.#release();
    this.#review.look();
    this.#sweep.look();
    this.#warnOfDropped();
  }

  /** Resumes reading if the backpressure has ended. */
  released(): void {
    if (this.#backpressure.hasThrottlingEnded()) this.#release();
  }

  /** Returns all sessions that can have queued messages. Sessions can start and end during the iteration. */
  *sessions(): Iterable<Session> {
    yield* this.#parts.broker.sessions();
    for (const session of this.#bySession.keys()) if (!session.isDurable) yield session;
  }

  /** Returns the connections that have a session. They can open and close during the iteration. */
  connected(): Iterable<Connection> {
    return this.#bySession.values();
  }

  /** Returns their sessions. */
  connectedSessions(): Iterable<Session> {
    return this.#bySession.keys();
  }

  stats(): ConnectionsStats {
    const { broker } = this.#parts;
    const { messagesIn, messagesOut, bytesIn, bytesOut, connects } = this.#traffic;
    return {
      ...broker.stats(),
      droppedMessages: broker.droppedMessages,
      clients: [...this.#spoken.values()].reduce((sum, { around }) => sum + around.clients.size, 0),
      connections: this.#connections.size,
      messagesIn,
      messagesOut,
      bytesIn,
      bytesOut,
      connects,
    };
  }

  /** Creates the context of one protocol, which has its own client names. */
  #surroundings(): Surroundings {
    const { access, broker, clock, random, log, options } = this.#parts;
    const clients = new Clients(clock, (clientId, former, next) => {
      const who = whoText(next.identity?.user ?? null, clientId);
      const text = connectionFaults.LS_CLIENT_ID_SHARED(who, former.remote, next.remote);
      this.#warnings.warn('LS_CLIENT_ID_SHARED', text);
    });
    return {
      broker,
      entrance: new Entrance({
        access,
        broker,
        connected: (clientId) => clients.get(clientId)?.identity ?? null,
        warn: (code, text) => this.#warnings.warn(code, `A client ${text}`),
      }),
      clients,
      clock,
      pairClock: this.#pairClock,
      random,
      log,
      options,
      traffic: this.#traffic,
      left: this.#left,
      reading: this.#reading,
      propose: this.#pending.propose,
      proposeWithOthers: this.#pending.proposeBatched,
      proposeInCrowd: this.#pending.proposeConnect,
      proposeLater: this.#pending.proposeLater,
      isHoldingBack: () => this.#backpressure.isThrottling(),
      isDraining: () => this.#drain.isDraining,
      lacksRoom: () => this.#backpressure.isDiskFull(),
      attached: (session, connection) => {
        this.#bySession.set(session, connection);
        this.#review.lookAt(session);
      },
      reads: (reader, deliver) => void this.#readers.set(reader, deliver),
      deliverReady: () => this.#deliverReady(),
      warn: (connection, fault) => this.#warn(connection, fault),
      closed: (connection, ending, fault) => this.#closed(connection, ending, fault),
    };
  }

  #tellCompanions(tell: (companion: Companion) => void): void {
    for (const companion of this.#companions) tell(companion);
  }

  #connected(stream: ByteStream, listener: Listener, term: number): StreamEvents {
    if (term !== this.#term) {
      stream.destroy();
      return NO_EVENTS;
    }
    this.#traffic.sockets += 1;
    const { protocol } = listener;
    const spoken = present(this.#spoken.get(protocol), `the protocol ${protocol} of a listener`);
    const connection = new StreamConnection(stream, listener, spoken);
    this.#connections.add(connection);
    return connection.events();
  }

  #release(): void {
    this.#backpressure.resumed();
    for (const connection of [...this.#connections]) connection.read();
    for (const deliver of [...this.#readers.values()]) deliver();
  }

  #closed(connection: Connection, ending: Ending['type'] | null, fault: Fault | null): void {
    const { clientId, session } = connection;
    this.#connections.delete(connection);
    if (clientId !== null && this.#isServing)
      this.#lastEndings.add(clientId, { at: this.#pairClock.now(), why: whyLeft(ending, fault) });
    if (session !== null) {
      this.#bySession.delete(session);
      this.#parts.broker.detach(session, ending === 'lost');
      // Messages that a group had given to this client can now go to others.
      if (this.#isServing) this.#deliverReady();
    }
    if (fault !== null) this.#warn(connection, fault);
  }

  #warn({ remote }: Connection, { code, text }: Fault): void {
    this.#warnings.warn(code, `A client at ${remote} ${text}`);
  }

  #deliverReady(): void {
    const { broker } = this.#parts;
    for (;;) {
      // Propose nothing new during a drain.
      if (!this.#drain.isDraining) {
        broker.lending.deal(this.#pairClock.now());
        this.#proposeTaken();
      }
      const ready = broker.takeReady();
      if (ready.length === 0) break;
      this.#delivering.takeAll(ready);
    }
    this.#tellCompanions((companion) => companion.delivered?.());
  }

  #proposeTaken(): void {
    for (const op of this.#parts.broker.lending.takeOps()) this.#pending.propose(op, null);
  }

  #isSettled(): boolean {
    if (!this.#pending.isEmpty || !this.#reading.isEmpty || !this.#delivering.isEmpty) return false;
    // Messages that a group gave to a client that has left are in no replicated queue until they are
    // returned.
    this.#proposeTaken();
    return this.#pending.isEmpty;
  }

  #warnOfDropped(): void {
    const dropped = this.#parts.broker.droppedMessages - this.#droppedWarned;
    if (dropped <= 0 || !this.#warnings.isDue('LS_QUEUE_FULL')) return;
    this.#droppedWarned += dropped;
    this.#warnings.warn('LS_QUEUE_FULL', connectionFaults.LS_QUEUE_FULL(dropped));
  }
}
