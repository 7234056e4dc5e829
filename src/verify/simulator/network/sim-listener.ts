/**
 * The simulated listener of one server, and the network in front of it. A connection consists of two wires of bytes
 * that behave like TCP: the bytes arrive in order and with random delays, and not at all while the path is blocked.
 * If a process dies, its connections are closed and the clients learn this. If a machine loses power, they don't.
 */
import { AMQP_091_HEADER } from '../../../core/amqp091/index.ts';
import type { Clock, JmsProtocol, ProtocolName } from '../../../base/index.ts';
import { checkPassed } from '../../../core/pair/index.ts';
import type { ByteStream, Listener, ListenerEvents, StreamEvents } from '../../../ports/index.ts';
import type { LocalClock } from '../time/local-clock.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { SimWire } from './sim-wire.ts';

type TcpSegment = Readonly<{ kind: 'syn' } | { kind: 'bytes'; bytes: Buffer } | { kind: 'end' }>;

/**
 * Events for a client's connection. `closed` comes last and only once, but not after the client's own
 * `close`.
 */
export type ClientEvents = Readonly<{ data: (bytes: Buffer) => void; closed: () => void }>;

/** The client's side of a connection. Data that is sent before the server has accepted is held in transit. */
export interface ClientSocket {
  send(bytes: Buffer): void;
  close(): void;
  /** For checkers: when the server closed its side, if it has, and the longest time in which it read nothing until then. */
  atServer(): Readonly<{ closedAt: number | null; silentMs: number }>;
}

const LATENCY_MS = { min: 0.1, max: 1 };
/** Bytes that must have waited before a stream reports that it is drained, as with a socket of Node. */
const HIGH_WATER_BYTES = 16 * 1024;

/** A connection, seen from the server's side once it is accepted. */
type Connection = {
  protocol: ProtocolName;
  toServer: SimWire<TcpSegment>;
  toClient: SimWire<TcpSegment>;
  /** Null if the connection is not accepted yet, or has ended. */
  server: StreamEvents | null;
  isPaused: boolean;
  /** Whether `drained` is due once the client has everything. */
  needsDrain: boolean;
  /** Data from the server is held in transit. */
  isStalled: boolean;
  /** The server goes on reading after it has closed its own side, as it does for OpenWire and AMQP 0-9-1. */
  isReadAfterEnd: boolean;
  isServerClosed: boolean;
  isClientClosed: boolean;
  /** When the server last read from it or closed it, and the longest time between two such events. */
  activeAt: number;
  silentMs: number;
};

/**
 * `events`: null if the port is only bound. Clients that connect then wait, and are refused when `holdsClients`
 * ends.
 */
type Binding = Readonly<{ process: LocalClock; events: ListenerEvents | null; holdsClients: boolean }>;

/** As in io/net. */
const WAIT_MS_MAX = 1_000;
/** The same text as in io/net. */
const BUSY = 'the port for clients is in use by another program';

export class SimListener {
  readonly #clock: Clock;
  readonly #random: SimRandom;
  readonly #connections = new Set<Connection>();
  /** The process that listens, and its event handlers. */
  #open: Binding | null = null;
  /** The handlers of the other ports that the process has. */
  readonly #jmsEvents = new Map<ProtocolName, ListenerEvents>();
  /** The directions in which nothing gets through. */
  readonly #blocked = { toServer: false, toClient: false };
  #hasLink = true;
  #isPoweredOff = false;
  #isTaken = false;
  #clients = 0;

  constructor(clock: Clock, random: SimRandom) {
    this.#clock = clock;
    this.#random = random;
  }

  /** True if clients are accepted. */
  get isOpen(): boolean {
    return this.#open !== null && this.#open.events !== null;
  }

  get isBound(): boolean {
    return this.#open !== null;
  }

  /** Another program takes the port, if it is free, until `vacate`. */
  occupy(): void {
    this.#isTaken ||= this.#open === null;
  }

  vacate(): void {
    this.#isTaken = false;
  }

