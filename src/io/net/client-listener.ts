/**
 * A listener for clients, open only while this server is active. Before a connection becomes a stream, it passes
 * the load balancer's header, TLS and WebSocket in this order, as far as this port uses them.
 * Source: ports/listener.ts; PROTOCOL.md §3 (serves).
 */
import { createServer, isIPv6, type AddressInfo, type Server, type Socket } from 'node:net';
import { RareWarnings, type Cancel, type Clock, type Log } from '../../base/index.ts';
import { met, type Sight } from '../../core/pair/index.ts';
import type { ByteStream, Listener, ListenerEvents, StreamEvents, Transport } from '../../ports/index.ts';
import type { AcceptLimits } from './accept-limits.ts';
import { Arrival, endpointText, type ArrivalFault } from './arrival.ts';
import {
  acceptFaults,
  arrivalFaults,
  listenFault,
  portTaken,
  type AcceptFaultCode,
  type ArrivalFaultCode,
} from './faults.ts';
import type { OpenConnections } from './open-connections.ts';
import { clash, listeningPorts } from './port-table.ts';
import { tryPort } from './port-trial.ts';
import { readThroughProxy } from './proxy/proxy-gate.ts';
import { beginsWithProxyHeader, shortAddress } from './proxy/proxy-header.ts';
import { SocketStream } from './socket-stream.ts';
import type { Certificates } from './tls/certificates.ts';
import { TlsGate } from './tls/tls-gate.ts';
import { WebSocketGate, type WebSocketGateOptions } from './web-socket/web-socket-gate.ts';
import { WebSocketStream } from './web-socket/web-socket-stream.ts';

/**
 * Many clients return at the same time after a takeover. The kernel applies a limit of its own if that is
 * lower. libuv accepts one connection in each turn of the event loop.
 */
const BACKLOG = 4096;
/** Much longer than a claim takes, and shorter than clients' timeouts. After that they should try the other server. */
const WAIT_MS_MAX = 1_000;

export type ClientListenerParts = Readonly<{
  /** The listener's keys in the profile are below `listeners.` and this name. */
  name: string;
  /** The protocol that clients use here, as in `Listener`. */
  protocol: string;
  /** As in `Listener`. */
  topicPrefix: string;
  /** Port 0 takes any free port. */
  place: Readonly<{ host: string; port: number; proxyProtocol: 'off' | 'required' }>;
  /** Null: without TLS. */
  certificates: Certificates | null;
  /** Null: without WebSocket. */
  webSocket: WebSocketGateOptions | null;
  /** How long a client may take until its connection is a stream. */
  arrivalMs: number;
  /** Shared by all ports. */
  limits: AcceptLimits;
  connections?: Pick<OpenConnections, 'opened' | 'closed'>;
  clock: Clock;
  log: Log;
}>;

type Stream = ByteStream & Readonly<{ tell: (events: StreamEvents) => void }>;

export class ClientListener implements Listener {
  readonly #parts: ClientListenerParts;
  readonly #transport: Transport;
  readonly #tls: TlsGate | null;
  readonly #webSockets: WebSocketGate | null;
  readonly #warnings: RareWarnings;
  #server: Server | null = null;
  /** Settles when `#server` is bound or refused. */
  #opening: Promise<void> = Promise.resolve();
  /**
   * The address that was bound last. A takeover does not ask the name service, which may have failed together
   * with the active server.
   */
  #address: string | null = null;
  /** Null while the server is not active. The port is then bound at most, and clients that connect have to wait. */
  #events: ListenerEvents | null = null;
  /**
   * Clients that connected before `open`; nothing they sent has been read. Null once they have waited too
   * long, and new ones are then refused.
   */
  #waiting: Set<Socket> | null = null;
  #patience: Cancel = () => undefined;
  readonly #sockets = new Set<Socket>();
  readonly #streams = new Set<ByteStream>();

  constructor(parts: ClientListenerParts) {
    const { certificates, webSocket, arrivalMs, clock, log } = parts;
    this.#parts = parts;
    this.#transport = transportOf(parts);
    this.#tls = certificates === null ? null : new TlsGate(certificates, arrivalMs);
    this.#webSockets = webSocket === null ? null : new WebSocketGate(webSocket);
    this.#warnings = new RareWarnings(clock, log);
  }

  get name(): string {
    return this.#parts.name;
  }

  get protocol(): string {
    return this.#parts.protocol;
  }

  get topicPrefix(): string {
    return this.#parts.topicPrefix;
  }

  /** The bound port; null if there is none. */
  get port(): number | null {
    return this.#boundAddress?.port ?? null;
  }

