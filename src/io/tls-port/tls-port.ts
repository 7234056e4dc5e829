/**
 * One port for TLS and for plain HTTP. The first byte of a connection shows which it is. The HTTP server gets
 * both in the same way, and can check how a request arrived.
 * Source: RFC 8446 §5.1 (a record of the handshake begins with 22).
 */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import {
  createServer,
  TLSSocket,
  type SecureContextOptions,
  type Server as TlsServer,
  type TlsOptions,
} from 'node:tls';
import { connectionKey } from './connection-key.ts';

const HANDSHAKE = 22;
/** Timeout for the first byte, and again for the handshake. */
const HANDSHAKE_TIMEOUT_MS = 10_000;

export const isSecure = (socket: Duplex): boolean => socket instanceof TLSSocket;

export type TlsPortDeps = Readonly<{
  options: TlsOptions;
  /**
   * For clients that do not know the pair's secret. A new value applies to later connections. Null if there
   * is none; such clients are then refused.
   */
  certificate: () => SecureContextOptions | null;
}> &
  TlsPortEvents;

type TlsPortEvents = Readonly<{
  /**
   * The TLS handshake failed, and the connection is being closed. `secured`: the socket that the callbacks in
   * `options` received.
   */
  failed: (socket: Socket, why: Error & { code?: string }, secured: TLSSocket) => void;
}>;

export class TlsPort {
  readonly #take: (socket: Socket) => void;
  readonly #secure: TlsServer;
  readonly #certificate: TlsPortDeps['certificate'];
  #presented: SecureContextOptions | null;
  /** Connections with a handshake in progress, by their ends. */
  readonly #handshaking = new Map<string, Socket>();
  /** Connections that the HTTP server has not received yet. */
  readonly #early = new Set<Socket>();
  readonly #carriers = new WeakMap<Duplex, Socket>();

  /** `server`: must be new and not listening yet. */
  constructor(server: Server, { options, certificate, failed }: TlsPortDeps) {
    const [take] = server.listeners('connection');
    this.#take = (socket) => {
      this.#early.delete(socket);
      take?.call(server, socket);
    };
    this.#certificate = certificate;
    this.#presented = certificate();
    // Clients show no certificates here, so Node need not parse its list of authorities.
    this.#secure = createServer({
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
      ca: [],
      ...this.#presented,
      ...options,
    });
    this.#secure.on('secureConnection', (secured) => {
      const carrier = this.#finishHandshake(secured);
      // Without addresses, the connection is already gone.
      if (carrier === null) return void secured.destroy();
      this.#early.delete(carrier);
      this.#carriers.set(secured, carrier);
      this.#take(secured);
    });
    this.#secure.on('tlsClientError', (error: Error & { code?: string }, secured) => {
      const carrier = this.#finishHandshake(secured);
      if (carrier === null) return;
      failed(carrier, error, secured);
      // After other errors, the connection ends on its own once the client has been told the reason.
      if (error.code === 'ERR_TLS_HANDSHAKE_TIMEOUT') carrier.destroy();
    });
    server.removeAllListeners('connection');
    server.on('connection', (socket: Socket) => this.#detectTls(socket));
  }

  /** The connection at the port itself, which carries this one. Without TLS, both are the same. */
  carrierOf(socket: Duplex): Duplex {
    return this.#carriers.get(socket) ?? socket;
  }

  /** Cuts off all connections that the HTTP server has not received yet. */
  clear(): void {
    for (const socket of this.#early) socket.destroy();
  }

  #detectTls(socket: Socket): void {
    const silent = (): void => void socket.destroy();
    this.#early.add(socket);
    socket.once('close', () => this.#early.delete(socket));
    socket.on('error', () => undefined);
    socket.setTimeout(HANDSHAKE_TIMEOUT_MS, silent);
    socket.once('readable', () => {
      socket.setTimeout(0);
      socket.off('timeout', silent);
      const first = socket.read(1) as Buffer | null; // no encoding is set
      if (first === null) return void socket.destroy();
      socket.unshift(first);
      if (first[0] === HANDSHAKE) this.#startHandshake(socket);
      else this.#take(socket);
    });
  }

  #startHandshake(socket: Socket): void {
    const key = connectionKey(socket);
    this.#handshaking.set(key, socket);
    socket.once('close', () => {
      if (this.#handshaking.get(key) === socket) this.#handshaking.delete(key);
    });
    const certificate = this.#certificate();
    if (certificate !== null && certificate !== this.#presented) this.#secure.setSecureContext(certificate);
    this.#presented = certificate;
    // Passes the socket to a TLS server that does not listen. Source: Node's manual, tls.Server, event `connection`.
    this.#secure.emit('connection', socket);
  }

  #finishHandshake(secured: TLSSocket): Socket | null {
    const key = connectionKey(secured);
    const socket = this.#handshaking.get(key) ?? null;
    this.#handshaking.delete(key);
    return socket;
  }
}
