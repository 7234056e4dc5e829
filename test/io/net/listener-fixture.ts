/** Client ports of every kind, and clients for them, so that the same tests can run for all. */
import { once } from 'node:events';
import { connect as dial, isIPv6, type Socket } from 'node:net';
import { connect as dialTls, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type { LogLine } from '../../../src/base/index.ts';
import {
  AcceptLimits,
  Certificates,
  ClientListener,
  type ListenerKind,
  type TlsOptions,
} from '../../../src/io/net/index.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import type { ByteStream, StreamEvents, Transport } from '../../../src/ports/index.ts';
import { TestAuthority } from '../../support/test-authority.ts';

export type Kind = Readonly<{ name: ListenerKind; transport: Transport; isProxied: boolean }>;

const TRANSPORTS = { mqtt: 'tcp', mqtts: 'tls', ws: 'ws', wss: 'wss' } as const;

export const KINDS: readonly Kind[] = [false, true].flatMap((isProxied) =>
  (['mqtt', 'mqtts', 'ws', 'wss'] as const).map((name) => ({ name, transport: TRANSPORTS[name], isProxied })),
);

export const kindText = ({ transport, isProxied }: Kind): string =>
  `${transport}${isProxied ? ' behind a load balancer' : ''}`;

export const usesTls = ({ transport }: Pick<Kind, 'transport'>): boolean =>
  transport === 'tls' || transport === 'wss';

/** The events of an accepted stream, in order, and the stream itself. */
export type AcceptedStream = {
  stream: ByteStream;
  data: Buffer[];
  drained: number;
  ended: number;
  closed: number;
};

export const NO_TLS: TlsOptions = {
  certificateFile: '',
  keyFile: '',
  keyPassphrase: '',
  sniDirectory: '',
  clientCertificates: 'none',
  clientCaFile: '',
  minVersion: 'TLSv1.2',
};

export class PortUnderTest {
  readonly kind: Kind;
  readonly listener: ClientListener;
  readonly certificates: Certificates | null;
  readonly heard: AcceptedStream[] = [];
  readonly lines: LogLine[];
  /** The authority that clients trust. */
  readonly authority: TestAuthority | null;
  readonly #waiting: ((one: AcceptedStream) => void)[] = [];

  constructor(kind: Kind, deps: Pick<PortUnderTest, 'listener' | 'certificates' | 'lines' | 'authority'>) {
    this.kind = kind;
    this.listener = deps.listener;
    this.certificates = deps.certificates;
    this.lines = deps.lines;
    this.authority = deps.authority;
  }

  get port(): number {
    return this.listener.port ?? 0;
  }

  /** As the server does when it has processed everything from the client. */
  endsWithClient = true;

  open(): Promise<void> {
    return this.listener.open({
      connected: (stream): StreamEvents => {
        const one: AcceptedStream = { stream, data: [], drained: 0, ended: 0, closed: 0 };
        this.heard.push(one);
        this.#waiting.shift()?.(one);
        return {
          data: (bytes) => void one.data.push(bytes),
          drained: () => void (one.drained += 1),
          ended: () => {
            one.ended += 1;
            if (this.endsWithClient) stream.end();
          },
          closed: () => void (one.closed += 1),
        };
      },
    });
  }

  /** Returns the next accepted stream. */
  next(): Promise<AcceptedStream> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Returns a client for this kind of port, and the server's stream for it. */
  async met(): Promise<{ client: TestClient; one: AcceptedStream }> {
    const accepted = this.next();
    const client = await this.client();
    return { client, one: await accepted };
  }

  client(tls: ConnectionOptions = {}): Promise<TestClient> {
    return this.kind.transport === 'tcp' || this.kind.transport === 'tls'
      ? this.carrier(tls).then((socket) => new SocketClient(socket))
      : this.webSocket({ tls });
  }

  /** Returns a connection after the header and TLS, if the port has them. */
  async carrier(tls: ConnectionOptions = {}, header = this.#header): Promise<Socket> {
    return usesTls(this.kind) ? this.secured(tls, header) : this.#headed(header);
  }

  /** For ports with TLS. */
  async secured(tls: ConnectionOptions = {}, header = this.#header): Promise<TLSSocket> {
    const socket = await this.#headed(header);
    const secured = dialTls({ socket, servername: 'localhost', ca: this.authority?.certificate, ...tls });
    onTestFinished(() => void secured.destroy());
    await Promise.race([once(secured, 'secureConnect'), failed(secured)]);
    return secured;
  }

  get #header(): string {
    return this.kind.isProxied ? PROXIED : '';
  }

  async #headed(header: string): Promise<Socket> {
    const socket = await this.raw();
    if (header !== '') socket.write(header, 'latin1');
    return socket;
  }

  async raw(host = '127.0.0.1'): Promise<Socket> {
    const socket = dial({ host, port: this.port });
    onTestFinished(() => void socket.destroy());
    await Promise.race([once(socket, 'connect'), failed(socket)]);
    return socket;
  }

  async webSocket({
    tls = {},
    path = '/mqtt',
    protocols = ['mqtt'],
  }: Readonly<{
    tls?: ConnectionOptions;
    path?: string;
    protocols?: string[];
  }> = {}): Promise<WebSocketClient> {
    const carrier = await this.carrier(tls);
    const url = `ws://localhost:${this.port}${path}`;
    const webSocket = new WebSocket(url, protocols, {
      createConnection: () => carrier,
      perMessageDeflate: true,
    });
    onTestFinished(() => webSocket.terminate());
    await Promise.race([once(webSocket, 'open'), failed(webSocket)]);
    return new WebSocketClient(webSocket, carrier);
  }
}

