/**
 * Accepts WebSocket connections of clients, by handling their HTTP upgrade. All other requests are answered
 * and closed. It does not check origins, because nothing here relies on a browser's cookies.
 * Source: RFC 6455 §4.2; MQTT-6.0.0-3, MQTT-6.0.0-4.
 */
import { createHash } from 'node:crypto';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { acceptsAnyPath } from '../options.ts';
import { beginsWithProxyHeader } from '../proxy/proxy-header.ts';
import { onUpgrade, respondAndClose } from './upgrade.ts';

/** The HTTP parser refuses longer headers (431). */
const HEADER_BYTES_MAX = 16 * 1024;
/** The first byte of a client that uses TLS. */
const TLS_HANDSHAKE = 0x16;
/** A client's key is 16 bytes in base64. The answer has the hash of the key and this suffix. */
const [KEY, KEY_SUFFIX] = [/^[\d+/A-Za-z]{22}==$/, '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'];
/** Version 8 is a late draft with the same frames. */
const VERSIONS = ['13', '8'];
/** The header fields that HTTP proxies add. */
const PROXY_FIELD = /^(?:forwarded|via|x-real-ip|x-forwarded-.+)$/;

export type WebSocketEvents = Readonly<{
  /** The answer was written. The next bytes of the socket are frames. `isForwarded`: by an HTTP proxy. */
  accepted: (isForwarded: boolean, path: string) => void;
  /** The connection starts with a load balancer's header instead of a request. It is still open. */
  proxied: () => void;
  /** The client was sent an answer, and its connection is being closed. */
  refused: (why: string) => void;
}>;

export type WebSocketAcceptorOptions = Readonly<{
  path: string;
  /** Sub-protocols of which clients must name one, in order of preference. */
  subProtocols: readonly string[];
  /** As in `ProtocolFacts`. */
  isText?: boolean;
}>;

export class WebSocketAcceptor {
  readonly #path: string;
  readonly #subProtocols: readonly string[];
  readonly #needsSubProtocol: boolean;
  readonly #http: Server;
  readonly #pending = new WeakMap<Duplex, WebSocketEvents>();

  constructor({ path, subProtocols, isText = false }: WebSocketAcceptorOptions) {
    this.#needsSubProtocol = !isText;
    this.#path = path;
    this.#subProtocols = subProtocols;
    // Node's own time limits work only while the server listens, which this one never does. The caller has
    // one limit for everything.
    this.#http = createServer({ maxHeaderSize: HEADER_BYTES_MAX }, (request) => {
      // Otherwise the request's body would stay unread and block the connection.
      request.resume();
      this.#requireWebSocket(request.socket, '426 Upgrade Required');
    });
    this.#http.on('clientError', (error: NodeJS.ErrnoException, socket) => this.#noHttp(error, socket));
    onUpgrade(this.#http, {
      upgrade: (request, head) => this.#upgrade(request, head),
      hasBody: ({ socket }) => this.#requireWebSocket(socket, '400 Bad Request'),
    });
  }

  get #protocolName(): string {
    return this.#subProtocols[0]?.replace(/^v\d+\./, '').toUpperCase() ?? '';
  }

  accept(socket: Socket, events: WebSocketEvents): void {
    this.#pending.set(socket, events);
    // Passes the socket to an HTTP server that does not listen. Source: Node's manual, http.Server, event `connection`.
    this.#http.emit('connection', socket);
    // A socket that was paused before may hold the first bytes.
    socket.resume();
  }

  #upgrade({ socket, method, url = '', headers }: IncomingMessage, head: Buffer): void {
    // An earlier request of this connection was refused.
    if (!socket.writable) return;
    const [path = ''] = url.split('?');
    if (path !== this.#path && !acceptsAnyPath(this.#path))
      return this.#refuse(socket, '404 Not Found', `the path is ${this.#path}, not ${this.#shown(path)}`);
    const offered = (headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
    const subProtocol = this.#subProtocols.find((name) => offered.includes(name));
    if (subProtocol === undefined && (this.#needsSubProtocol || offered.join() !== ''))
      return this.#refuse(
        socket,
        '400 Bad Request',
        `it did not offer the sub-protocol ${this.#subProtocols.join(' or ')}${this.#protocolName === 'MQTT' ? ' [MQTT-6.0.0-3]' : ''}`,
      );
    const { upgrade = '', 'sec-websocket-key': key = '', 'sec-websocket-version': version = '' } = headers;
    if (method !== 'GET') return this.#requireWebSocket(socket, '405 Method Not Allowed');
    if (upgrade.toLowerCase() !== 'websocket' || !KEY.test(key) || !VERSIONS.includes(version))
      return this.#requireWebSocket(socket, '400 Bad Request');
    const answer = [
      'HTTP/1.1 101 Switching Protocols',
      'Upgrade: websocket',
      'Connection: Upgrade',
      `Sec-WebSocket-Accept: ${createHash('sha1').update(`${key}${KEY_SUFFIX}`).digest('base64')}`,
      ...(subProtocol === undefined ? [] : [`Sec-WebSocket-Protocol: ${subProtocol}`]),
    ];
    socket.write(`${answer.join('\r\n')}\r\n\r\n`);
    if (head.length > 0) socket.unshift(head);
    this.#pending.get(socket)?.accepted(
      Object.keys(headers).some((name) => PROXY_FIELD.test(name)),
      path,
    );
  }

  /** Answers a request that is not a WebSocket's. It is not logged, because scanners and health checks send many. */
  #requireWebSocket(socket: Duplex, status: string): void {
    const head = [status, 'Upgrade: websocket', `Sec-WebSocket-Version: ${VERSIONS.join(', ')}`];
    respondAndClose(socket, head, `This port is for ${this.#protocolName} over WebSocket.`);
  }

  /** Makes text from strangers safe for a log line: short, and without control characters. */
  #shown(path: string): string {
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
