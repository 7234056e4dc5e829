/**
 * The listening side: an HTTP port, with or without TLS, that upgrades to WebSocket. It also takes the peer's
 * requests, and accepts a peer that answers its challenge if the channel agrees.
 * Source: handshake.ts for the messages.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { WebSocketServer, type WebSocket } from 'ws';
import type { Clock, Random } from '../../base/index.ts';
import { ChannelError, channelErrors } from './errors.ts';
import { onUpgrade } from '../net/index.ts';
import { isSecure, keyedServer, TlsPort, secretsOf } from '../tls-port/index.ts';
import {
  challengeText,
  verifyResponse,
  REFUSALS,
  type PairCredentials,
  type HandshakeRefusal,
} from './handshake.ts';
import { withGeneration, type Generations } from './generation.ts';
import { UnauthenticatedSockets } from './unauthenticated-sockets.ts';
import { nonceWith, type TlsMode } from './encryption.ts';
import {
  backchannelAddressText,
  webSocketText,
  webSocketOptions,
  type BackchannelAddress,
  type ProvenConnection,
} from './web-socket.ts';

export type BackchannelListenerEvents = Readonly<{
  /**
   * Called when a peer has authenticated. False refuses its connection, because another one is about to be
   * established.
   */
  shouldAccept: () => boolean;
  /** The welcome has been sent, and frames may follow it. */
  accepted: (connection: ProvenConnection) => void;
  refused: (refusal: HandshakeRefusal, remote: string) => void;
  onOldMachine: (remote: string) => void;
  onStranger: (remote: string, did: string) => void;
  /** False if this is not one of the peer's requests. */
  onRequest: (request: IncomingMessage, response: ServerResponse, authenticated: () => void) => boolean;
  /**
   * The port itself has an error, for example because the process has no file descriptors left. It continues
   * to listen.
   */
  failed: (why: string) => void;
}>;

/** The HTTP parser refuses longer upgrade requests. */
const HTTP_HEADER_BYTES_MAX = 4 * 1024;

/**
 * Error codes of a connection that was cut off: from the system, and from Node's HTTP parser if a request is
 * incomplete.
 */
const BROKEN_OFF = ['ECONNRESET', 'EPIPE', 'HPE_INVALID_EOF_STATE'];

export type BackchannelListenerDeps = PairCredentials &
  Readonly<{ listen: BackchannelAddress; generations: Generations; clock: Clock; random: Random }>;

export class BackchannelListener {
  readonly #deps: BackchannelListenerDeps;
  readonly #tls: TlsMode;
  readonly #events: BackchannelListenerEvents;
  readonly #port: TlsPort;
  readonly #unauthenticated: UnauthenticatedSockets;
  readonly #server: Server;
  readonly #upgrader = new WebSocketServer({ noServer: true, clientTracking: false, ...webSocketOptions });

