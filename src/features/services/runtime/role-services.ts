/**
 * The services that this server has because of its role. It renews their lease by regular requests to the
 * other server.
 * Source: features/services/core/service-lease.ts.
 */
import {
  LEASE_MARGIN_MS,
  ServiceLease,
  type LeaseResponse,
  type LeaseRequest,
  type ServiceRole,
} from '../core/index.ts';
import type { PeerRpc } from '../../../ports/index.ts';

const SUBJECT = 'services';
/** Number of requests during one lease. */
const RENEWALS_PER_LEASE = 12;

export type RoleServicesDeps = Readonly<{
  /**
   * Includes removed services that have not stopped yet, and those with `run: one`, which may have had `run: active`
   * until now.
   */
  services: () => readonly string[];
  leaseMs: number;
  rpc: PeerRpc;
  /** The clock of the programs. */
  now: () => number;
  role: () => ServiceRole;
  /** Services that have a program here; null if that is not known yet. */
  running: () => readonly string[] | null;
  changed: () => void;
}>;

export class RoleServices {
  readonly #deps: RoleServicesDeps;
  readonly #lease: ServiceLease;
  readonly #startedAt: number;
  #requestedAt = -Infinity;
  #isRenewing = false;

  /** Must be created before the pair starts. */
  constructor(deps: RoleServicesDeps) {
    this.#deps = deps;
    this.#startedAt = deps.now();
    this.#lease = new ServiceLease(deps.leaseMs, this.#startedAt);
    deps.rpc.handle(SUBJECT, (request) => Promise.resolve(this.#handle(request as LeaseRequest))); // Sent by the other server.
  }

  get token(): number | null {
    return this.#lease.token;
  }

  get until(): number {
    return this.#lease.until;
  }

  /** True while an earlier process of this server may have left programs running. Its warden ends them within a lease. */
  get isUnsure(): boolean {
    const { leaseMs, running, now } = this.#deps;
    return running() === null && now() - this.#startedAt < leaseMs + LEASE_MARGIN_MS;
  }

  waitsUntil(service: string): number | null {
    return this.#lease.waitsUntil(service, this.#deps.now());
  }

  /** Call it at each step of the pair, and often in between. */
  update(): void {
    this.#lease.update(this.#deps.role(), this.#deps.now());
    void this.#renew();
  }

  #handle(request: LeaseRequest): LeaseResponse {
    const { running, now, changed } = this.#deps;
    const { isUnsure } = this;
    const response = this.#lease.respond(request, running() ?? [], now());
    changed();
    return { ...response, isUnsure };
  }

  async #renew(): Promise<void> {
    const { services, leaseMs, rpc, now, changed } = this.#deps;
    const at = now();
    const { token } = this.#lease;
    const isDue = !this.#isRenewing && at - this.#requestedAt >= leaseMs / RENEWALS_PER_LEASE;
    if (token === null || !isDue || services().length === 0) return;
    this.#requestedAt = at;
    this.#isRenewing = true;
    const response = await rpc.request(SUBJECT, { token }, leaseMs / 3);
    this.#isRenewing = false;
    if (response.kind !== 'answered') return;
    this.#lease.onResponse(response.value as LeaseResponse, { token, at }, now()); // Made by the other server.
    changed();
  }
}
