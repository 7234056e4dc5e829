/** The line from a pair to another system: a relay on loopback that can lose everything without a word. */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { freePort } from '../../support/free-ports.ts';

export class LossyRelay {
  readonly port: number;
  readonly #sockets = new Set<Socket>();
  #lost: 'nothing' | 'answers' | 'everything' = 'nothing';
  /** Bytes from the other system that were lost. */
  lostResponses = 0;
  #onCarried: (bytes: number) => void = () => undefined;

  private constructor(port: number) {
    this.port = port;
  }

  /** `host`: another address of the loopback, at which the relay has the same port as the other system. */
  static async to(remotePort: number, host?: string): Promise<LossyRelay> {
    const line = new LossyRelay(host === undefined ? await freePort() : remotePort);
    const relay = createServer({ noDelay: true }, (near) => line.#join(near, remotePort));
    await once(relay.listen(line.port, host ?? '127.0.0.1'), 'listening');
    onTestFinished(() => {
      line.heal();
      relay.close();
    });
    return line;
  }

  /** Neither side learns of it. */
  cut(lost: 'answers' | 'everything' = 'everything'): void {
    this.#lost = lost;
  }

  /** Ends all connections, because bytes are missing in them. New ones work. */
  heal(): void {
    this.#lost = 'nothing';
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Fulfils when this many more bytes have gone to the other system. */
  carried(bytes: number): Promise<void> {
    let left = bytes;
    return new Promise((resolve) => (this.#onCarried = (more) => (left -= more) <= 0 && resolve()));
  }

  #join(near: Socket, remotePort: number): void {
    const remote = connect({ host: '127.0.0.1', port: remotePort, noDelay: true });
    near.on('data', (bytes) => {
      if (this.#lost === 'everything') return;
      remote.write(bytes);
      this.#onCarried(bytes.length);
    });
    remote.on('data', (bytes) => {
      if (this.#lost === 'nothing') near.write(bytes);
      else this.lostResponses += bytes.length;
    });
    for (const [socket, other] of [
      [near, remote],
      [remote, near],
    ] as const) {
      this.#sockets.add(socket);
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.#sockets.delete(socket);
        if (this.#lost === 'nothing') other.end();
      });
    }
  }
}