  /** Returns the port for one run of the server process. */
  listener(process: LocalClock): Listener {
    const isBoundBy = (): boolean => this.#open?.process === process;
    const bind = (events: ListenerEvents | null): void => {
      if (this.#isTaken) throw Object.assign(new Error(BUSY), { code: 'LS_PORT_BUSY' });
      this.#open = { process, events, holdsClients: true };
    };
    return {
      name: 'mqtt',
      protocol: 'mqtt',
      topicPrefix: '',
      checkPort: async () =>
        this.#isTaken
          ? { isMet: false, value: 'taken', why: BUSY, remedy: 'end that program' }
          : checkPassed('free'),
      bind: async () => {
        if (isBoundBy()) return;
        bind(null);
        const bound = this.#open;
        process.after(WAIT_MS_MAX, () => {
          if (this.#open !== bound || bound === null) return;
          this.#open = { ...bound, holdsClients: false };
          this.#proceed();
        });
      },
      open: async (events) => {
        bind(events);
        this.#proceed();
      },
      close: async () => {
        if (isBoundBy()) this.#open = null;
        for (const connection of this.#connections) this.#closeAtServer(connection, true);
      },
    };
  }

  /** Returns a further port. It must be opened before that of MQTT, whose state and faults it shares. */
  jmsListener(protocol: JmsProtocol): Listener {
    return {
      name: protocol,
      protocol,
      topicPrefix: '',
      checkPort: async () => checkPassed('free'),
      bind: async () => undefined,
      open: async (events) => void this.#jmsEvents.set(protocol, events),
      close: async () => undefined,
    };
  }

  connect(events: ClientEvents, protocol: ProtocolName = 'mqtt'): ClientSocket {
    const connection: Connection = {
      protocol,
      toServer: this.#wire(
        (segment) => this.#atServer(connection, segment),
        () => this.#blocked.toServer || connection.isPaused || this.#isWaitedFor,
      ),
      toClient: this.#wire(
        (segment) => this.#atClient(connection, segment, events),
        () => this.#blocked.toClient || connection.isStalled,
      ),
      server: null,
      isPaused: false,
      needsDrain: false,
      isStalled: false,
      isReadAfterEnd: protocol === 'openwire',
      isServerClosed: false,
      isClientClosed: false,
      activeAt: this.#clock.now(),
      silentMs: 0,
    };
    this.#connections.add(connection);
    connection.toServer.put({ kind: 'syn' });
    return {
      send: (bytes) => {
        if (bytes.equals(AMQP_091_HEADER)) connection.isReadAfterEnd = true;
        if (!connection.isClientClosed) connection.toServer.put({ kind: 'bytes', bytes: Buffer.from(bytes) });
      },
      close: () => {
        if (connection.isClientClosed) return;
        connection.isClientClosed = true;
        connection.toServer.put({ kind: 'end' });
        if (connection.isServerClosed) this.#connections.delete(connection);
      },
      atServer: () => ({
        closedAt: connection.isServerClosed ? connection.activeAt : null,
        silentMs: this.#silentMs(connection),
      }),
    };
  }

  #silentMs({ isServerClosed, silentMs, activeAt }: Connection): number {
    return isServerClosed ? silentMs : Math.max(silentMs, this.#clock.now() - activeAt);
  }

  #noteActivity(connection: Connection): void {
    connection.silentMs = this.#silentMs(connection);
    connection.activeAt = this.#clock.now();
  }

  /**
   * Blocks the path between this server and all clients, in both directions or only one. Neither side is notified.
   */
  block(directions: readonly ('toServer' | 'toClient')[] = ['toServer', 'toClient']): void {
    for (const direction of directions) this.#blocked[direction] = true;
  }

  /** Pulls the cable to the clients. This does the same, but the machine can detect it. */
  unplug(): void {
    this.#hasLink = false;
    this.block();
  }

  get hasLink(): boolean {
    return this.#hasLink;
  }

