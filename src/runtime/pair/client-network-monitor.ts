/**
 * Monitors the network through which clients reach this server: the link of the interface that they use, and the
 * address that must respond. After a single failure, the result is open. After repeated ones, the need counts as
 * missing until it has been met steadily. Source: PROTOCOL.md §2 Yield; core/pair/health.ts.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import { checkPassed, type KnownAddress, type Need } from '../../core/pair/index.ts';
import type { ClientNetwork, LinkStatus } from '../../ports/index.ts';
import type { HealthResults } from './health-results.ts';

export type ClientNetworkMonitorDeps = Readonly<{
  clock: Clock;
  health: HealthResults;
  network: ClientNetwork;
  /** The address under which clients know this server; null if it is not known. */
  address: () => KnownAddress | null;
  hasPeer: () => boolean;
  run: (work: Promise<void>) => void;
}>;

const INTERVAL_MS = 1_000;
/**
 * A need counts as missing after FAILURE_THRESHOLD failures in the last WINDOW_CHECKS checks, and as met again when
 * all of them have passed.
 */
const WINDOW_CHECKS = 10;
const FAILURE_THRESHOLD = 3;

export class ClientNetworkMonitor {
  readonly #deps: ClientNetworkMonitorDeps;
  readonly #failures = new Map<Need, readonly boolean[]>();
  #timer: Cancel = () => undefined;
  #isStopped = false;

  constructor(deps: ClientNetworkMonitorDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#deps.run(this.#check());
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer();
  }

  async #check(): Promise<void> {
    await Promise.all([this.#checkLink(), this.#checkReachability()]);
    if (!this.#isStopped) this.#timer = this.#deps.clock.after(INTERVAL_MS, () => this.start());
  }

  async #checkLink(): Promise<void> {
    const { network, address, hasPeer } = this.#deps;
    const known = address();
    const link = await network.link(known?.host ?? '');
    // It is only an assumption that clients also use the address of the private network. Its link is also
    // down if the other machine is off, and clients may use another network.
    const isAssumed = known?.isAssumed === true;
    if (link === null || (isAssumed && !link.isUp && !hasPeer())) {
      this.#forget('cable');
      this.#forget('networks');
      return;
    }
    const recordLink = (need: Need, { isUp, description }: Pick<LinkStatus, 'isUp' | 'description'>): void =>
      this.#recordCheck(need, isUp, isAssumed ? WINDOW_CHECKS : FAILURE_THRESHOLD, {
        value: description,
        why: description,
        remedy: 'check its network to the clients: cable, switch and address',
      });
    recordLink('cable', link);
    if (link.isUp && link.each !== null) recordLink('networks', link.each);
    else this.#forget('networks');
  }

  async #checkReachability(): Promise<void> {
    const response = await this.#deps.network.probeHost();
    if (response === null) return;
    const { host, isReachable } = response;
    this.#recordCheck('clients', isReachable, FAILURE_THRESHOLD, {
      value: `${host} ${isReachable ? 'answers' : 'does not answer'}`,
      why: `${host} is not responding to this server, so clients may be unable to reach the server`,
      remedy: 'check the network to clientNetwork.host, or correct clientNetwork.host and clientNetwork.port',
    });
  }

  #recordCheck(
    need: Need,
    hasPassed: boolean,
    threshold: number,
    texts: Readonly<Record<'value' | 'why' | 'remedy', string>>,
  ): void {
    const { health } = this.#deps;
    const failures = [...(this.#failures.get(need) ?? []), !hasPassed].slice(-WINDOW_CHECKS);
    this.#failures.set(need, failures);
    const count = failures.filter(Boolean).length;
    const previous = health.at(need);
    const { value, remedy } = texts;
    if (count >= (previous?.isMet === false ? 1 : threshold)) {
      // The link is up at the moment, but the problem may return.
      const why = hasPassed && previous !== null ? previous.why : texts.why;
      return health.record(need, { isMet: false, value, why, remedy });
    }
    health.record(need, count === 0 ? checkPassed(value) : { ...checkPassed(value), isMet: null });
  }

  /** The state of the link can no longer be determined. */
  #forget(need: Need): void {
    this.#failures.delete(need);
    this.#deps.health.forget(need);
  }
}
