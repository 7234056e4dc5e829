/**
 * All client connections of an active server, for all protocols. It knows who is connected, and which session
 * belongs to which client. It is only open while this server is active. After that, it sends nothing more, and
 * discards the answers that were waiting for a commit. Source: PROTOCOL.md §2 Ack, §3.
 */
import { MemoryGate, type Capacities } from './memory-gate.ts';
import {
  pluralText,
  required,
  ThrottledWarnings,
  turnsOf,
  type Clock,
  type Log,
  type Random,
} from '../../base/index.ts';
import type { Broker, Session } from '../../core/broker/index.ts';
import { pairOptions, type CheckResult, type ClockReport } from '../../core/pair/index.ts';
import type { ByteStream, Listener, StreamEvents } from '../../ports/index.ts';
import { describeClient, type Access } from '../access/index.ts';
import type { Successor } from '../pair/index.ts';
import type { Proposals } from '../proposals.ts';
import { TrafficCounters } from '../sys/index.ts';
import { AccessReview } from './access-review.ts';
import { DeniedPublishers } from './denied-publishers.ts';
import { Backpressure } from './backpressure.ts';
import { ClientRegistry } from './client-registry.ts';
import type { Connection } from './connection.ts';
import type { BrokerPlugin } from './broker-plugin.ts';
import type { Protocol } from './protocol.ts';
import { describeDisconnect, type DisconnectReason, type ConnectionError } from './disconnect-reason.ts';
import { ConnectionTable } from './connection-table.ts';
import { DeliveryLoop } from './delivery-loop.ts';
import { DeliveryBudget } from './delivery/delivery-budget.ts';
import { MemoryAlarm } from './memory-alarm.ts';
import type { SharedBudget } from './memory-budget.ts';
import { disconnectLargest } from './largest-clients.ts';
import { UploadGate } from './upload-gate.ts';
import { Drain } from './drain.ts';
import { HistoryTrimmer } from './history-trimmer.ts';
import { endSessions } from './end-sessions.ts';
import { ClientAdmission } from './client-admission.ts';
import { DropReporter } from './drop-reporter.ts';
import { connectionErrors } from './errors.ts';
import type { LastDisconnect } from './disconnect-history.ts';
import { WorkQueue } from './work-queue.ts';
import type { ConnectionOptions } from './options.ts';
import { PairClock } from './pair-clock.ts';
import { PendingProposals } from './pending-proposals.ts';
import { ProducerPacer } from './producer-pacer.ts';
import { SpaceGate } from './space-gate.ts';
import { ClientListeners } from './client-listeners.ts';
import { RunningPlugins, type Allowed } from './running-plugins.ts';
import { RetainedSweep } from './retained-sweep.ts';
import { StreamConnection } from './stream-connection.ts';
import { TrafficTable } from './traffic/traffic-table.ts';
import type { ConnectionContext } from './connection-context.ts';
import type { ConnectionsStats } from './connections-stats.ts';

export type ConnectionsDeps = Readonly<{
  broker: Broker;
  proposals: Proposals;
  access: Access;
  listeners: readonly Listener[];
  clock: Clock;
  random: Random;
  log: Log;
  options: ConnectionOptions;
  /** Absent: the state has no limit. */
  capacities?: Capacities;
  memory: SharedBudget;
  /** The size of the `DeliveryBudget`. Absent: no limit. */
  deliveryBytesMax?: number | undefined;
  /** As `FormatsInUse.isCurrent`. Absent: always. */
  isCurrent?: () => boolean;
  /** What a quarantine allows. Absent: there is none. */
  allowed?: () => Allowed;
  /** `mqtt`, and `jms` for the listeners of all other protocols. */
  protocols: Readonly<Record<string, (context: ConnectionContext) => Protocol>>;
  /** Other components that run while this server is active. */
  plugins?: readonly ((context: ConnectionContext) => BrokerPlugin)[];
}>;

type ProtocolEntry = Readonly<{ protocol: Protocol; context: ConnectionContext }>;

const CLOSE_STEPS = 20;

const NO_EVENTS: StreamEvents = {
  data: () => undefined,
  drained: () => undefined,
  ended: () => undefined,
  closed: () => undefined,
};

