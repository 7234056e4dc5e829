/**
 * A pending connection, which is not a stream yet. It collects what the PROXY header, TLS and WebSocket each find
 * out about the client. There is a timeout, and an error closes only this connection.
 */
import { isIPv6, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { isLoopbackHost } from '../../base/index.ts';
import type { StreamRoute } from '../../ports/index.ts';
import type { HandshakeErrorCode } from './errors.ts';
import { shortAddress, type IpEndpoint } from './proxy/proxy-header.ts';

export type HandshakeError = Readonly<{ code: HandshakeErrorCode; text: string }>;

export class PendingConnection implements StreamRoute {
  /** The connection at the port itself. Closing it closes every layer above. */
  readonly socket: Socket;
  /** The client as far as it is known: the other end, or the client that the load balancer names. */
  remote: string;
  certificateName: string | null = null;
  secured: TLSSocket | null = null;
  /** The path of its WebSocket. */
  path: string | null = null;
  isProxied = false;
  isRemote: boolean;
  #localAddress: string | undefined;
  readonly #onError: (error: HandshakeError) => void;
  #isPending = true;
  #isReported = false;
  #timer: NodeJS.Timeout | undefined;

  /** `onError` is called at most once, with the client's mistake. It is not called if the client just disconnects. */
  constructor(socket: Socket, onError: (error: HandshakeError) => void) {
    this.socket = socket;
    const { remoteAddress = 'an unknown address', remotePort = 0 } = socket;
    this.remote = endpointText({ address: remoteAddress, port: remotePort });
    this.isRemote = !isLoopbackHost(remoteAddress);
    this.#onError = onError;
  }

  /** Read only when it is needed, because that takes a system call. */
  get localAddress(): string {
    return (this.#localAddress ??= shortAddress(this.socket.localAddress ?? ''));
  }

  get isLocal(): boolean {
    return this.localAddress.startsWith('127.') || this.socket.remoteAddress === this.socket.localAddress;
  }

  /** Starts the timeout. A plain TCP connection needs none, because it becomes a stream at once. */
  startTimeout(ms: number, error: () => HandshakeError): void {
    if (!this.#isPending) return;
    this.#timer = setTimeout(() => this.fail(error()), ms);
    this.socket.once('close', () => this.complete());
  }

  /** Call when the connection has become a stream or is over. It cancels the timeout. */
  complete(): void {
    this.#isPending = false;
    clearTimeout(this.#timer);
  }

  /** Reports the error and cuts the connection off. */
  fail(error: HandshakeError): void {
    this.report(error);
    this.socket.destroy();
  }

  /**
   * Reports the error without closing the connection, because another layer sends a last message first. If
   * the connection is still open at the timeout, it is cut off.
   */
  report(error: HandshakeError): void {
    if (!this.#isPending || this.#isReported) return;
    this.#isReported = true;
    this.#onError(error);
  }
}

/** Formats the address as in a URL. */
export const endpointText = ({ address, port }: IpEndpoint): string => {
  const short = shortAddress(address);
  return `${isIPv6(short) ? `[${short}]` : short}:${port}`;
};
