/**
 * The service lease: determines how long this server's services may run, and when they may start. A service never
 * runs on both servers. The active server sends requests to the other one again and again, and each response is a
 * promise not to start services for a while. All times come from one clock of this server, which continues while
 * its machine sleeps.
 *
 *     runs here     until the time of the last answered request + lease; then SIGTERM, and SIGKILL a second later
 *     starts there  immediately, if the other server answers that it doesn't run here any more;
 *                   otherwise at the time of its own last response + lease + 2 s
 *
 * A response always comes after its request, so the second time is later than the first,
 * whatever the clocks show. While no record names the other server, that server can't become active, so no
 * response is needed (PROTOCOL.md rules Write and Shrink). A server is named while it joins, so joining counts
 * as a promise too.
 */

/** Time between SIGTERM and SIGKILL when the lease has expired. */
export const KILL_AFTER_MS = 1_000;
/** Time that the other server waits in addition to the lease: for `KILL_AFTER_MS`, and for a slow machine. */
export const LEASE_MARGIN_MS = 2_000;

/** Identifies a server's term by the epoch of its claim. Each new claim has a higher one. */
export type LeaseRequest = Readonly<{ token: number }>;
export type LeaseResponse = Readonly<{
  /** The highest token known to this server. */
  token: number;
  /** Services that are still running on it. */
  running: readonly string[];
  /** Any other service may be running too, because an earlier process of that server had other settings. */
  isUnsure: boolean;
}>;

/** This server's role in the pair. */
export type ServiceRole = Readonly<{
  /** Null if it is not active. */
  token: number | null;
  /** No record, written or attempted, names the other server. */
  isAlone: boolean;
  /** It is catching up with the other server, which is about to name it. */
  isJoining: boolean;
}>;

type Term = Readonly<{
  token: number;
  /** The last response of the other server in this term; null if there was none. */
  peerResponse: (LeaseResponse & Readonly<{ at: number }>) | null;
}>;

export class ServiceLease {
  readonly #leaseMs: number;
  #term: Term | null = null;
  #until = -Infinity;
  /**
   * The other server's services may run until one lease after this time. A new process doesn't know earlier
   * responses, so it starts with the present time.
   */
  #promisedAt: number;
  #highest = 0;

  constructor(leaseMs: number, now: number) {
    this.#leaseMs = leaseMs;
    this.#promisedAt = now;
  }

  /** Null if no service may start here. */
  get token(): number | null {
    return this.#term !== null && this.#term.token >= this.#highest ? this.#term.token : null;
  }

  /** The time until which services may run. */
  get until(): number {
    return this.#until;
  }

  /**
   * Call this often, and at every change of the pair's state, because a server may join and be named within a
   * moment.
   */
  update({ token, isAlone, isJoining }: ServiceRole, now: number): void {
    if (isJoining) this.#promisedAt = now;
    if (token === null) {
      // Running services may take the time that they already had to stop.
      this.#term = null;
      return;
    }
    if (this.#term?.token !== token) {
      this.#term = { token, peerResponse: null };
      this.#highest = Math.max(this.#highest, token);
    }
    if (isAlone) this.#extend(now);
  }

  /** `request.at`: a time before the request was sent. */
  onResponse(response: LeaseResponse, request: LeaseRequest & Readonly<{ at: number }>, now: number): void {
    this.#highest = Math.max(this.#highest, response.token);
    if (this.#term?.token !== request.token || this.token === null) return;
    this.#term = { token: request.token, peerResponse: { ...response, at: now } };
    this.#extend(request.at);
  }

  /** `running`: services that are running or about to start here. */
  respond({ token }: LeaseRequest, running: readonly string[], now: number): Omit<LeaseResponse, 'isUnsure'> {
    if (token >= this.#highest) {
      this.#highest = token;
      this.#promisedAt = now;
    }
    return { token: this.#highest, running };
  }

  /** Returns null if the service may start now. Otherwise returns when it may, as far as that is known. */
  waitsUntil(service: string, now: number): number | null {
    if (this.token === null || this.#term === null || this.#until <= now) return Infinity;
    const { peerResponse } = this.#term;
    if (peerResponse !== null && !peerResponse.isUnsure && !peerResponse.running.includes(service))
      return null;
    const from = Math.max(this.#promisedAt, peerResponse?.at ?? -Infinity);
    const at = from + this.#leaseMs + LEASE_MARGIN_MS;
    return now >= at ? null : at;
  }

  #extend(from: number): void {
    this.#until = Math.max(this.#until, from + this.#leaseMs);
  }
}