export class Connections {
  readonly memoryGate: MemoryGate;
  readonly memoryAlarm: MemoryAlarm;
  readonly deliveryBudget: DeliveryBudget;
  readonly #uploadGate: UploadGate;
  readonly #deps: ConnectionsDeps;
  readonly #listeners: ClientListeners;
  readonly #warnings: ThrottledWarnings;
  readonly #pairClock: PairClock;
  readonly #review: AccessReview;
  readonly deniedPublishers: DeniedPublishers;
  readonly #sweep: RetainedSweep;
  readonly #trimmer: HistoryTrimmer;
  readonly #drain: Drain;
  readonly #pending: PendingProposals;
  readonly #backpressure: Backpressure;
  readonly #pacer: ProducerPacer;
  readonly spaceGate: SpaceGate;
  readonly #throttled = new Set<() => void>();
  readonly #traffic = new TrafficCounters();
  readonly trafficTable = new TrafficTable();
  readonly #unprocessed = { bytes: 0 };
  readonly #readQueue: WorkQueue<() => void>;
  readonly #delivery: DeliveryLoop;
  readonly #protocols: ReadonlyMap<string, ProtocolEntry>;
  readonly #plugins: RunningPlugins;
  readonly #table = new ConnectionTable();
  readonly #isCurrent = (): boolean => this.#deps.isCurrent?.() ?? true;
  #clientsMax = 0;
  #isServing = false;
  /** What has begun since this server became active. */
  #allowed: Allowed = 'nothing';
  /** Changes when the server starts or stops accepting clients. */
  #term = 0;
  #dropReporter: DropReporter | null = null;
  /** Called when this server's claim is committed, with the time since which former clients count as away. */
  onClaimed: (at: number) => void = () => undefined;