/** The header that the load balancer of these tests sends for every client. */
export const PROXIED_REMOTE = '192.0.2.77:40123';
const PROXIED = Buffer.concat([
  Buffer.from('0d0a0d0a000d0a515549540a2111000c', 'hex'),
  Buffer.from([192, 0, 2, 77, 127, 0, 0, 1, ...[40123 >> 8, 40123 & 255], 7, 91]),
]).toString('latin1');

const failed = (emitter: Socket | WebSocket): Promise<never> =>
  new Promise((_, reject) => emitter.on('error', (error: Error) => reject(error)));

type TestPortOptions = Readonly<{
  host?: string;
  port?: number;
  tls?: Partial<TlsOptions>;
  /** The authority that has signed the certificate in `tls`. */
  authority?: TestAuthority;
  path?: string;
  protocol?: string;
  handshakeTimeoutMs?: number;
  limits?: AcceptLimits;
}>;

/** Returns a port that is not open yet. It is closed after the test. */
export async function portOf(kind: Kind, portOptions: TestPortOptions = {}): Promise<PortUnderTest> {
  const lines: LogLine[] = [];
  const log = { write: (line: LogLine) => void lines.push(line) };
  const clock = new SystemClock();
  const authority = usesTls(kind) ? (portOptions.authority ?? TestAuthority.create()) : null;
  const own =
    authority === null || portOptions.tls?.certificateFile !== undefined ? null : authority.issueLocal();
  const options = { ...NO_TLS, ...own, ...portOptions.tls };
  const certificates = authority === null ? null : await Certificates.read({ options, clock, log });
  const isWebSocket = kind.transport === 'ws' || kind.transport === 'wss';
  const listener = new ClientListener({
    name: kind.name,
    protocol: portOptions.protocol ?? 'mqtt',
    topicPrefix: '',
    config: {
      host: portOptions.host ?? '127.0.0.1',
      port: portOptions.port ?? 0,
      proxyProtocol: kind.isProxied ? 'required' : 'off',
    },
    certificates,
    webSocket: isWebSocket
      ? {
          path: portOptions.path ?? '/mqtt',
          subProtocols: ['mqtt', 'mqttv3.1'],
        }
      : null,
    handshakeTimeoutMs: portOptions.handshakeTimeoutMs ?? 10_000,
    limits:
      portOptions.limits ??
      new AcceptLimits({ connectionsMax: 1_000, ratePerAddressMax: 0, rushMs: 0, clock }),
    clock,
    log,
  });
  onTestFinished(() => listener.close());
  return new PortUnderTest(kind, { listener, certificates, lines, authority });
}

