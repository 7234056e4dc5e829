/**
 * A client's WebSocket as a byte stream: the content of its binary messages in order. Packets may start and
 * end anywhere in them.
 * Source: ports/listener.ts; MQTT-6.0.0-1, 6.0.0-2.
 */
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import type { ByteStream, StreamEvents, Transport } from '../../../ports/index.ts';
import { closeWhenFlushed } from '../close-socket.ts';
import { WriteCoalescer } from '../write-coalescer.ts';
import type { StreamClient } from '../socket-stream.ts';

/** Source: RFC 6455 §7.4.1. */
const CLOSE = { normal: 1000, unsupportedData: 1003, tooBig: 1009 } as const;

export class WebSocketStream implements ByteStream {
  readonly transport: Transport;
  readonly remote: string;
  readonly certificateName: string | null;
  readonly route: ByteStream['route'];
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #coalescer: WriteCoalescer;
  readonly #violated: (why: string) => void;
  #admit: () => void = () => undefined;

  /**
   * `socket` carries `webSocket`. `violated` is called with the rule that the client broke, while the
   * connection is being closed.
   */
  constructor(webSocket: WebSocket, socket: Socket, client: StreamClient, violated: (why: string) => void) {
    this.transport = client.transport;
    this.remote = client.remote;
    this.certificateName = client.certificateName;
    this.route = client.route;
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.#violated = violated;
    this.#coalescer = new WriteCoalescer((pieces) => {
      if (webSocket.readyState !== webSocket.OPEN) return;
      socket.cork();
      for (const piece of pieces) webSocket.send(piece);
      socket.uncork();
    });
  }

  /** `closed` is called once, after all other events. */
  setHandlers(events: StreamEvents): void {
    const webSocket = this.#webSocket;
    webSocket.on('message', (data, isBinary) => {
      if (!isBinary) this.#refuseText();
      // `ws` passes one Buffer by default.
      else if (Buffer.isBuffer(data) && data.length > 0) events.data(data);
    });
    this.#socket.on('drain', () => events.drained());
    webSocket.on('error', (error: NodeJS.ErrnoException) => {
      // Other errors come from the network, and `close` follows. `ws` reports its own errors to the client,
      // whose answer gets only a short time.
      if (error.code?.startsWith('WS_ERR_') !== true) return;
      this.#violated(error.message);
      this.#closeSoon();
    });
    webSocket.on('close', () => events.closed());
  }

  /** Limits all bytes until `admit`, because `ws` passes on nothing of a message until it has all of it. */
  limitLogin(bytesMax: number): void {
    const socket = this.#socket;
    let bytes = 0;
    const count = ({ length }: Buffer): void => {
      if ((bytes += length) <= bytesMax) return;
      this.#violated(`it sent more than ${bytesMax} bytes before it had logged in`);
      this.#webSocket.close(CLOSE.tooBig);
      // The rest is discarded, so that the client gets the answer and no reset.
      socket.removeAllListeners('data').on('data', () => undefined);
      socket.end();
      this.#closeSoon();
    };
    socket.on('data', count);
    this.#admit = () => void socket.off('data', count);
  }

  admit(): void {
    this.#admit();
  }

  write(bytes: Uint8Array): void {
    this.#coalescer.write(bytes);
  }

  backlog(): number {
    return this.#coalescer.bytes + this.#webSocket.bufferedAmount;
  }

  pause(): void {
    this.#webSocket.pause();
  }

  resume(): void {
    this.#webSocket.resume();
  }

  end(): void {
    this.#coalescer.flush();
    // Reads until the client answers. If the socket were closed with unread bytes, the kernel would reset the
    // connection, and the last message would be lost.
    this.#webSocket.resume();
    this.#webSocket.close(CLOSE.normal);
    this.#closeSoon();
  }

  destroy(): void {
    this.#coalescer.clear();
    this.#webSocket.terminate();
  }

  /** Source: MQTT-6.0.0-1. */
  #refuseText(): void {
    if (this.#webSocket.readyState !== this.#webSocket.OPEN) return;
    this.#violated('it sent a text message, but MQTT and AMQP need binary messages');
    this.#webSocket.close(CLOSE.unsupportedData);
    this.#closeSoon();
  }

  #closeSoon(): void {
    closeWhenFlushed(this.#socket, () => this.#webSocket.bufferedAmount);
  }
}
