/**
 * Accepts WebSocket connections for MQTT or AMQP, by handling their HTTP upgrade. All other requests are answered
 * and closed. It does not check origins, because nothing here relies on a browser's cookies.
 * Source: RFC 6455 §4.2; MQTT-6.0.0-3, MQTT-6.0.0-4.
 */
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { WebSocketServer, type WebSocket } from 'ws';
import { closeWhenFlushed } from '../close-socket.ts';
import { acceptsAnyPath } from '../options.ts';
import { beginsWithProxyHeader } from '../proxy/proxy-header.ts';

/** The HTTP parser refuses longer headers (431). */
const HEADER_BYTES_MAX = 16 * 1024;
/** The first byte of a client that uses TLS. */
const TLS_HANDSHAKE = 0x16;

export type WebSocketEvents = Readonly<{
  accepted: (webSocket: WebSocket) => void;
  /** The connection starts with a load balancer's header instead of a request. It is still open. */
  proxied: () => void;
  /** The client was sent an answer, and its connection is being closed. */
  refused: (why: string) => void;
}>;

export type WebSocketAcceptorOptions = Readonly<{
  path: string;
  /** Sub-protocols of which clients must name one, in order of preference. */
  subProtocols: readonly string[];
  /** Longer messages end the connection. */
  messageBytesMax: number;
}>;

export class WebSocketAcceptor {
  readonly #path: string;
  readonly #subProtocols: readonly string[];
  readonly #http: Server;
  readonly #upgrader: WebSocketServer;
  readonly #pending = new WeakMap<Duplex, WebSocketEvents>();

  constructor({ path, subProtocols, messageBytesMax }: WebSocketAcceptorOptions) {
    this.#path = path;
    this.#subProtocols = subProtocols;
    this.#upgrader = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      maxPayload: messageBytesMax,
      handleProtocols: (offered) => subProtocols.find((name) => offered.has(name)) ?? false,
    });
    // Node's own time limits work only while the server listens, which this one never does. The caller has
    // one limit for everything.
    this.#http = createServer({ maxHeaderSize: HEADER_BYTES_MAX }, (request) => {
      // Otherwise the request's body would stay unread and block the connection.
      request.resume();
      const head = ['426 Upgrade Required', 'Upgrade: websocket'];
      respondAndClose(request.socket, head, `This port is for ${this.#protocolName} over WebSocket.`);
    });
    this.#http.on('clientError', (error: NodeJS.ErrnoException, socket) => this.#noHttp(error, socket));
    this.#http.on('upgrade', (request: IncomingMessage, socket, head: Buffer) =>
      this.#upgrade(request, socket, head),
    );
  }

  get #protocolName(): string {
    return this.#subProtocols[0]?.toUpperCase() ?? '';
  }

  /** Applies to later connections. */
  setMessageBytesMax(bytes: number): void {
    this.#upgrader.options.maxPayload = bytes;
  }

  accept(socket: Socket, events: WebSocketEvents): void {
    this.#pending.set(socket, events);
    // Passes the socket to an HTTP server that does not listen. Source: Node's manual, http.Server, event `connection`.
    this.#http.emit('connection', socket);
    // A socket that was paused before may hold the first bytes.
    socket.resume();
  }

  #upgrade(request: IncomingMessage, duplex: Duplex, head: Buffer): void {
    const { socket } = request;
    const events = this.#pending.get(duplex);
    const [path] = (request.url ?? '').split('?');
    const offered = (request.headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
    if (path !== this.#path && !acceptsAnyPath(this.#path))
      return this.#refuse(socket, '404 Not Found', `the path is ${this.#path}, not ${this.#shown(path)}`);
    if (!this.#subProtocols.some((name) => offered.includes(name)))
      return this.#refuse(
        socket,
        '400 Bad Request',
        `it did not offer the sub-protocol ${this.#subProtocols.join(' or ')}${this.#protocolName === 'MQTT' ? ' [MQTT-6.0.0-3]' : ''}`,
      );
    this.#upgrader.handleUpgrade(request, socket, head, (webSocket) => events?.accepted(webSocket));
  }

  /** Makes text from strangers safe for a log line: short, and without control characters. */
  #shown(path = ''): string {
    return JSON.stringify(path.slice(0, 60));
  }

  #noHttp(error: NodeJS.ErrnoException & { rawPacket?: Buffer }, socket: Duplex): void {
    if (error.code === 'ECONNRESET' || error.code === 'HPE_INVALID_EOF_STATE' || !socket.writable)
      return void socket.destroy();
    if (error.rawPacket !== undefined && beginsWithProxyHeader(error.rawPacket))
      return this.#pending.get(socket)?.proxied();
    if (error.code === 'HPE_HEADER_OVERFLOW')
      this.#refuse(
        socket,
        '431 Request Header Fields Too Large',
        `its headers are longer than ${HEADER_BYTES_MAX} bytes`,
      );
    else {
      const isTls = error.rawPacket?.[0] === TLS_HANDSHAKE;
      const why = isTls ? 'it uses TLS, but this port does not' : 'it sent data that is not HTTP';
      this.#refuse(socket, '400 Bad Request', why);
    }
  }

  #refuse(socket: Duplex, status: string, why: string): void {
    this.#pending.get(socket)?.refused(why);
    respondAndClose(socket, [status], why);
  }
}

/**
 * Sends a last answer and discards everything that follows. If the socket were closed with unread bytes, the
 * kernel would reset the connection, and the answer would be lost.
 */
function respondAndClose(socket: Duplex, head: readonly string[], why: string): void {
  const body = `${why}\n`;
  const fields = [
    'Connection: close',
    'Content-Type: text/plain',
    `Content-Length: ${Buffer.byteLength(body)}`,
  ];
  socket.on('error', () => undefined);
  // Otherwise Node's parser would continue, and report an error for each piece.
  socket
    .removeAllListeners('data')
    .on('data', () => undefined)
    .resume();
  socket.end([`HTTP/1.1 ${head.join('\r\n')}`, ...fields, '', body].join('\r\n'));
  closeWhenFlushed(socket, () => socket.writableLength);
}
