/**
 * Runs the arbitration: sends requests to the gateway and the share through two ports. It reports their responses
 * as facts, and keeps the last ones for display. Source: PROTOCOL.md §1 (recordSeen), §2 Write, §4.1.
 */
import { unreachable, type Clock, type Log } from '../../base/index.ts';
import {
  lockLabels,
  checkPassed,
  reachesEnd,
  type ArbitrationRecord,
  type Epoch,
  type Hold,
  type JournalEnd,
  type LockLocation,
  type Mark,
  type PairFact,
  type PairEffect,
  type ShareReading,
  type ShareView,
  type CheckResult,
} from '../../core/pair/index.ts';
import type { Arbiter, Gateway, LockOutcome, ReadOutcome } from '../../ports/index.ts';
import type { Replica } from '../replication/index.ts';
import type { HealthResults } from './health-results.ts';
import { shareHealth, shareHealthAfterLock } from './share-health.ts';

export type ArbitrationDeps = Readonly<{
  arbiter: Arbiter;
  site?: LockLocation | undefined;
  gateway: Gateway;
  replica: Pick<Replica, 'saveRecordSeen' | 'view'>;
  health: HealthResults;
  clock: Clock;
  log: Log;
  /**
   * Returns true if this server's journal now has the same end as the other server's, which left this on the
   * share (rule Stop).
   */
  appendStopNoteEntries: (end: JournalEnd) => Promise<boolean>;
  /** The epoch whose relief file this server may need; undefined if there is none. */
  follows: () => Epoch | undefined;
  emit: (fact: PairFact) => void;
}>;

/**
 * Duration of one attempt to take the lock. The keeper does one thing at a time, so a long attempt is split.
 * In between, the keeper can read the share for a hello. A passive that can resume then reports this while
 * the active server is still waiting for it (rule Resume).
 */
const LOCK_SLICE_MS = 50;

export class Arbitration {
  readonly #deps: ArbitrationDeps;
  /** The number of the last request of each kind. Answers to older requests are not reported. */
  readonly #requestIds = { gateway: 0, share: 0, lock: 0, write: 0 };
  #gateway: 'neverAsked' | 'answered' | 'silent' = 'neverAsked';
  #hasGatewayAnswered = false;
  #share: ShareView = { kind: 'unreachable' };
  #mark: Mark | null = null;
  #isLetIn = false;
  #relief: Readonly<{ hold: Hold; file: string }> | null = null;

  constructor(deps: ArbitrationDeps) {
    this.#deps = deps;
  }

  get gatewayView(): Readonly<{ hasAnswered: boolean; last: 'neverAsked' | 'answered' | 'silent' }> {
    return { hasAnswered: this.#hasGatewayAnswered, last: this.#gateway };
  }

  get shareView(): ShareView {
    return this.#share;
  }

  /** The last mark that was read, for display. */
  get mark(): Mark | null {
    return this.#mark;
  }

  /** True if the other server has left everything that this one is missing, as last read (rule Stop). */
  get isLetIn(): boolean {
    return this.#isLetIn;
  }

  /** Returns the relief file that this hold is on; null if it is on the lock file. */
  reliefFileOf(hold: Hold | null): string | null {
    return this.#relief?.hold === hold ? this.#relief.file : null;
  }

  lockMoved(): void {
    this.#relief = null;
  }

  async probeGateway(): Promise<void> {
    const requestId = ++this.#requestIds.gateway;
    const responds = await this.#deps.gateway.isReachable();
    this.#recordGatewayCheck(responds);
    if (requestId === this.#requestIds.gateway)
      this.#deps.emit({ type: responds ? 'gatewayAnswered' : 'gatewaySilent' });
  }

  /**
   * Checks the gateway without reporting a fact to the machine. Retries once, so that a single lost answer
   * does not count. Never rejects.
   */
  async checkGatewayHealth(): Promise<void> {
    const { gateway } = this.#deps;
    this.#recordGatewayCheck((await gateway.isReachable()) || (await gateway.isReachable()));
  }

  #recordGatewayCheck(responds: boolean): void {
    this.#gateway = responds ? 'answered' : 'silent';
    this.#hasGatewayAnswered ||= responds;
    this.#recordCheck('gateway', responds ? checkPassed('answers') : SILENT_GATEWAY);
  }

  #recordCheck(need: 'gateway' | 'share', result: CheckResult): void {
    const { health } = this.#deps;
    health.record(need, result);
  }

  /**
   * Checks the gateway when the server starts. If it is not responding although the share is, the profile is
   * probably wrong (§4.1; REASONS.md B10).
   */
  async checkGatewayAtStart(): Promise<void> {
    const { gateway, log, site } = this.#deps;
    const [responds, share] = await Promise.all([gateway.isReachable(), this.refreshShareView()]);
    this.#recordGatewayCheck(responds);
    if (!responds && share.kind !== 'unreachable')
      log.write({
        level: 'warn',
        code: 'LS_GATEWAY_SILENT',
        text: `the ${lockLabels(site).name} is responding, but the gateway is not. Without the gateway, this server would not take over when the peer is lost. Check gateway.host and gateway.port`,
      });
  }

  /**
   * Checks the health of the share, also without a fact and with one retry. Gives up if `shouldContinue` returns false,
   * because the keeper then has something else to do. Rejects if the store fails.
   */
  async checkShareHealth(shouldContinue: () => boolean): Promise<void> {
    const recordSeen = this.#recordSeen;
    let outcome = await this.#read();
    if (outcome.kind === 'unreachable' && shouldContinue()) outcome = await this.#read();
    if (outcome.kind === 'read' || shouldContinue())
      this.#recordCheck('share', shareHealth(outcome, recordSeen, this.#deps.site));
  }

