/**
 * Monitors the health of what a takeover needs: the gateway, the share and the ports for clients. Problems are
 * found while everything works, not in an emergency. The checks open no port and write no record. Source:
 * PROTOCOL.md §4.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import { CHECK_INTERVAL_MS, type CheckResult } from '../../core/pair/index.ts';
import type { HealthResults } from './health-results.ts';
import type { Arbitration } from './arbitration.ts';

export type HealthMonitorDeps = Readonly<{
  clock: Clock;
  health: HealthResults;
  arbitration: Arbitration;
  /** Checks the ports for clients. Never rejects. */
  checkPorts: () => Promise<CheckResult>;
  /**
   * `held`: this server has the lock, and its keeper proves continuously that the share can be written.
   * `busy`: the keeper has something else to do, which also shows whether the share works.
   */
  share: () => 'held' | 'busy' | 'free';
  /** Runs work in the background. It fails if the store fails. */
  run: (work: Promise<void>) => void;
}>;

const FIRST_MS = 1_000;

export class HealthMonitor {
  readonly #deps: HealthMonitorDeps;
  #timer: Cancel = () => undefined;
  #isStopped = false;

  constructor(deps: HealthMonitorDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#schedule(FIRST_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer();
  }

  #schedule(ms: number): void {
    const { clock, run } = this.#deps;
    if (!this.#isStopped) this.#timer = clock.after(ms, () => run(this.#check()));
  }

  async #check(): Promise<void> {
    const { arbitration } = this.#deps;
    await Promise.all([arbitration.checkGatewayHealth(), this.#checkShareHealth(), this.#checkPorts()]);
    this.#schedule(CHECK_INTERVAL_MS);
  }

  async #checkShareHealth(): Promise<void> {
    const { arbitration, share } = this.#deps;
    const use = share();
    if (use === 'held') arbitration.recordLockHeld();
    else if (use === 'free') await arbitration.checkShareHealth(() => !this.#isStopped && share() === 'free');
  }

  async #checkPorts(): Promise<void> {
    const { health, checkPorts } = this.#deps;
    const result = await checkPorts();
    health.record('ports', result);
  }
}