  get #boundAddress(): AddressInfo | null {
    const address = this.#server?.address() ?? null;
    return typeof address === 'string' ? null : address;
  }

  async look(): Promise<Sight> {
    const { port } = this.#parts.place;
    if (this.#server !== null) return met('open');
    // The port was never bound, so the address of the name is unknown; or any port will do.
    if (this.#address === null || port === 0) return met('free');
    const own = { address: this.#address, port };
    const others = await listeningPorts();
    if (others === null) return { ...met('not known'), isMet: null };
    if (!others.some((other) => clash(own, other))) return met('free');
    return { isMet: false, value: 'taken', ...portTaken(this.#place, this.#key) };
  }

  /** Checks whether the port could be opened, without opening it. Rejects with `NetFault`. */
  async tryOut(): Promise<void> {
    const { host, port } = this.#parts.place;
    try {
      this.#address = await tryPort(host, port);
    } catch (failure) {
      throw listenFault(this.#place, this.#key, failure as NodeJS.ErrnoException); // Thrown by the name service or by `bind`.
    }
  }

  async bind(): Promise<void> {
    await this.#bound();
  }

  async open(events: ListenerEvents): Promise<void> {
    if (this.#events !== null) await this.close();
    const server = await this.#bound();
    // The port was closed in the meantime.
    if (this.#server !== server) return;
    const waiting = this.#waiting ?? [];
    this.#endWait();
    this.#events = events;
    this.#parts.limits.opened();
    for (const socket of waiting) this.#accept(socket, events);
  }

  async close(): Promise<void> {
    const server = this.#server;
    this.#server = null;
    this.#events = null;
    for (const socket of this.#waiting ?? []) socket.resetAndDestroy();
    this.#endWait();
    for (const stream of this.#streams) stream.destroy();
    for (const socket of this.#sockets) socket.destroy();
    if (server === null) return;
    // If a server were closed before its port is bound, it would bind the port afterwards.
    const isBound = await this.#opening.then(
      () => true,
      () => false,
    );
    if (isBound) await new Promise<void>((resolve) => server.close(() => resolve()));
  }

  /** Fulfils when the port is bound, by this call or an earlier one. */
  async #bound(): Promise<Server> {
    const server = this.#server ?? this.#begin();
    try {
      await this.#opening;
      return server;
    } catch (failure) {
      if (this.#server === server) this.#server = null;
      this.#endWait();
      throw failure;
    }
  }

  #begin(): Server {
    // `pauseOnConnect` leaves everything that a client sends in the kernel until it is read. TCP keep-alive
    // finds dead clients that use no keep-alive of MQTT; the system's settings determine when.
    const server = createServer({ pauseOnConnect: true, keepAlive: true }, (socket) => {
      if (this.#server !== server) socket.destroy();
      else if (this.#events === null) this.#keepWaiting(socket);
      else this.#accept(socket, this.#events);
    });
    this.#server = server;
    this.#waiting = new Set();
    this.#patience = this.#parts.clock.after(WAIT_MS_MAX, () => {
      for (const socket of this.#waiting ?? []) socket.resetAndDestroy();
      this.#waiting = null;
    });
    this.#opening = this.#listen(server);
    return server;
  }

  #keepWaiting(socket: Socket): void {
    socket.on('error', () => undefined);
    const waiting = this.#waiting;
    const { connectionsMax, filesForClients } = this.#parts.limits;
    if (waiting === null || waiting.size >= Math.min(connectionsMax, filesForClients))
      return void socket.resetAndDestroy();
    waiting.add(socket);
    socket.once('close', () => waiting.delete(socket));
  }

  #endWait(): void {
    this.#patience();
    this.#waiting = null;
  }

  get #key(): string {
    return `listeners.${this.#parts.name}`;
  }

  get #place(): string {
    const { host, port } = this.#parts.place;
    return `${isIPv6(host) ? `[${host}]` : host}:${port}`;
  }

  #listen(server: Server): Promise<void> {
    const { host, port } = this.#parts.place;
    return new Promise((resolve, reject) => {
      const refused = (error: NodeJS.ErrnoException): void => {
        // The name may have another address by now.
        if (error.code === 'EADDRNOTAVAIL') this.#address = null;
        reject(listenFault(this.#place, this.#key, error));
      };
      server.once('error', refused);
      server.listen({ host: this.#address ?? host, port, backlog: BACKLOG, exclusive: true }, () => {
        server.off('error', refused);
        this.#address = this.#boundAddress?.address ?? null;
        // For example if there are no file descriptors left. Existing connections stay, and new ones may succeed later.
        server.on('error', () => undefined);
        resolve();
      });
    });
  }

  #accept(socket: Socket, events: ListenerEvents): void {
    const { limits, place, connections } = this.#parts;
    // `close` follows and contains everything that matters.
    socket.on('error', () => undefined);
    const refusal = limits.enter();
    if (refusal !== null) return this.#turnAway(socket, refusal.code, refusal.max);
    this.#sockets.add(socket);
    connections?.opened(socket);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      connections?.closed(socket);
      limits.leave();
    });
    // Behind a load balancer, the address in its header counts instead.
    if (place.proxyProtocol === 'off' && !this.#admits(socket, socket.remoteAddress ?? '')) return;
    socket.setNoDelay(true);
    const arrival: Arrival = new Arrival(socket, (fault) => this.#warn(arrival.remote, fault));
    this.#passProxy(arrival, () =>
      this.#passTls(arrival, (carrier) => this.#passWebSocket(arrival, carrier, events)),
    );
    const ms = this.#parts.arrivalMs;
    arrival.limitTo(ms, () => ({
      code: 'LS_ARRIVAL_TIMEOUT',
      text: arrivalFaults.LS_ARRIVAL_TIMEOUT(this.#key, ms),
    }));
  }

  #passProxy(arrival: Arrival, passed: () => void): void {
    if (this.#parts.place.proxyProtocol === 'off') return passed();
    arrival.isProxied = true;
    readThroughProxy(arrival.socket, {
      passed: (source) => {
        if (source !== null) {
          arrival.remote = endpointText(source);
          // Only a client's address is limited. The balancer's own health checks have none.
          if (!this.#admits(arrival.socket, source.address)) return;
        }
        passed();
      },
      refused: (why) => arrival.fail(this.#fault('LS_PROXY_HEADER', why)),
    });
  }

  /** Calls `passed` with the socket that carries the bytes from here on. */
  #passTls(arrival: Arrival, passed: (carrier: Socket) => void): void {
    if (this.#tls === null) return passed(arrival.socket);
    this.#tls.enter(arrival.socket, {
      passed: (secured, certificateName) => {
        arrival.certificateName = certificateName;
        passed(secured);
      },
      proxied: () => arrival.fail(this.#unexpectedProxy),
      // TLS sends its alert and closes the connection.
      failed: (why) => arrival.blame(this.#fault('LS_TLS_HANDSHAKE', why)),
      distrusted: (why) => arrival.fail(this.#fault('LS_TLS_CLIENT_CERTIFICATE', why)),
    });
  }

  #passWebSocket(arrival: Arrival, carrier: Socket, events: ListenerEvents): void {
    const { remote, certificateName } = arrival;
    const client = { transport: this.#transport, remote, certificateName, route: arrival };
    if (this.#webSockets === null) {
      // A socket that was paused before may hold the first bytes. They arrive after this turn.
      carrier.resume();
      return this.#arrive(arrival, new SocketStream(carrier, client), events);
    }
    this.#webSockets.enter(carrier, {
      passed: (webSocket) => {
        const violated = (why: string): void => this.#warn(remote, this.#fault('LS_WEBSOCKET', why));
        this.#arrive(arrival, new WebSocketStream(webSocket, carrier, client, violated), events);
      },
      proxied: () => arrival.fail(this.#unexpectedProxy),
      refused: (why) => arrival.blame(this.#fault('LS_WEBSOCKET', why)),
    });
  }

  #arrive(arrival: Arrival, stream: Stream, events: ListenerEvents): void {
    arrival.arrived();
    this.#streams.add(stream);
    const { data, drained, ended, closed } = events.connected(stream);
    // With TLS, WebSocket or a balancer, an earlier layer has already checked for a header.
    let isFirst = this.#transport === 'tcp' && this.#parts.place.proxyProtocol === 'off';
    stream.tell({
      data: (bytes) => {
        const isProxied = isFirst && beginsWithProxyHeader(bytes);
        isFirst = false;
        if (!isProxied) return data(bytes);
        this.#warn(arrival.remote, this.#unexpectedProxy);
        stream.destroy();
      },
      drained,
      ended,
      closed: () => {
        this.#streams.delete(stream);
        closed();
      },
    });
  }

  #admits(socket: Socket, address: string): boolean {
    const { limits } = this.#parts;
    const short = shortAddress(address);
    if (limits.admits(short)) return true;
    this.#turnAway(socket, 'LS_CONNECTION_RATE', limits.ratePerAddressMax, short);
    return false;
  }

  /**
   * Resets the connection, which is the cheapest way: no port stays in TIME_WAIT, and no client mistakes it
   * for a clean end.
   */
  #turnAway(socket: Socket, code: AcceptFaultCode, max: number, remote = socket.remoteAddress ?? ''): void {
    socket.resetAndDestroy();
    this.#warn(shortAddress(remote), { code, text: acceptFaults[code](max) });
  }

  get #unexpectedProxy(): ArrivalFault {
    return { code: 'LS_PROXY_UNEXPECTED', text: arrivalFaults.LS_PROXY_UNEXPECTED(this.#key) };
  }

  #fault(
    code: Exclude<ArrivalFaultCode, 'LS_ARRIVAL_TIMEOUT' | 'LS_PROXY_UNEXPECTED'>,
    why: string,
  ): ArrivalFault {
    return { code, text: arrivalFaults[code](this.#key, why) };
  }

  #warn(remote: string, { code, text }: Readonly<{ code: string; text: string }>): void {
    this.#warnings.warn(code, `A client at ${remote} ${text}`);
  }
}

function transportOf({
  certificates,
  webSocket,
}: Pick<ClientListenerParts, 'certificates' | 'webSocket'>): Transport {
  if (webSocket === null) return certificates === null ? 'tcp' : 'tls';
  return certificates === null ? 'ws' : 'wss';
}
