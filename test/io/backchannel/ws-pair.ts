/** Real channels on loopback for tests: free ports, a recorded log, and waiting for any event or log line. */
import {
  otherServer,
  type Cancel,
  type Clock,
  type LogLine,
  type ServerName,
} from '../../../src/base/index.ts';
import { incarnation } from '../../../src/core/pair/index.ts';
import { WsChannel, type WsChannelDeps } from '../../../src/io/backchannel/index.ts';
import { SystemClock, SystemRandom } from '../../../src/io/system/index.ts';
import { freePort } from '../../support/free-ports.ts';
import { Observer, type Side } from './channel-contract.ts';

export const secret = 'correct horse battery staple';
const random = new SystemRandom();

/** Real time, but tests can change its timers and its `now`. */
export class SkewedClock implements Clock {
  readonly #clock = new SystemClock();
  readonly #bend: (ms: number) => number;
  ahead = 0;
  /** Timers that have neither run nor been cancelled. */
  pending = 0;

  constructor(bend: (ms: number) => number = (ms) => ms) {
    this.#bend = bend;
  }

  now(): number {
    return this.#clock.now() + this.ahead;
  }

  wall(): number {
    return this.#clock.wall();
  }

  soon(act: () => void): void {
    this.#clock.soon(act);
  }

  after(ms: number, act: () => void): Cancel {
    let isPending = true;
    const settle = (): void => {
      if (isPending) this.pending -= 1;
      isPending = false;
    };
    this.pending += 1;
    const cancel = this.#clock.after(this.#bend(ms), () => {
      settle();
      act();
    });
    return () => {
      settle();
      cancel();
    };
  }
}

export type WsSide = Side & Readonly<{ lines: readonly LogLine[] }>;

export class WsPair {
  readonly ports: Readonly<Record<ServerName, number>>;
  readonly #waiting = new Set<() => void>();
  readonly #closers: (() => Promise<void>)[] = [];

  private constructor(ports: Record<ServerName, number>) {
    this.ports = ports;
  }

  static async fresh(): Promise<WsPair> {
    return new WsPair({ primary: await freePort(), secondary: await freePort() });
  }

  /** Starts a new run of that server. `differs`: settings to change. */
  async start(server: ServerName, differs: Partial<WsChannelDeps> = {}): Promise<WsSide> {
    const lines: LogLine[] = [];
    const channel = new WsChannel({
      server,
      incarnation: incarnation(random.id()),
      pairName: 'plant 7',
      secret,
      listen: { host: '127.0.0.1', port: this.ports[server] },
      peer: { host: '127.0.0.1', port: this.ports[otherServer(server)] },
      options: { dialInterval: 40, tls: 'offered' },
      clock: new SystemClock(),
      random,
      log: {
        write: (line) => {
          lines.push(line);
          this.changed();
        },
      },
      ...differs,
    });
    const seen = new Observer(this.changed);
    this.closeLater(() => channel.close());
    await channel.open(seen);
    return { channel, seen, lines };
  }

  /** For other events that the test waits for. */
  readonly changed = (): void => {
    for (const look of [...this.#waiting]) look();
  };

  readonly until = (isSo: () => boolean): Promise<void> =>
    new Promise((resolve) => {
      const look = (): void => {
        if (!isSo()) return;
        this.#waiting.delete(look);
        // Let the code that reported the event finish first.
        setImmediate(resolve);
      };
      this.#waiting.add(look);
      look();
    });

  closeLater(close: () => Promise<void>): void {
    this.#closers.push(close);
  }

  readonly close = async (): Promise<void> => {
    await Promise.all(this.#closers.map((close) => close()));
  };
}