export async function openPort(kind: Kind, portOptions: TestPortOptions = {}): Promise<PortUnderTest> {
  const port = await portOf(kind, portOptions);
  await port.open();
  return port;
}

/** The same interface for a socket and a WebSocket. */
export interface TestClient {
  /** Returns true if the network has accepted the data. */
  send(bytes: Buffer): Promise<boolean>;
  /** The received pieces. */
  readonly pieces: Buffer[];
  /** Resolves to the close code of a WebSocket; null for a socket. */
  readonly closed: Promise<number | null>;
  readonly errors: Error[];
  readonly address: string;
  pause(): void;
  resume(): void;
  reset(): void;
}

export const bytesOf = (client: Pick<TestClient, 'pieces'>): Buffer => Buffer.concat(client.pieces);

class SocketClient implements TestClient {
  readonly pieces: Buffer[] = [];
  readonly errors: Error[] = [];
  readonly closed: Promise<null>;
  readonly address: string;
  readonly #socket: Socket;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.address = addressOf(socket);
    this.closed = new Promise((resolve) => socket.once('close', () => resolve(null)));
    socket.on('data', (bytes) => this.pieces.push(bytes));
    socket.on('error', (error) => this.errors.push(error));
  }

  send(bytes: Buffer): Promise<boolean> {
    return new Promise((resolve) => this.#socket.write(bytes, (error) => resolve(!error)));
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  reset(): void {
    this.#socket.destroy();
  }
}

export class WebSocketClient implements TestClient {
  readonly pieces: Buffer[] = [];
  readonly errors: Error[] = [];
  readonly closed: Promise<number>;
  readonly address: string;
  readonly webSocket: WebSocket;
  readonly carrier: Socket;

  constructor(webSocket: WebSocket, carrier: Socket) {
    this.webSocket = webSocket;
    this.carrier = carrier;
    this.address = addressOf(carrier);
    this.closed = new Promise((resolve) => webSocket.once('close', resolve));
    webSocket.on('message', (data, isBinary) => {
      if (!isBinary || !Buffer.isBuffer(data)) throw new Error('only binary messages are expected');
      this.pieces.push(data);
    });
    webSocket.on('error', (error) => this.errors.push(error));
  }

  send(bytes: Buffer): Promise<boolean> {
    return new Promise((resolve) => this.webSocket.send(bytes, (error) => resolve(!error)));
  }

  pause(): void {
    this.webSocket.pause();
  }

  resume(): void {
    this.webSocket.resume();
  }

  reset(): void {
    this.webSocket.terminate();
  }
}

const addressOf = ({ localAddress = '', localPort }: Socket): string =>
  `${isIPv6(localAddress) ? `[${localAddress}]` : localAddress}:${localPort ?? 0}`;

/** Checks this in every turn of the event loop, until the test's own timeout. */
export async function until(isSo: () => boolean): Promise<void> {
  while (!isSo()) await new Promise((resolve) => setImmediate(resolve));
}

/** Resolves when the socket is closed, for any reason. */
export const closed = (socket: Socket): Promise<void> =>
  new Promise((resolve) => {
    socket.on('error', () => undefined);
    if (socket.closed) resolve();
    else socket.resume().once('close', () => resolve());
  });

export const sizeOf = (pieces: readonly Buffer[]): number =>
  pieces.reduce((sum, bytes) => sum + bytes.length, 0);
