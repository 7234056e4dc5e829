/**
 * Hands services over before a switchover or a shutdown: stops them while clients are still connected, here or on
 * the other server, and lets them start again if nothing follows.
 */
import type { Cancel, Clock } from '../../../base/index.ts';
import { serviceStopMsMax, type ServiceScheduler, type ServiceDefinitions } from '../core/index.ts';
import type { PeerRpc } from '../../../ports/index.ts';
import type { RegisteredServices } from './registered-services.ts';

/** The request to stop services before a switchover (true), or to cancel that (false). */
const SUBJECT = 'services-leave';
/** How long the other server's response may take, beyond the time for stopping the services. */
const RESPONSE_MS = 5_000;
/**
 * How long this server waits after it has stopped its services for a switchover. The switchover has succeeded
 * or failed by then.
 */
const RESUME_MS = 10_000;

/** `role`: only services that follow the role stop. `all`: the server is stopping. */
type StopScope = 'role' | 'all';

type ServiceHandoverDeps = Readonly<{
  services: () => ServiceDefinitions;
  rpc: PeerRpc;
  clock: Clock;
  scheduler: ServiceScheduler;
  registered: RegisteredServices;
  /** Makes the runner act on a new `scope`. */
  update: () => void;
}>;

export class ServiceHandover {
  readonly #deps: ServiceHandoverDeps;
  #current: Readonly<{ scope: StopScope; cancelResume: Cancel }> | null = null;
  readonly #waiters = new Set<() => void>();

  /** Must be created before the pair starts. */
  constructor(deps: ServiceHandoverDeps) {
    this.#deps = deps;
    deps.rpc.handle(SUBJECT, (mustStop) =>
      mustStop === true ? this.stopServices('role') : Promise.resolve(this.cancel()),
    );
  }

  /** Null unless this server is about to switch over or to stop. */
  get scope(): StopScope | null {
    return this.#current?.scope ?? null;
  }

  /** Resolves to the services that could not be stopped. */
  async stopServices(scope: StopScope): Promise<readonly string[]> {
    const stuck = await this.#stop(scope);
    // Releases the services in the registry, so that another server can take them immediately.
    if (scope === 'all') await this.#deps.registered.flush();
    return stuck;
  }

  /** Lets the services start again, because the switchover or stop did not happen. */
  cancel(): void {
    this.#current?.cancelResume();
    this.#current = null;
  }

  /** Asks the active server to stop its services. If it has none, the result is empty. */
  async stopPeerServices(): Promise<readonly string[]> {
    const { rpc, services } = this.#deps;
    const response = await rpc.request(SUBJECT, true, serviceStopMsMax(services()) + RESPONSE_MS);
    // The value comes from `stopServices` on the other server.
    return response.kind === 'answered' ? (response.value as readonly string[]) : [];
  }

  async cancelOnPeer(): Promise<void> {
    await this.#deps.rpc.request(SUBJECT, false);
  }

  /** Call it whenever a service may have stopped or become stuck. */
  checkStopped(): void {
    for (const check of this.#waiters) check();
  }

  close(): void {
    this.#current?.cancelResume();
  }

  #stop(scope: StopScope): Promise<readonly string[]> {
    const { clock, scheduler, update } = this.#deps;
    const timeoutMs = scheduler.stopMsMax;
    const remaining = (): string[] =>
      scheduler.running.filter((name) => scope === 'all' || scheduler.optionsOf(name)?.run === 'active');
    this.#holdFor(scope, timeoutMs + RESUME_MS);
    return new Promise((resolve) => {
      const finish = (): void => {
        cancelTimeout();
        this.#waiters.delete(check);
        if (this.#current !== null) this.#holdFor(scope, RESUME_MS);
        resolve(remaining());
      };
      const check = (): void => {
        if (remaining().every((name) => scheduler.stuck.includes(name))) finish();
      };
      const cancelTimeout = clock.after(timeoutMs, finish);
      this.#waiters.add(check);
      update();
      check();
    });
  }

  /** Keeps the services stopped for `ms` from now. */
  #holdFor(scope: StopScope, ms: number): void {
    this.#current?.cancelResume();
    this.#current = { scope, cancelResume: this.#deps.clock.after(ms, () => this.cancel()) };
  }
}