  /** Blocks one connection from the server to its client until `unblock`. */
  stallOne(): void {
    const accepted = [...this.#connections].filter(({ server }) => server !== null);
    const connection = accepted[this.#random.below(Math.max(1, accepted.length))];
    if (connection !== undefined) connection.isStalled = true;
  }

  /** Unblocks everything. Data that has waited arrives. */
  unblock(): void {
    this.#hasLink = true;
    this.#blocked.toServer = false;
    this.#blocked.toClient = false;
    for (const connection of this.#connections) {
      connection.isStalled = false;
      connection.toServer.resume();
      connection.toClient.resume();
    }
  }

  get #isWaitedFor(): boolean {
    return this.#open !== null && this.#open.events === null && this.#open.holdsClients;
  }

  /** Delivers connections that have waited for the port to open. */
  #proceed(): void {
    for (const connection of this.#connections) connection.toServer.resume();
  }

  /** Handles the death of the process. The machine informs the clients. */
  crash(): void {
    this.#open = null;
    this.#jmsEvents.clear();
    for (const connection of this.#connections) this.#closeAtServer(connection, false);
  }

  /** Handles the failure of the machine. Data on its way is lost, and new data gets no answer. */
  powerLoss(): void {
    this.#open = null;
    this.#jmsEvents.clear();
    this.#isPoweredOff = true;
    for (const connection of this.#connections) {
      this.#noteActivity(connection);
      connection.toClient.cutTo(0);
      connection.server = null;
      connection.isServerClosed = true;
    }
  }

  powerOn(): void {
    this.#isPoweredOff = false;
  }

  #wire(arrived: (segment: TcpSegment) => void, isBlocked: () => boolean): SimWire<TcpSegment> {
    return new SimWire({
      clock: this.#clock,
      latencyMs: () => LATENCY_MS.min + this.#random.unit() * (LATENCY_MS.max - LATENCY_MS.min),
      isBlocked,
      arrived,
      bytesOf: (segment) => (segment.kind === 'bytes' ? segment.bytes.length : 0),
    });
  }

  #atServer(connection: Connection, segment: TcpSegment): void {
    if (this.#isPoweredOff) return;
    if (connection.isServerClosed) {
      // A running machine answers data that belongs to no connection.
      if (segment.kind !== 'end') connection.toClient.put({ kind: 'end' });
      return;
    }
    const process = this.#open?.process;
    const opened = this.#open?.events ?? null;
    const events =
      opened === null || connection.protocol === 'mqtt'
        ? opened
        : (this.#jmsEvents.get(connection.protocol) ?? null);
    if (process === undefined || events === null) return this.#closeAtServer(connection, false);
    process.whenAwake(() => {
      if (connection.isServerClosed) return;
      this.#noteActivity(connection);
      if (segment.kind === 'syn') this.#accept(connection, process, events);
      else if (segment.kind === 'bytes') connection.server?.data(Buffer.from(segment.bytes));
      else this.#closeAtServer(connection, true);
    });
  }

  #accept(connection: Connection, process: LocalClock, events: ListenerEvents): void {
    this.#clients += 1;
    const stream: ByteStream = {
      transport: 'tcp',
      remote: `client:${this.#clients}`,
      certificateName: null,
      write: (bytes) => {
        if (connection.isServerClosed) return;
        connection.toClient.put({ kind: 'bytes', bytes: Buffer.from(bytes) });
        connection.needsDrain ||= connection.toClient.bytes >= HIGH_WATER_BYTES;
      },
      backlog: () => connection.toClient.bytes,
      pause: () => {
        connection.isPaused = true;
      },
      resume: () => {
        connection.isPaused = false;
        connection.toServer.resume();
      },
      end: () =>
        connection.isReadAfterEnd
          ? connection.toClient.put({ kind: 'end' })
          : process.after(0, () => this.#closeAtServer(connection, true)),
      destroy: () => process.after(0, () => this.#closeAtServer(connection, true)),
    };
    connection.server = events.connected(stream);
  }

  /** `notifies`: the process is alive and is informed. */
  #closeAtServer(connection: Connection, notifies: boolean): void {
    if (connection.isServerClosed) return;
    this.#noteActivity(connection);
    connection.isServerClosed = true;
    const { server } = connection;
    connection.server = null;
    if (!this.#isPoweredOff) connection.toClient.put({ kind: 'end' });
    if (connection.isClientClosed) this.#connections.delete(connection);
    if (notifies) server?.closed();
  }

  #atClient(connection: Connection, segment: TcpSegment, events: ClientEvents): void {
    if (connection.isClientClosed) return;
    if (segment.kind === 'bytes') {
      const { server, toClient } = connection;
      if (toClient.messages === 0 && connection.needsDrain && server !== null) {
        connection.needsDrain = false;
        this.#open?.process.whenAwake(() => server.drained());
      }
      return events.data(segment.bytes);
    }
    connection.isClientClosed = true;
    if (connection.isServerClosed) this.#connections.delete(connection);
    else connection.toServer.put({ kind: 'end' });
    events.closed();
  }
}