  constructor(deps: BackchannelListenerDeps, tls: TlsMode, events: BackchannelListenerEvents) {
    this.#deps = deps;
    this.#tls = tls;
    this.#events = events;
    this.#unauthenticated = new UnauthenticatedSockets(deps.clock, (socket, did) =>
      events.onStranger(remoteOf(socket), did),
    );
    // Node's own timeouts are off, because `UnauthenticatedSockets` has one for everything.
    const limits = {
      maxHeaderSize: HTTP_HEADER_BYTES_MAX,
      requestTimeout: 0,
      headersTimeout: 0,
      keepAlive: true,
    };
    this.#server = createServer(limits, (request, response) => {
      const authenticated = (): void =>
        this.#unauthenticated.authenticated(this.#port.carrierOf(request.socket));
      if (this.#isEncryptedEnough(request.socket) && events.onRequest(request, response, authenticated))
        return;
      response.writeHead(426, { connection: 'close', upgrade: 'websocket', 'content-type': 'text/plain' });
      response.end('This is the backchannel of a Lockstep pair. It accepts only the other server.\n');
      events.onStranger(remoteOf(request.socket), 'sent a plain HTTP request');
    });
    this.#port = this.#portFor(this.#server);
    this.#server.on('connection', (socket) => this.#unauthenticated.add(socket));
    this.#server.on('clientError', ({ code }: NodeJS.ErrnoException, stream) =>
      this.#failed(code, this.#port.carrierOf(stream)),
    );
    onUpgrade(this.#server, {
      upgrade: (request, head) =>
        this.#upgrader.handleUpgrade(request, request.socket, head, (socket) =>
          this.#challenge(socket, request.socket),
        ),
      hasBody: ({ socket }) => {
        events.onStranger(remoteOf(socket), 'sent an upgrade request with a body');
        socket.destroy();
      },
    });
  }

  /** Makes clients that use TLS prove that they know the pair's secret before anything they send is read. */
  #portFor(server: Server): TlsPort {
    const { pairName: name, secret } = this.#deps;
    const ofOtherPairs = new WeakSet();
    const options = keyedServer(
      () => [{ use: 'backchannel', name, ...secretsOf(secret) }],
      (socket) => ofOtherPairs.add(socket),
    );
    return new TlsPort(server, {
      options: { ...options, minVersion: 'TLSv1.3' },
      certificate: () => null,
      failed: (socket, { code }, secured) => {
        const refusal = ofOtherPairs.has(secured)
          ? 'pairName'
          : code?.endsWith('BINDER_DOES_NOT_VERIFY')
            ? 'secret'
            : null;
        if (refusal !== null) this.#events.refused(refusal, remoteOf(socket));
        else this.#failed(code, socket);
      },
    });
  }

  /**
   * Ignores connections that are cut off, because the other server's connections are too when it stops.
   * Anything else is a stranger.
   */
  #failed(code = '', socket: Duplex): void {
    if (BROKEN_OFF.includes(code)) socket.destroy();
    else this.#unauthenticated.reject(socket, 'sent data that is not HTTP');
  }

  #isEncryptedEnough(socket: Duplex): boolean {
    return this.#tls !== 'required' || isSecure(socket);
  }

  /** Fulfils when the port is bound; rejects with LS_CHANNEL_PORT. */
  open(): Promise<void> {
    const { host, port } = this.#deps.listen;
    return new Promise((resolve, reject) => {
      const refused = (error: NodeJS.ErrnoException) => {
        const text = channelErrors.LS_CHANNEL_PORT(
          backchannelAddressText(this.#deps.listen),
          describeListenError(error),
        );
        reject(new ChannelError('LS_CHANNEL_PORT', text));
      };
      this.#server.once('error', refused);
      this.#server.listen({ host, port, exclusive: true }, () => {
        this.#server.off('error', refused);
        this.#server.on('error', (error) => this.#events.failed(error.message));
        resolve();
      });
    });
  }

  /** Cuts off all connections that have not authenticated yet. */
  dropUnauthenticated(): void {
    this.#unauthenticated.clear();
  }

  /** Fulfils when the port is free and no connection is left. The caller must have ended the accepted ones. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      this.#unauthenticated.clear();
      this.#server.closeAllConnections();
    });
  }

  #challenge(socket: WebSocket, tcp: Socket): void {
    const carrier = this.#port.carrierOf(tcp);
    // A client that got through the TLS handshake knows the secret.
    if (!isSecure(tcp)) this.#unauthenticated.count(tcp);
    const nonce = nonceWith(withGeneration(this.#deps.random.id(), this.#deps.generations), this.#tls);
    const remote = remoteOf(tcp);
    // The client broke the rules of WebSocket. `ws` closes the connection itself.
    socket.on('error', () => this.#unauthenticated.reject(carrier, 'violated the WebSocket protocol'));
    socket.once('message', (data, isBinary) => {
      if (tcp.destroyed) return;
      const result = verifyResponse(isBinary ? '' : webSocketText(data), this.#deps, nonce);
      if (result.kind === 'refused') {
        const { refusal } = result;
        socket.close(REFUSALS[refusal]);
        if (refusal === 'nonsense')
          this.#events.onStranger(remote, 'sent data that no Lockstep server sends');
        else this.#events.refused(refusal, remote);
      } else if (!this.#isEncryptedEnough(tcp)) {
        socket.close(REFUSALS.tls);
        this.#events.refused('tls', remote);
      } else if (result.generation < this.#deps.generations.peer) {
        socket.close(REFUSALS.replaced);
        this.#events.onOldMachine(remote);
      } else if (this.#events.shouldAccept()) {
        this.#unauthenticated.authenticated(carrier);
        socket.send(result.welcome);
        this.#events.accepted({
          socket,
          stream: tcp,
          encryption: isSecure(tcp) ? 'tls' : 'plain',
          generation: result.generation,
        });
      } else socket.close(REFUSALS.crossed);
    });
    socket.send(challengeText(nonce));
  }
}

const remoteOf = (socket: Socket): string =>
  socket.remoteAddress === undefined
    ? 'someone'
    : backchannelAddressText({ host: socket.remoteAddress, port: socket.remotePort ?? 0 });

function describeListenError(error: NodeJS.ErrnoException): string {
  switch (error.code) {
    case 'EADDRINUSE':
      return 'the port is already in use';
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
      return 'this machine does not have that address';
    case 'EACCES':
      return 'this user has no permission to open the port';
    default:
      return error.message;
  }
}
