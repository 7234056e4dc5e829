/**
 * Monitors what a takeover and a shrink need, and whether messages are acknowledged. Problems are found while
 * everything works, not in an emergency. The checks take no lock, open no port and write no record. Each has its own
 * timer, so one that hangs delays no other. Source: PROTOCOL.md §4.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import {
  CHECK_INTERVAL_MS,
  checkTimeoutMs,
  serves,
  type CheckResult,
  type Need,
  type PairOptions,
} from '../../core/pair/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import { AckHealth } from './ack-health.ts';
import { DISK_HANGS, type DiskHealth } from './disk-health.ts';
import type { LockHealth } from './lock-health.ts';
import type { PairView } from './pair-view.ts';

export type HealthMonitorDeps = Readonly<{
  clock: Clock;
  timing: PairOptions;
  view: PairView;
  lockHealth: LockHealth;
  diskHealth: DiskHealth;
  status: () => ReportedStatus;
  /** Checks the ports for clients. Never rejects. */
  checkPorts: () => Promise<CheckResult>;
  /** Runs work in the background. It fails if the store fails. */
  run: (work: Promise<void>) => void;
}>;

/** The time until the first checks, and between those that only read this server's memory. */
const TICK_MS = 1_000;

export class HealthMonitor {
  readonly #deps: HealthMonitorDeps;
  readonly #ackHealth = new AckHealth();
  /** For each need, the timer of its next check, or the timeout of the one in progress. */
  readonly #timers = new Map<Need, Cancel>();
  #isStopped = false;

  constructor(deps: HealthMonitorDeps) {
    this.#deps = deps;
  }

  start(): void {
    const { view, checkPorts, diskHealth } = this.#deps;
    this.#repeat('gateway', () => view.arbitration.checkGatewayHealth());
    this.#repeat('share', () => this.#checkShare());
    this.#repeat('ports', async () => view.health.record('ports', await checkPorts()));
    this.#repeat('disk', async () => view.health.record('disk', await diskHealth.checkWritable()));
    this.#tickLater();
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#timers.values()) cancel();
  }

  #after(need: Need, ms: number, act: () => void): void {
    this.#timers.get(need)?.();
    if (!this.#isStopped) this.#timers.set(need, this.#deps.clock.after(ms, act));
  }

  #repeat(need: Need, check: () => Promise<void>, inMs = TICK_MS): void {
    const { view, timing, run } = this.#deps;
    this.#after(need, inMs, () => {
      this.#after(need, checkTimeoutMs(timing), () =>
        view.health.record(need, need === 'disk' ? DISK_HANGS : overdue(need)),
      );
      run(check().then(() => this.#repeat(need, check, this.#pauseAfter(need))));
    });
  }

  #pauseAfter(need: Need): number {
    return need === 'share' && this.#deps.view.arbitration.isShareInDoubt
      ? CHECK_INTERVAL_MS / 4
      : CHECK_INTERVAL_MS;
  }

  #tickLater(): void {
    const { view, lockHealth, diskHealth, status } = this.#deps;
    this.#after('lock', TICK_MS, () => {
      const { health, step } = view;
      health.record('lock', lockHealth.check(health.at('share')?.isMet !== false));
      health.record('acknowledgements', this.#ackHealth.check(status(), step, TICK_MS));
      health.record('speed', diskHealth.checkSpeed(TICK_MS));
      this.#tickLater();
    });
  }

  async #checkShare(): Promise<void> {
    const { view, clock, timing } = this.#deps;
    // A server that is alone stops if a slow read costs it the lock. Its keeper's probes show that the share works.
    if (view.state === 'STANDALONE' && view.context.hold !== null) return view.arbitration.recordLockHeld();
    if (!this.#isKeeperFree()) return;
    await view.arbitration.checkShareHealth(async () => {
      await new Promise<void>((resolve) => clock.after(timing.keeperTimeout / 4, resolve));
      return this.#isKeeperFree();
    });
  }

  /** A claim, a shrink and an attempt to get the lock back must not wait. They also show whether the share works. */
  #isKeeperFree(): boolean {
    const { isClaiming, state, step, context } = this.#deps.view;
    if (this.#isStopped || isClaiming) return false;
    return !serves(state) || (context.hold !== null && !/STANDALONE|draining|locking|writing/.test(step));
  }
}

const overdue = (need: Need): CheckResult => ({
  isMet: false,
  value: 'check hangs',
  why: `the check of the ${need === 'share' ? 'record' : need} has not finished in time`,
  remedy: "check this machine's load, the disk of its store and its name service",
});
