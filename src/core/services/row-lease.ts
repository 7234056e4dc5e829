/**
 * The lease on a service's row in a registry, which determines which of several servers runs the service. The row
 * contains the owner, its token, and the number of renewals. The first server to take it keeps it. All times come
 * from one clock of this server.
 *
 *     runs here   until the time of asking for the last renewal + lease; then it is stopped
 *     is taken    immediately if it has no owner; otherwise when this server has seen no change for lease + 2 s
 *
 * No server depends on another machine's clock: an owner counts from before its renewal was written, and the
 * next one from after it was read.
 */
import { REST_MORE_MS } from './lease.ts';

/** `owner`: null if there is none. */
export type Row = Readonly<{ owner: string | null; token: number; beats: number }>;

export class RowLease {
  readonly #me: string;
  readonly #leaseMs: number;
  #seen: Readonly<{ row: Row; at: number }> | null = null;
  /** The highest token ever seen. */
  #highest = 0;
  /**
   * The renewals of the row when it had never had an owner; null if that was not seen. If the number changes
   * later, the registry has lost its data.
   */
  #unownedBeats: number | null = null;
  #wasEmptied = false;
  #own: Readonly<{ token: number; until: number }> | null = null;

  constructor(me: string, leaseMs: number) {
    this.#me = me;
    this.#leaseMs = leaseMs;
  }

  /** Records the row as it was just read. */
  see(row: Row, now: number): void {
    const former = this.#seen?.row;
    const isSame =
      former !== undefined &&
      former.owner === row.owner &&
      former.token === row.token &&
      former.beats === row.beats;
    if (!isSame) this.#seen = { row, at: now };
    this.#highest = Math.max(this.#highest, row.token);
    if (row.token > 0) return;
    this.#wasEmptied ||= this.#unownedBeats !== null && this.#unownedBeats !== row.beats;
    this.#unownedBeats = row.beats;
  }

  get row(): Row | null {
    return this.#seen?.row ?? null;
  }

  /**
   * Returns the row if this server may take it in its present form. Null if it belongs to another server or
   * already to this one.
   */
  takeable(now: number): Row | null {
    if (this.#seen === null || this.token(now) !== null) return null;
    const { row, at } = this.#seen;
    // An earlier process of this server has left no running programs.
    const isFree = row.owner === null || row.owner === this.#me;
    // A registry that was restored or has lost its data doesn't know the present owner.
    const isKnown = row.token >= this.#highest && !(row.token === 0 && this.#wasEmptied);
    return (isFree && isKnown) || now - at > this.#leaseMs + REST_MORE_MS ? row : null;
  }

  /** The registry has given the service to this server. `askedAt`: a time before the request. */
  taken(token: number, askedAt: number): void {
    this.#highest = Math.max(this.#highest, token);
    this.#own = { token, until: askedAt + this.#leaseMs };
  }

  /** The registry has renewed it. If the lease has expired in the meantime, a new token is needed. */
  kept(askedAt: number, now: number): void {
    const token = this.token(now);
    if (token === null) this.lost();
    else this.taken(token, askedAt);
  }

  /** This server no longer has the service. */
  lost(): void {
    this.#own = null;
  }

  /** Returns null if this server does not have the service. */
  token(now: number): number | null {
    return this.#own !== null && now < this.#own.until ? this.#own.token : null;
  }

  /** The time until which the service's program may run. */
  get until(): number {
    return this.#own?.until ?? -Infinity;
  }
}
