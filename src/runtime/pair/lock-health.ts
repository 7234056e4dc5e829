/**
 * Evaluates the need `lock`: whether another process keeps this server from the lock, or from its relief file. It
 * takes no lock, and only observes the attempts that the rules make. Source: PROTOCOL.md §2 Relief, Shrink; §4.
 */
import type { Clock } from '../../base/index.ts';
import {
  checkPassed,
  lockLabels,
  serves,
  TOLERATED_MS,
  type CheckResult,
  type LockLocation,
  type Standing,
} from '../../core/pair/index.ts';
import type { LockOutcome, ReadOutcome } from '../../ports/index.ts';

export type LockHealthDeps = Readonly<{
  clock: Clock;
  site: LockLocation | undefined;
  standing: () => Standing;
}>;

export class LockHealth {
  readonly #deps: LockHealthDeps;
  /** The times of the first and the last refusal in a row. */
  #refused: Readonly<{ first: number; last: number }> | null = null;
  /** Since when this server has been active without the lock. */
  #missingSince: number | null = null;
  #reliefObstacle: string | undefined;

  constructor(deps: LockHealthDeps) {
    this.#deps = deps;
  }

  onRead(outcome: ReadOutcome): void {
    if (outcome.kind === 'read') this.#reliefObstacle = outcome.reliefObstacle;
  }

  onAttempt({ kind }: LockOutcome): void {
    const now = this.#deps.clock.now();
    this.#refused = kind === 'refused' ? { first: this.#refused?.first ?? now, last: now } : null;
  }

  /** The mark names the last server that had the lock, even if another program has it by now. */
  get isHeldByNeither(): boolean {
    const { met, lastReport } = this.#deps.standing().context;
    return this.#isRefused && (met !== null || lastReport?.present === 'STOPPED');
  }

  get #isRefused(): boolean {
    return this.#refused !== null && this.#refused.last - this.#refused.first >= TOLERATED_MS;
  }

  /** `isShareMet`: if it is not, that is the better reason for a missing lock. */
  check(isShareMet: boolean): CheckResult {
    const { clock, site, standing } = this.#deps;
    const {
      state,
      context: { hold, met, timing },
    } = standing();
    const now = clock.now();
    const roundMs = 2 * (timing.claimTimeout + timing.passiveLockAcquisitionInterval);
    const peerServes = met !== null && met.theirs.report.serving !== null;
    if (peerServes || now - (this.#refused?.last ?? now) > roundMs) this.#refused = null;
    this.#missingSince = serves(state) && hold === null ? (this.#missingSince ?? now) : null;
    const isMissing = now - (this.#missingSince ?? now) >= TOLERATED_MS;
    if (state === 'PASSIVE' && this.#reliefObstacle !== undefined)
      return {
        isMet: false,
        value: 'relief file not usable',
        why: `a takeover after a power cut needs the relief file, but ${this.#reliefObstacle}`,
        remedy:
          'end the program that locks this file, or correct its permissions. Exclude the directory from backups and virus scans',
      };
    if (this.#isRefused || (isMissing && this.#refused !== null)) return refusal(site, met !== null);
    if (!isMissing || !isShareMet) return checkPassed('no obstacle');
    return {
      isMet: false,
      value: 'lost',
      why: 'this server is active without the lock',
      remedy: `check ${lockLabels(site).toCheck}`,
    };
  }
}

function refusal(site: LockLocation | undefined, isConnected: boolean): CheckResult {
  const failed = { isMet: false, value: 'held by another process' };
  if (site?.kind === 'witness')
    return {
      ...failed,
      why: 'another process holds the lock at the witness',
      remedy: `check ${isConnected ? '' : 'the network between the two servers, and '}that no third server runs with this pair's name and secret`,
    };
  return {
    ...failed,
    why: 'another program holds the lock, or the file server still keeps it for a machine that has failed',
    remedy: `find the program that locks ${site?.path ?? 'the lock file'} or a file beside it, such as a backup, and end it: run lslocks on both servers and the file server. The lock of a failed machine ends with its lease`,
  };
}
