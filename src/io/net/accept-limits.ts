/**
 * Limits how many connections all ports hold together, and how many one address opens within a second. The
 * limits are checked when a connection is accepted, before anything else is done for it. A connection above a
 * limit is reset without a reason, because sending one would take TLS and a CONNECT, the very work that the
 * limits are meant to save.
 */
import type { Clock } from '../../base/index.ts';
import type { OpenFiles } from '../../ports/index.ts';
import type { AcceptErrorCode } from './errors.ts';

type AcceptBounds = Readonly<{
  connectionsMax: number;
  /** Connections from one address within a second; 0 for any number. */
  ratePerAddressMax: number;
  /** How long that limit is off after a port was opened, because all clients return at the same time then. */
  rushMs: number;
}>;

export type AcceptLimitsDeps = AcceptBounds & Readonly<{ clock: Clock }>;

const SECOND_MS = 1_000;

/**
 * Number of files that the server keeps for itself, beyond those that it has open: for further journal files,
 * a second store while the other server is copied, the connection to that server, and operators. If it could
 * not open one of these, it would have to stop.
 */
export const FILES_RESERVED = 64;

export class AcceptLimits {
  /** May be replaced at any time. Connections that were accepted stay. */
  bounds: AcceptBounds;
  /** Called when a connection is refused because too many are open. */
  onFull: () => void = () => undefined;
  readonly #clock: Clock;
  #rushUntil = 0;
  #connections = 0;
  #files: Readonly<{ max: number; forClients: number }> = { max: Infinity, forClients: Infinity };
  /** Connections in the second that started at `#since`, by address. */
  #byAddress = new Map<string, number>();
  #since: number;

  constructor({ clock, ...bounds }: AcceptLimitsDeps) {
    this.bounds = bounds;
    this.#clock = clock;
    this.#since = clock.now();
  }

  /** Called when a port is opened, which means that this server becomes active. */
  opened(): void {
    this.#rushUntil = this.#clock.now() + this.bounds.rushMs;
  }

  /** Takes the number of files that this process has open, including clients' connections, and the system's limit. */
  updateOpenFiles({ open, max }: OpenFiles): void {
    this.#files = { max, forClients: Math.max(0, max - (open - this.#connections) - FILES_RESERVED) };
  }

  /** How many connections the system's limit allows, including existing ones. */
  get filesForClients(): number {
    return this.#files.forClients;
  }

  /** Counts one more connection until `release`. If there can't be one, returns the reason and the limit. */
  acquire(): Readonly<{ code: AcceptErrorCode; max: number }> | null {
    const { connectionsMax } = this.bounds;
    if (this.#connections >= Math.min(connectionsMax, this.#files.forClients)) this.onFull();
    if (this.#connections >= connectionsMax) return { code: 'LS_CONNECTIONS_MAX', max: connectionsMax };
    if (this.#connections >= this.#files.forClients) return { code: 'LS_OPEN_FILES', max: this.#files.max };
    this.#connections += 1;
    return null;
  }

  release(): void {
    this.#connections -= 1;
  }

  get connections(): number {
    return this.#connections;
  }

  /** False if this address has reached its limit for this second. */
  admits(address: string): boolean {
    const { ratePerAddressMax } = this.bounds;
    if (ratePerAddressMax === 0) return true;
    const now = this.#clock.now();
    if (now < this.#rushUntil) return true;
    if (now - this.#since >= SECOND_MS) {
      this.#since = now;
      this.#byAddress = new Map();
    }
    const had = this.#byAddress.get(address) ?? 0;
    if (had >= ratePerAddressMax) return false;
    this.#byAddress.set(address, had + 1);
    return true;
  }
}
