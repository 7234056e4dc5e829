/**
 * Limits how many connections all ports hold together, and delays new ones if their address opens too many, or while memory
 * is short. That happens when a connection is accepted, before anything else is done for it. A connection above a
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
/** A connection that would have to wait longer for its address's turn is reset. Clients give up after about twice this. */
const DELAY_MS_MAX = 5_000;
/** While memory is short, one connection starts in this time, so that a new consumer can still help. */
const SHORT_OF_MEMORY_MS = 50;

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
  isMemoryShort: () => boolean = () => false;
  readonly #clock: Clock;
  #rushUntil = 0;
  #connections = 0;
  #files: Readonly<{ max: number; forClients: number }> = { max: Infinity, forClients: Infinity };
  /** The time until which each address has used up its rate. It may be a second ahead without a delay. */
  readonly #usedUntil = new Map<string, number>();
  #prunedAt: number;
  /** The connections that wait for memory, the oldest first. */
  readonly #waiting = new Set<() => void>();

  constructor({ clock, ...bounds }: AcceptLimitsDeps) {
    this.bounds = bounds;
    this.#clock = clock;
    this.#prunedAt = clock.now();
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

  /** Calls `start` when a connection from this address has its turn, usually at once. Returns false if that would take too long. */
  admit(address: string, start: () => void): boolean {
    const delayMs = this.#delayFor(address);
    if (delayMs === 0) this.#whenMemoryAllows(start);
    else if (delayMs <= DELAY_MS_MAX) this.#clock.after(delayMs, () => this.#whenMemoryAllows(start));
    return delayMs <= DELAY_MS_MAX;
  }

  #delayFor(address: string): number {
    const [{ ratePerAddressMax }, now] = [this.bounds, this.#clock.now()];
    if (ratePerAddressMax === 0 || now < this.#rushUntil) return 0;
    if (now - this.#prunedAt >= SECOND_MS) {
      this.#prunedAt = now;
      for (const [one, until] of this.#usedUntil) if (until <= now) this.#usedUntil.delete(one);
    }
    const until = Math.max(this.#usedUntil.get(address) ?? now, now) + SECOND_MS / ratePerAddressMax;
    const delayMs = Math.max(0, Math.round(until - now - SECOND_MS));
    if (delayMs <= DELAY_MS_MAX) this.#usedUntil.set(address, until);
    return delayMs;
  }

  #whenMemoryAllows(start: () => void): void {
    if (this.#waiting.size === 0 && !this.isMemoryShort()) return start();
    if (this.#waiting.add(start).size === 1) this.#clock.after(SHORT_OF_MEMORY_MS, this.#startWaiting);
  }

  readonly #startWaiting = (): void => {
    for (const start of this.#waiting) {
      this.#waiting.delete(start);
      start();
      if (this.isMemoryShort()) break;
    }
    if (this.#waiting.size > 0) this.#clock.after(SHORT_OF_MEMORY_MS, this.#startWaiting);
  };
}
