/** One connection to one server. It sends the CONNECT, and turns bytes into packets. */
import { connect as connectTcp, type Socket } from 'node:net';
import { connect as connectTls, TLSSocket, type ConnectionOptions } from 'node:tls';
import { errorCode, errorText } from '../base/index.ts';
import { MqttViolation, ServerDecoder, type ServerPacket } from '../core/mqtt/index.ts';
import { FailoverClientError, failoverClientErrors } from './errors.ts';

export type ServerEndpoint = Readonly<{
  /** For people, for example `10.0.0.1:1883`. */
  name: string;
  host: string;
  port: number;
  /** Null for plain TCP. */
  tls: ConnectionOptions | null;
  /** The listener requires a PROXY protocol header first. */
  isBehindProxy: boolean;
}>;

export type ConnectionEvents = Readonly<{
  packet: (packet: ServerPacket) => void;
  /** Called once, and not after `destroy` or `end`. A `FailoverClientError` means that another attempt would fail too. */
  closed: (why: string | FailoverClientError) => void;
}>;

/** The longest packet that MQTT can encode. */
export const PACKET_MAX = 256 * 1024 * 1024;
/** How long a server may take to close the connection after a DISCONNECT. */
const CLOSE_MS = 2_000;

export class ServerConnection {
  readonly endpoint: ServerEndpoint;
  /** When the server last sent something, or else when the attempt started, by `performance.now`. */
  receivedAt = performance.now();
  /** True once the server's machine has accepted the TCP connection. */
  wasReached = false;
  readonly #socket: Socket;
  readonly #events: ConnectionEvents;
  readonly #decoder = new ServerDecoder(PACKET_MAX, 5);
  #isClosed = false;

  constructor(endpoint: ServerEndpoint, connect: Buffer, events: ConnectionEvents) {
    const { host, port, tls, isBehindProxy } = endpoint;
    this.endpoint = endpoint;
    this.#events = events;
    const tcp = connectTcp({ host, port, noDelay: true }, () => (this.wasReached = true));
    if (isBehindProxy) tcp.write('PROXY UNKNOWN\r\n');
    this.#socket = tls === null ? tcp : connectTls({ ...tls, socket: tcp, host });
    for (const socket of new Set([tcp, this.#socket]))
      socket.on('error', (error) => this.fail(this.#explained(error)));
    this.#socket.on('close', () => this.fail('the connection was closed'));
    this.#socket.on('data', (bytes: Buffer) => this.#read(bytes));
    this.#socket.write(connect);
  }

  /** `written`: called when the system has the bytes, or the connection is lost. */
  write(bytes: Buffer, written?: () => void): void {
    this.#socket.write(bytes, written);
  }

  /** Sends the last packet, and fulfils when the connection is closed. */
  end(disconnect: Buffer): Promise<void> {
    this.#isClosed = true;
    const timer = setTimeout(() => this.#socket.destroy(), CLOSE_MS);
    return new Promise<void>((resolve) =>
      this.#socket.once('close', () => resolve()).end(disconnect),
    ).finally(() => clearTimeout(timer));
  }

  destroy(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }

  /** Closes the connection, and reports that. */
  fail(why: string | FailoverClientError): void {
    if (this.#isClosed) return;
    this.destroy();
    this.#events.closed(why);
  }

  #read(bytes: Buffer): void {
    this.receivedAt = performance.now();
    this.#decoder.push(bytes);
    try {
      while (!this.#isClosed) {
        const packet = this.#decoder.next();
        if (packet === null) return;
        this.#events.packet(packet);
      }
    } catch (error) {
      if (!(error instanceof MqttViolation)) throw error;
      this.fail(`it does not speak MQTT 5: it sent ${errorText(error)}`);
    }
  }

  #explained(error: Error): string | FailoverClientError {
    // Node's type is wrong: the field is null unless the certificate is untrusted.
    const isUntrusted =
      this.#socket instanceof TLSSocket && (this.#socket.authorizationError as unknown) !== null;
    if (isUntrusted)
      return new FailoverClientError(
        'LS_CLI_MQTT_CERTIFICATE',
        failoverClientErrors.LS_CLI_MQTT_CERTIFICATE(this.endpoint.name, error.message.trim()),
      );
    const code = errorCode(error) ?? '';
    // OpenSSL's errors have a short `reason` beside a long message.
    return EXPLANATIONS[code] ?? (String(Reflect.get(error, 'reason') ?? error.message) || code);
  }
}

const EXPLANATIONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'the port is closed',
  ECONNRESET: 'the connection was reset',
  EPIPE: 'the connection was reset',
  ENOTFOUND: 'there is no host with this name',
};
