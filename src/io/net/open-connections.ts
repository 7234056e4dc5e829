/**
 * The TCP connections to the floating addresses, for the standby. Behind a load balancer, they are the balancer's. A
 * connection costs almost nothing here until it has lasted for one interval.
 */
import { SocketAddress, isIPv6, type Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { shortAddress } from './proxy/proxy-header.ts';

const INTERVAL_MS = 100;
/** An empty line after this many intervals without changes shows that the list is current. */
const IDLE_INTERVALS = 20;
/** Connections to describe in one turn of the event loop. */
const TURN_MAX = 1_000;
/** Limits the list, and the changes that the standby has not read yet. */
export const CONNECTIONS_MAX = 200_000;

/** Returns an address of the profile as sockets report it, without the prefix length. */
export function plainAddress(network: string): string {
  const [address = ''] = network.split('/');
  return isIPv6(address) ? new SocketAddress({ address, family: 'ipv6' }).address : address;
}

export class OpenConnections {
  readonly #addresses: ReadonlySet<string>;
  /** Those whose addresses were not read yet. */
  readonly #fresh = new Set<Socket>();
  /** The others, as `<local address> <local port> <remote address> <remote port>`. */
  readonly #known = new Map<Socket, string>();
  /** Closed since the last interval; null if nobody reads the changes. */
  #closed: string[] | null = null;

  /** `addresses`: from `plainAddress`. */
  constructor(addresses: readonly string[]) {
    this.#addresses = new Set(addresses);
  }

  opened(socket: Socket): void {
    if (this.#addresses.size > 0) this.#fresh.add(socket);
  }

  closed(socket: Socket): void {
    if (this.#fresh.delete(socket)) return;
    const text = this.#known.get(socket);
    if (text === undefined) return;
    this.#known.delete(socket);
    if (this.#closed !== null && this.#closed.push(text) > CONNECTIONS_MAX) this.#closed = null;
  }

  /**
   * Yields lines: `+` and a connection for each that opens, `-` for each that closes, and `=` once all that were open
   * at the start are listed. Ends when it is called again, or when `shouldContinue` returns false.
   */
  async *changes(shouldContinue: () => boolean): AsyncGenerator<Uint8Array> {
    const closed: string[] = (this.#closed = []);
    const linesOf = (sign: string, texts: readonly string[]): string =>
      texts.map((text) => `${sign}${text}\n`).join('');
    const known = [...this.#known.values()];
    try {
      while (known.length > 0) yield Buffer.from(linesOf('+', await nextTurn(known.splice(-TURN_MAX))));
      for (let [idle, isListed] = [0, false]; this.#closed === closed && shouldContinue(); idle += 1) {
        // A new connection can have the addresses of one that has just closed.
        let lines = linesOf('-', closed.splice(0, TURN_MAX));
        if (closed.length === 0) lines += linesOf('+', this.#describeFresh());
        const isCurrent = closed.length === 0 && this.#fresh.size === 0;
        if (isCurrent && !isListed) [lines, isListed] = [`${lines}=\n`, true];
        if (lines !== '' || idle >= IDLE_INTERVALS) {
          idle = 0;
          yield Buffer.from(lines || '\n');
        }
        await (isCurrent ? sleep(INTERVAL_MS, null, { ref: false }) : nextTurn());
      }
    } finally {
      if (this.#closed === closed) this.#closed = null;
    }
  }

  #describeFresh(): string[] {
    const texts: string[] = [];
    let count = 0;
    for (const socket of this.#fresh) {
      if ((count += 1) > TURN_MAX) break;
      this.#fresh.delete(socket);
      const { localAddress = '', localPort, remoteAddress = '', remotePort } = socket;
      const local = shortAddress(localAddress);
      if (!this.#addresses.has(local) || remotePort === undefined || this.#known.size >= CONNECTIONS_MAX)
        continue;
      const text = `${local} ${localPort} ${shortAddress(remoteAddress)} ${remotePort}`;
      this.#known.set(socket, text);
      texts.push(text);
    }
    return texts;
  }
}