  /** Records that the share works, because the keeper writes to it continuously while it holds the lock. */
  recordLockHeld(): void {
    this.#recordCheck('share', checkPassed('the lock is held'));
  }

  get #recordSeen(): ArbitrationRecord | null {
    return this.#deps.replica.view().recordSeen;
  }

  async readShare(): Promise<void> {
    const requestId = ++this.#requestIds.share;
    const outcome = await this.#read();
    this.#recordCheck('share', shareHealth(outcome, this.#recordSeen, this.#deps.site));
    if (requestId !== this.#requestIds.share) return;
    if (outcome.kind === 'unreachable')
      return this.#deps.emit({ type: 'shareUnreachable', why: outcome.why });
    this.#deps.emit({ type: 'shareRead', reading: outcome.reading, store: this.#deps.replica.view() });
  }

  /**
   * Saves a settled record that is newer than any seen before anything else happens (§1 recordSeen;
   * REASONS.md A8, W4).
   */
  async #recordReading(reading: ShareReading): Promise<void> {
    this.#share = shareViewOf(reading);
    // If another server holds a lock that prevents reading, the earlier mark is the best that is known.
    this.#mark = reading.mark ?? this.#mark;
    const left = reading.kind === 'record' ? reading.left : undefined;
    this.#isLetIn =
      reading.kind === 'record' &&
      left !== undefined &&
      reachesEnd(this.#deps.replica.view(), reading.record, left);
    if (reading.kind === 'record' && reading.isSettled)
      await this.#deps.replica.saveRecordSeen(reading.record);
  }

  /** Reads the share again. Never rejects. */
  async refreshShareView(): Promise<ShareView> {
    await this.#read();
    return this.#share;
  }

  async #read(): Promise<ReadOutcome> {
    const outcome = await this.#deps.arbiter.read(this.#deps.follows());
    if (outcome.kind === 'read') await this.#recordReading(outcome.reading);
    else this.#share = { kind: 'unreachable' };
    return outcome;
  }

  /** `relief`: the last attempt may take the relief file of this epoch. */
  async takeLock(waitMs: number, relief?: Epoch): Promise<void> {
    const requestId = ++this.#requestIds.lock;
    const { arbiter, clock } = this.#deps;
    // By the clock, because an attempt on a slow share takes longer than its slice.
    const until = clock.now() + waitMs;
    let outcome: LockOutcome;
    let isLast: boolean;
    do {
      const leftMs = Math.max(0, until - clock.now());
      isLast = leftMs <= LOCK_SLICE_MS;
      outcome = await arbiter.lock(Math.min(leftMs, LOCK_SLICE_MS), isLast ? relief : undefined);
    } while (outcome.kind === 'refused' && !isLast && requestId === this.#requestIds.lock);
    if (outcome.kind === 'held') {
      if (outcome.reliefFile !== undefined) this.#relief = { hold: outcome.hold, file: outcome.reliefFile };
      await this.#recordReading(outcome.reading);
    }
    this.#recordCheck('share', shareHealthAfterLock(outcome, this.#recordSeen, this.#deps.site));
    if (requestId !== this.#requestIds.lock) return;
    switch (outcome.kind) {
      case 'held': {
        const { hold } = outcome;
        const reading = await this.#withJournal(outcome.reading);
        if (requestId !== this.#requestIds.lock) return;
        return this.#deps.emit({ type: 'lockTaken', hold, reading, store: this.#deps.replica.view() });
      }
      case 'refused':
        return this.#deps.emit({ type: 'lockRefused', holder: outcome.holder });
      case 'unreachable':
        this.#share = { kind: 'unreachable' };
        return this.#deps.emit({ type: 'shareUnreachable', why: outcome.why });
      default:
        return unreachable(outcome);
    }
  }

  /** Appends the entries that the other server has left. The note counts only once this journal has them. */
  async #withJournal(reading: ShareReading): Promise<ShareReading> {
    if (reading.kind !== 'record' || reading.left === undefined) return reading;
    if (await this.#deps.appendStopNoteEntries(reading.left)) return reading;
    const { left: _, ...bare } = reading;
    return bare;
  }

  async writeRecord(effect: Extract<PairEffect, { type: 'writeRecord' }>): Promise<void> {
    const { hold, replaces, draft, above, repairs } = effect;
    const requestId = ++this.#requestIds.write;
    const outcome = await this.#deps.arbiter.write({ hold, replaces, draft, above, repairs });
    if (requestId !== this.#requestIds.write) return;
    switch (outcome.kind) {
      case 'written':
        this.#recordCheck('share', checkPassed('answers'));
        this.#share = shareViewOf({ kind: 'record', record: outcome.record, isSettled: true, mark: null });
        return this.#deps.emit({ type: 'recordWritten', record: outcome.record });
      case 'movedOn':
        return this.#deps.emit({ type: 'recordMovedOn', reading: outcome.reading });
      case 'unresolved':
        return this.#deps.emit({ type: 'recordUnresolved', why: outcome.why });
      default:
        return unreachable(outcome);
    }
  }
}

const SILENT_GATEWAY: CheckResult = {
  isMet: false,
  value: 'silent',
  why: 'the gateway is not responding, so this server would assume that it is the one cut off',
  remedy: 'fix the network to gateway.host, or correct gateway.host and gateway.port',
};

const shareViewOf = (reading: ShareReading): ShareView => {
  switch (reading.kind) {
    case 'record': {
      const { record, isSettled } = reading;
      return { kind: 'record', lockId: record.lockId, version: record.version, record, isSettled };
    }
    case 'none':
    case 'damaged':
      return { kind: reading.kind };
  }
};
