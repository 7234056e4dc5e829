/**
 * A client's TCP or TLS socket as a byte stream.
 * Source: ports/listener.ts.
 */
import type { Socket } from 'node:net';
import type { ByteStream, StreamEvents, Transport } from '../../ports/index.ts';
import { closeWhenFlushed } from './close-socket.ts';
import { WriteCoalescer } from './write-coalescer.ts';
import { pauseSocket, readDirectly } from './socket-fast-path.ts';
import { SocketWriter } from './socket-writer.ts';

/** Everything known about the client when its stream starts. */
export type StreamClient = Pick<ByteStream, 'transport' | 'remote' | 'certificateName' | 'route'>;

export class SocketStream implements ByteStream {
  readonly transport: Transport;
  readonly remote: string;
  readonly certificateName: string | null;
  readonly route: ByteStream['route'];
  readonly #socket: Socket;
  readonly #coalescer: WriteCoalescer;
  readonly #writer: SocketWriter;

  constructor(socket: Socket, { transport, remote, certificateName, route }: StreamClient) {
    this.transport = transport;
    this.remote = remote;
    this.certificateName = certificateName;
    this.route = route;
    this.#socket = socket;
    const writer = (this.#writer = new SocketWriter(socket));
    this.#coalescer = new WriteCoalescer((pieces) => writer.write(pieces));
  }

  /** `closed` is called once, after all other events. */
  setHandlers(events: StreamEvents): void {
    const socket = this.#socket;
    const take = (bytes: Buffer): void => events.data(bytes);
    socket.on('data', take);
    readDirectly(socket, take);
    socket.on('drain', () => (this.#writer.isBehind ? undefined : events.drained()));
    this.#writer.onDrained = events.drained;
    // A client that has closed its side may still wait for answers.
    socket.allowHalfOpen = true;
    socket.on('end', () => events.ended());
    // `close` follows and contains everything that matters.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#writer.clear();
      // After a reset, earlier data may still be in the socket's buffer.
      socket.off('data', take);
      const rest = socket.read() as Buffer | null; // no encoding is set
      if (rest !== null) events.data(rest);
      events.closed();
    });
  }

  write(bytes: Uint8Array): void {
    this.#coalescer.write(bytes);
  }

  backlog(): number {
    return this.#coalescer.bytes + this.#writer.backlog;
  }

  pause(): void {
    pauseSocket(this.#socket);
  }

  stopReading(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    this.#coalescer.flush();
    // Reads until the client closes. If the socket were closed with unread bytes, the kernel would reset the
    // connection, and the client would lose the last message.
    this.#socket.resume();
    this.#writer.end();
    closeWhenFlushed(this.#socket, () => this.#writer.backlog);
  }

  destroy(): void {
    this.#coalescer.clear();
    this.#writer.clear();
    this.#socket.destroy();
  }
}
