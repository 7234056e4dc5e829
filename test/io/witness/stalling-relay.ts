/** A connection to a port on this machine that a test can stall, reset and resume. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export class StallingRelay {
  readonly #server = createServer((near) => this.#join(near));
  readonly #sockets = new Set<Socket>();
  readonly #to: number;
  /** What was sent during a stall, including the ends of connections. Null if there is no stall. */
  #delayed: (() => void)[] | null = null;

  private constructor(to: number) {
    this.#to = to;
  }

  static async to(port: number): Promise<StallingRelay> {
    const cable = new StallingRelay(port);
    await once(cable.#server.listen(0, '127.0.0.1'), 'listening');
    return cable;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** From now on, neither end receives anything from the other, not even a close. */
  stall(): void {
    this.#delayed ??= [];
  }

  /** Delivers everything, late. */
  resume(): void {
    const delayed = this.#delayed ?? [];
    this.#delayed = null;
    for (const deliver of delayed) deliver();
  }

  reset(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.#server.close();
    this.reset();
  }

  #join(near: Socket): void {
    const upstream = connect(this.#to, '127.0.0.1');
    const pass = (deliver: () => void): unknown => this.#delayed?.push(deliver) ?? deliver();
    for (const [from, to] of [
      [near, upstream],
      [upstream, near],
    ] as const) {
      this.#sockets.add(from);
      from.setNoDelay(true).on('error', () => undefined);
      from.on('data', (bytes) => pass(() => to.write(bytes)));
      from.on('close', () => {
        this.#sockets.delete(from);
        pass(() => to.end());
      });
    }
  }
}