  constructor(deps: ConnectionsDeps) {
    this.deniedPublishers = new DeniedPublishers(deps.access, deps.clock);
    const { access, broker, clock, log, options, proposals, protocols } = deps;
    this.#deps = deps;
    this.#listeners = new ClientListeners(deps.listeners);
    this.#warnings = new ThrottledWarnings(clock, log);
    this.#pairClock = new PairClock(clock);
    this.#pacer = new ProducerPacer(clock);
    this.#drain = new Drain({
      clock,
      drainPlugins: () => this.#plugins.all.flatMap((plugin) => plugin.drain?.() ?? []),
      collectSends: () => this.#plugins.all.flatMap((plugin) => plugin.collectSends?.() ?? []),
      stopAccepting: () => {
        for (const connection of [...this.#table.all]) connection.read();
        proposals.flushPending();
      },
      isSettled: () => this.#isSettled(),
    });
    this.#pending = new PendingProposals({
      broker,
      clock,
      proposals,
      onPropose: (op) => this.memoryGate.proposed(op),
      onCommit: () => this.#drain.check(),
    });
    this.memoryGate = new MemoryGate({ ...deps, proposedBytes: () => this.#pending.growth });
    const alarm = (this.memoryAlarm = new MemoryAlarm(clock, () => {
      if (!this.#isServing || this.#drain.isDraining) return;
      if (alarm.isOn) for (const read of [...this.#throttled]) read();
      else this.#resumeReading();
    }));
    const { deliveryBytesMax = Number.MAX_SAFE_INTEGER } = deps;
    this.deliveryBudget = new DeliveryBudget(clock, () => (alarm.isOn ? 0 : deliveryBytesMax));
    this.#uploadGate = new UploadGate({
      pool: deps.memory,
      clock,
      options,
      alarm,
      pendingBytes: () => proposals.pendingBytes(),
      freshBytes: () => broker.freshBytes,
    });
    this.spaceGate = new SpaceGate({
      broker,
      clock,
      log,
      pending: this.#pending,
      isClosed: () => this.#backpressure.isOverloaded(),
    });
    this.#backpressure = new Backpressure({
      broker,
      proposals,
      options,
      isDraining: () => this.#drain.isDraining,
      isDelivered: () => this.#delivery.isEmpty,
      isPluginThrottling: () => this.#plugins.throttling.some((plugin) => plugin.isThrottling?.()),
    });
    this.#readQueue = new WorkQueue({
      clock,
      budget: 'read',
      handle: (read) => {
        read();
        // What follows from a read then shares a journal entry with it.
        this.deliverReady();
      },
      onEmpty: () => this.#drain.check(),
    });
    this.#delivery = new DeliveryLoop({
      broker,
      clock,
      bySession: this.#table.bySession,
      now: () => this.#pairClock.now(),
      isDraining: () => this.#drain.isDraining,
      propose: this.#pending.propose,
      proposeLater: this.#pending.proposeLater,
      flushPending: () => proposals.flushPending(),
      onDelivered: () => {
        for (const plugin of this.#plugins.delivering) plugin.delivered?.();
      },
      onEmpty: () => {
        this.checkBackpressure();
        this.#drain.check();
      },
    });
    broker.onWork = () => (this.#isServing ? this.#delivery.schedule() : undefined);
    this.#review = new AccessReview({
      access,
      broker,
      clock,
      connections: () => [...this.#table.all],
      bySession: this.#table.bySession,
      reviewProtocols: (warn) =>
        Array.from(this.#protocols.values(), ({ protocol }) => protocol.reviewAccess?.(warn) ?? []),
      isDraining: () => this.#drain.isDraining || this.#allowed === 'nothing',
      propose: this.#pending.propose,
      warn: (code, text) => this.#warnings.warn(code, `A client ${text}`),
    });
    this.#sweep = new RetainedSweep({
      clock,
      now: () => this.#pairClock.now(),
      count: () => broker.expiringRetainedCount,
      expired: (now, count) => broker.expiredRetained(now, count),
      isThrottling: () => this.#backpressure.isThrottling(),
      propose: this.#pending.propose,
    });
    this.#trimmer = new HistoryTrimmer({
      broker,
      mayPropose: () => this.#isCurrent() && !this.#drain.isDraining,
      propose: this.#pending.propose,
    });
    this.#protocols = new Map(
      Object.entries(protocols).map(([name, createProtocol]) => {
        const context = this.#createContext();
        return [name, { context, protocol: createProtocol(context) }];
      }),
    );
    this.#plugins = new RunningPlugins([
      ...Array.from(this.#protocols.values(), ({ protocol }) => protocol),
      ...(deps.plugins ?? []).map((createPlugin) => createPlugin(this.#createContext())),
    ]);
  }

  /** Checks whether every port is open or could be opened. */
  checkPorts(): Promise<CheckResult> {
    return this.#listeners.check();
  }

  /**
   * Binds all ports, so that no other process can take them before `open`. Returns null if this succeeds.
   * Otherwise returns the reason, and no port is bound.
   */
  async bind(): Promise<string | null> {
    return this.#allowed === 'nothing' ? this.#listeners.bind() : null;
  }

  /**
   * Starts to accept clients; everything committed must have been applied. Rejects with a coded error if a
   * port can't be opened, and then none is open. Can be repeated.
   */
  async open(): Promise<void> {
    if (this.#isServing) return;
    this.#isServing = true;
    this.#pending.open();
    this.#dropReporter = new DropReporter(this.#deps.broker.clientDrops, this.#deps.clock, this.#deps.log);
    this.#term += 1;
    const term = this.#term;
    this.#pairClock.begin(this.#deps.broker.latestTime);
    try {
      await this.beginAllowed();
    } catch (failure) {
      if (term === this.#term) await this.close('a port could not be opened');
      throw failure;
    }
  }

  /**
   * Begins what a quarantine allows. Call it again when that is more. Until clients are allowed, no port is open, and
   * those of the last active server do not count as disconnected.
   */
  async beginAllowed(): Promise<void> {
    const [before, term] = [this.#allowed, this.#term];
    const allowed = (this.#allowed = this.#deps.allowed?.() ?? 'everything');
    const isOpening = before === 'nothing' && allowed !== 'nothing';
    if (isOpening) {
      const at = this.#pairClock.now();
      this.#pending.propose({ type: 'claimed', at }, () => {
        this.#forEachPlugin((plugin) => plugin.claimed?.());
        this.#review.check();
        this.onClaimed(at);
      });
    }
    const added = this.#plugins.begin(allowed);
    if (isOpening) await this.#listeners.open((stream, listener) => this.#connected(stream, listener, term));
    else if (allowed === 'nothing') await this.#listeners.close();
    else for (const plugin of added) plugin.claimed?.();
  }

  /**
   * Immediately disconnects all clients and discards waiting answers. If the protocol allows it, clients are
   * told where to go, which needs no state. Resolves when the ports are released.
   */
  close(why: string, successor: Successor = 'nobody'): Promise<void> {
    if (!this.#isServing) return this.#listeners.isBound ? this.#listeners.close() : this.#listeners.closing;
    this.#term += 1;
    this.#isServing = false;
    this.#allowed = 'nothing';
    this.#dropReporter?.end();
    this.#pending.close();
    this.#pairClock.end();
    const clients = [...this.#table.all].filter(({ isLeaving }) => !isLeaving).length;
    const reason = { type: successor === 'peer' ? 'movedToPeer' : 'serverStops' } as const;
    for (const connection of [...this.#table.all]) connection.close(reason);
    for (const { context } of this.#protocols.values()) context.clients.clear();
    this.#table.clear();
    this.trafficTable.clear();
    this.#plugins.end();
    // Plugins can have consumers too.
    this.#deps.broker.groupDispatch.reset();
    this.#delivery.clear();
    this.spaceGate.clear();
    this.#readQueue.clear();
    this.#sweep.clear();
    this.#trimmer.clear();
    this.#review.clear();
    this.#drain.end();
    if (clients > 0)
      this.#deps.log.write({
        level: 'info',
        text: `${pluralText(clients, 'client was', 'clients were')} disconnected: ${why}`,
      });
    return this.#listeners.close();
  }

  get isOpen(): boolean {
    return this.#isServing;
  }

  /** True during a switchover, when nothing may be proposed. */
  get isDraining(): boolean {
    return this.#drain.isDraining;
  }

  get pairClock(): Pick<PairClock, 'toWall' | 'fromWall'> {
    return this.#pairClock;
  }

  /** Returns the pair time (ms since 1970). */
  now(): number {
    return this.#pairClock.now();
  }

  /** Returns the pair time; null if this server has never been active or connected to an active one. */
  knownPairTime(): number | null {
    return this.#pairClock.known();
  }

  /** Returns the client's connection; null if it is not connected here. */
  connectionOf(clientId: string): Connection | null {
    for (const { context } of this.#protocols.values()) {
      const connection = context.clients.get(clientId);
      if (connection !== null) return connection;
    }
    return null;
  }

  /** Returns when and why the client last disconnected; null if it is not known. */
  lastDisconnectOf(clientId: string, layer: 'mqtt' | 'jms' = 'mqtt'): LastDisconnect | null {
    return this.#table.lastDisconnectOf(clientId, layer);
  }

  /** Returns the user of each connection, durable session and queue that a client owns. */
  *users(): Generator<string | null> {
    const { broker } = this.#deps;
    for (const { identity } of this.#table.all) yield identity?.user ?? null;
    for (const { user } of broker.sessions()) yield user;
    for (const { terms } of broker.queues.all()) yield terms?.owner?.user ?? null;
  }

  /** Call this if access has changed without an entry. */
  reviewAccess(): void {
    if (this.#isServing) this.#review.check();
  }

  /** See `end-sessions.ts`. */
  endSessions(clientIds: readonly string[], done: () => void, operator = ''): void {
    const { broker } = this.#deps;
    const registries = Array.from(this.#protocols.values(), ({ context }) => context.clients);
    endSessions(
      clientIds,
      {
        broker,
        operator,
        registries,
        pairClock: this.#pairClock,
        propose: this.#pending.propose,
        isCurrent: this.#isCurrent,
      },
      done,
    );
  }

  /** See `largest-clients.ts`. */
  disconnectLargest(bytes: number, isLastResort = false): number {
    const pools = [this.#deps.memory, this.memoryGate.links, this.deliveryBudget];
    return this.#drain.isDraining ? 0 : disconnectLargest(this.#table.all, pools, { bytes, isLastResort });
  }

  /** Returns the clocks for the peer: see `pair-clock.ts`. */
  time(): ClockReport {
    return this.#pairClock.report();
  }

  onPeerTime(report: ClockReport): void {
    this.#pairClock.onPeerTime(report);
  }

  /**
   * Accepts nothing more from clients. Resolves when everything that was accepted is committed and answered,
   * or when this server is no longer active. `timeoutMs`: see `Drain.begin`.
   */
  drain(timeoutMs = pairOptions.handoverTimeout.default): Promise<void> {
    return this.#isServing ? this.#drain.begin(timeoutMs) : Promise.resolve();
  }

  /** Serves clients again after a drain that led to no switchover. */
  undrain(): void {
    if (!this.#drain.hasBegun) return;
    this.#drain.end();
    // Handle the clients that left during the drain first, because `#resumeReading` may read their new CONNECT.
    this.#forEachPlugin((plugin) => plugin.undrained?.());
    this.#resumeReading();
    // The loop has skipped the work that the broker reported during the drain.
    this.deliverReady();
    this.#review.clear();
    this.#review.check();
  }

  /**
   * Called when a committed entry was applied and its proposers know the result. Delivers new messages, and
   * resumes reading if possible.
   */
  applied(): void {
    if (!this.#isServing) return;
    this.#deps.broker.groupDispatch.limitFailed(this.memoryGate.failedMax());
    this.deliverReady();
    this.spaceGate.wake();
    this.checkBackpressure();
    if (this.#backpressure.hasDiskRecovered()) this.#resumeReading();
    if (this.#allowed === 'nothing') return;
    this.#review.check();
    this.#sweep.check();
    this.#trimmer.check(this.memoryGate.bytesMax());
  }

  /** Runs the delivery loop now. Otherwise it runs by itself, at the end of the turn. */
  deliverReady(): void {
    if (this.#isServing) this.#delivery.deliverReady();
  }

  /** Call this when the object with the options has new values. A higher limit may end a client's wait. */
  optionsChanged(): void {
    for (const { protocol } of this.#protocols.values()) protocol.optionsChanged?.();
    if (this.#isServing && !this.#drain.isDraining) this.#resumeReading();
  }

  /** Resumes reading if the backpressure has ended. */
  checkBackpressure(): void {
    if (this.#backpressure.hasThrottlingEnded()) this.#resumeReading();
  }

  /** Returns all sessions that can have queued messages. Sessions can start and end during the iteration. */
  *sessions(): Iterable<Session> {
    yield* this.#deps.broker.sessions();
    for (const session of this.#table.bySession.keys()) if (!session.isDurable) yield session;
  }

  /** Returns the connections of accepted clients. They can open and close during the iteration. */
  connected(): Iterable<Connection> {
    return this.#table.connected();
  }

  /** Returns the sessions of those that have one. */
  connectedSessions(): Iterable<Session> {
    return this.#table.bySession.keys();
  }

  stats(): ConnectionsStats {
    const { broker } = this.#deps;
    const { messagesIn, messagesOut, bytesIn, bytesOut, connects, discarded, duplicates } = this.#traffic;
    return {
      ...broker.stats(),
      droppedMessages: broker.clientDrops.total() + discarded,
      duplicates,
      repeats: this.#traffic.repeats,
      unrouted: this.#traffic.unrouted,
      clients: this.#countClients().connected,
      connections: this.#table.all.size,
      messagesIn,
      messagesOut,
      bytesIn,
      bytesOut,
      connects,
    };
  }

  #countClients(): ReturnType<ConnectionContext['countClients']> {
    let connected = this.#table.identified.size;
    for (const { context } of this.#protocols.values()) connected += context.clients.size;
    this.#clientsMax = Math.max(this.#clientsMax, connected);
    return { connected, maximum: this.#clientsMax };
  }

  /** Creates the context of one protocol, which has its own client names. */
  #createContext(): ConnectionContext {
    const { access, broker, clock, random, log, options } = this.#deps;
    const clients = new ClientRegistry(clock, (clientId, previous, next) => {
      const who = describeClient(next.identity?.user ?? null, clientId);
      const text = connectionErrors.LS_CLIENT_ID_SHARED(who, previous.remote, next.remote);
      this.#warnings.warn('LS_CLIENT_ID_SHARED', text);
    });
    return {
      broker,
      deniedPublishers: this.deniedPublishers,
      clientAdmission: new ClientAdmission({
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
      trafficTable: this.trafficTable,
      unprocessed: this.#unprocessed,
      readQueue: this.#readQueue,
      pacer: this.#pacer,
      spaceGate: this.spaceGate,
      deliveryBudget: this.deliveryBudget,
      uploadGate: this.#uploadGate,
      memoryAlarm: this.memoryAlarm,
      linkMemory: this.memoryGate.links,
      whyNoMemory: this.memoryGate.admit,
      throttled: this.#throttled,
      propose: this.#pending.propose,
      proposeBatched: this.#pending.proposeBatched,
      proposeConnect: this.#pending.proposeConnect,
      proposeLater: this.#pending.proposeLater,
      proposeExclusive: this.#pending.proposeExclusive,
      isThrottling: () => this.#backpressure.isThrottling(),
      congestion: () => this.#backpressure.congestion(),
      isOverloaded: () => this.#backpressure.isOverloaded(),
      isDraining: () => this.#drain.isDraining,
      isDiskFull: () => this.#backpressure.isDiskFull(),
      isCurrent: this.#isCurrent,
      attached: (session, connection) => {
        this.#table.bySession.set(session, connection);
        this.#countClients();
        this.#review.checkSession(session);
      },
      identified: (connection) => {
        this.#table.identified.add(connection);
        this.#countClients();
      },
      countClients: () => this.#countClients(),
      addReader: (reader, deliver) => this.#delivery.addReader(reader, deliver),
      flushAcknowledgements: () => this.#delivery.flushAcknowledgements(),
      deliverLater: (connection) => this.#delivery.deliverLater(connection),
      warn: (connection, error) => this.#warn(connection, error),
      closed: (connection, reason, error) => this.#closed(connection, reason, error),
    };
  }

  #forEachPlugin(call: (plugin: BrokerPlugin) => void): void {
    for (const plugin of this.#plugins.all) call(plugin);
  }

  #connected(stream: ByteStream, listener: Listener, term: number): StreamEvents {
    if (term !== this.#term) {
      stream.destroy();
      return NO_EVENTS;
    }
    this.#traffic.sockets += 1;
    const { protocol } = listener;
    const entry = required(
      this.#protocols.get(protocol) ?? this.#protocols.get('jms'),
      `the protocol ${protocol} of a listener`,
    );
    const connection = new StreamConnection(stream, listener, entry);
    this.#table.all.add(connection);
    return connection.events();
  }

  #resumeReading(): void {
    this.#backpressure.resumed();
    for (const { protocol } of this.#protocols.values()) protocol.resumed?.();
    for (const read of [...this.#throttled]) read();
    for (const connection of [...this.#table.all]) connection.read();
    this.#delivery.resumeReaders();
    this.spaceGate.wake();
  }

  #closed(
    connection: Connection,
    reason: DisconnectReason['type'] | null,
    error: ConnectionError | null,
  ): void {
    const { session } = connection;
    turnsOf(this.#deps.clock).count(CLOSE_STEPS);
    this.trafficTable.disconnected(connection.traffic, this.#pairClock.now());
    this.#table.remove(
      connection,
      this.#isServing
        ? () => ({
            at: this.#pairClock.now(),
            why: describeDisconnect(reason, error, connection.listener.protocol),
          })
        : null,
    );
    if (session !== null) {
      this.#deps.broker.detach(session, reason === 'lost', reason === 'silent');
      // Messages that a group had given to this client can now go to others.
      this.deliverReady();
    }
    if (this.#isServing) this.spaceGate.wake();
    if (error !== null) this.#warn(connection, error);
  }

  #warn({ remote }: Connection, { code, text }: ConnectionError): void {
    this.#warnings.warn(code, `A client at ${remote} ${text}`);
  }

  #isSettled(): boolean {
    if (!this.#pending.isEmpty || !this.#readQueue.isEmpty || !this.#delivery.isEmpty) return false;
    // Messages that a group gave to a client that has left are in no replicated queue until they are returned.
    this.#delivery.proposeOps();
    return this.#pending.isEmpty;
  }
}
