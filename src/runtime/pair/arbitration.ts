/**
 * Runs the arbitration: sends requests to the gateway and the share through two ports. It reports their responses
 * as facts, and keeps the last ones for display. Source: PROTOCOL.md §1 (recordSeen), §2 Write, §4.1.
 */
import { unreachable, type Clock, type Log } from '../../base/index.ts';
import {
  lockWords,
  met,
  reachesEnd,
  type ArbitrationRecord,
  type Epoch,
  type Hold,
  type JournalEnd,
  type LockSite,
  type Mark,
  type PairFact,
  type PairOrder,
  type ShareReading,
  type ShareSight,
  type Sight,
} from '../../core/pair/index.ts';
import type { Arbiter, Gateway, LockOutcome, ReadOutcome } from '../../ports/index.ts';
import type { Replica } from '../replication/index.ts';
import type { Looks } from './looks.ts';
import { shareHealth, shareHealthAfterLock } from './share-health.ts';

export type ArbitrationParts = Readonly<{
  arbiter: Arbiter;
  site?: LockSite | undefined;
  gateway: Gateway;
  replica: Pick<Replica, 'sawRecord' | 'view'>;
  looks: Looks;
  clock: Clock;
  log: Log;
  /**
   * Returns true if this server's journal now has the same end as the other server's, which left this on the
   * share (rule Stop).
   */
  takeOver: (end: JournalEnd) => Promise<boolean>;
  /** The epoch whose relief file this server may need; undefined if there is none. */
  follows: () => Epoch | undefined;
  tell: (fact: PairFact) => void;
}>;

/**
 * Duration of one attempt to take the lock. The keeper does one thing at a time, so a long attempt is split.
 * In between, the keeper can read the share for a hello. A passive that can resume then reports this while
 * the active server is still waiting for it (rule Resume).
 */
const LOCK_SLICE_MS = 50;

export class Arbitration {
  readonly #parts: ArbitrationParts;
  /** The number of the last request of each kind. Answers to older requests are not reported. */
  readonly #asked = { gateway: 0, share: 0, lock: 0, write: 0 };
  #gateway: 'neverAsked' | 'answered' | 'silent' = 'neverAsked';
  #hasGatewayAnswered = false;
  #share: ShareSight = { kind: 'unreachable' };
  #mark: Mark | null = null;
  #isLetIn = false;
  #relief: Readonly<{ hold: Hold; file: string }> | null = null;

  constructor(parts: ArbitrationParts) {
    this.#parts = parts;
  }

  get gatewayView(): Readonly<{ hasAnswered: boolean; last: 'neverAsked' | 'answered' | 'silent' }> {
    return { hasAnswered: this.#hasGatewayAnswered, last: this.#gateway };
  }

  get shareView(): ShareSight {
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

  async askGateway(): Promise<void> {
    const question = ++this.#asked.gateway;
    const answers = await this.#parts.gateway.answers();
    this.#noteGateway(answers);
    if (question === this.#asked.gateway)
      this.#parts.tell({ type: answers ? 'gatewayAnswered' : 'gatewaySilent' });
  }

  /**
   * Checks the gateway without reporting a fact to the machine. Retries once, so that a single lost answer
   * does not count. Never rejects.
   */
  async lookAtGateway(): Promise<void> {
    const { gateway } = this.#parts;
    this.#noteGateway((await gateway.answers()) || (await gateway.answers()));
  }

  #noteGateway(answers: boolean): void {
    this.#gateway = answers ? 'answered' : 'silent';
    this.#hasGatewayAnswered ||= answers;
    this.#note('gateway', answers ? met('answers') : SILENT_GATEWAY);
  }

  #note(need: 'gateway' | 'share', sight: Sight): void {
    const { looks } = this.#parts;
    looks.note(need, sight);
  }

  /**
   * Checks the gateway when the server starts. If it is not responding although the share is, the profile is
   * probably wrong (§4.1; REASONS.md B10).
   */
  async checkGateway(): Promise<void> {
    const { gateway, log, site } = this.#parts;
    const [answers, share] = await Promise.all([gateway.answers(), this.see()]);
    this.#noteGateway(answers);
    if (!answers && share.kind !== 'unreachable')
      log.say({
        level: 'warn',
        code: 'LS_GATEWAY_SILENT',
        text: `the ${lockWords(site).name} is responding, but the gateway is not. Without the gateway, this server would not take over when the peer is lost. Check gateway.host and gateway.port`,
      });
  }

  /**
   * Checks the health of the share, also without a fact and with one retry. Gives up if `goesOn` returns false,
   * because the keeper then has something else to do. Rejects if the store fails.
   */
  async lookAtShare(goesOn: () => boolean): Promise<void> {
    const seen = this.#seen;
    let outcome = await this.#read();
    if (outcome.kind === 'unreachable' && goesOn()) outcome = await this.#read();
    if (outcome.kind === 'read' || goesOn())
      this.#note('share', shareHealth(outcome, seen, this.#parts.site));
  }

  /** Records that the share works, because the keeper writes to it continuously while it holds the lock. */
  noteHeld(): void {
    this.#note('share', met('the lock is held'));
  }

  get #seen(): ArbitrationRecord | null {
    return this.#parts.replica.view().recordSeen;
  }

  async readShare(): Promise<void> {
    const question = ++this.#asked.share;
    const outcome = await this.#read();
    this.#note('share', shareHealth(outcome, this.#seen, this.#parts.site));
    if (question !== this.#asked.share) return;
    if (outcome.kind === 'unreachable')
      return this.#parts.tell({ type: 'shareUnreachable', why: outcome.why });
    this.#parts.tell({ type: 'shareRead', reading: outcome.reading, store: this.#parts.replica.view() });
  }

  /**
   * Saves a settled record that is newer than any seen before anything else happens (§1 recordSeen;
   * REASONS.md A8, W4).
   */
  async #noteReading(reading: ShareReading): Promise<void> {
    this.#share = sightOf(reading);
    // If another server holds a lock that prevents reading, the earlier mark is the best that is known.
    this.#mark = reading.mark ?? this.#mark;
    const left = reading.kind === 'record' ? reading.left : undefined;
    this.#isLetIn =
      reading.kind === 'record' &&
      left !== undefined &&
      reachesEnd(this.#parts.replica.view(), reading.record, left);
    if (reading.kind === 'record' && reading.isSettled) await this.#parts.replica.sawRecord(reading.record);
  }

  /** Reads the share again. Never rejects. */
  async see(): Promise<ShareSight> {
    await this.#read();
    return this.#share;
  }

  async #read(): Promise<ReadOutcome> {
    const outcome = await this.#parts.arbiter.read(this.#parts.follows());
    if (outcome.kind === 'read') await this.#noteReading(outcome.reading);
    else this.#share = { kind: 'unreachable' };
    return outcome;
  }

  /** `relief`: the last attempt may take the relief file of this epoch. */
  async takeLock(patienceMs: number, relief?: Epoch): Promise<void> {
    const question = ++this.#asked.lock;
    const { arbiter, clock } = this.#parts;
    // By the clock, because an attempt on a slow share takes longer than its slice.
    const until = clock.now() + patienceMs;
    let outcome: LockOutcome;
    let isLast: boolean;
    do {
      const leftMs = Math.max(0, until - clock.now());
      isLast = leftMs <= LOCK_SLICE_MS;
      outcome = await arbiter.lock(Math.min(leftMs, LOCK_SLICE_MS), isLast ? relief : undefined);
    } while (outcome.kind === 'refused' && !isLast && question === this.#asked.lock);
    if (outcome.kind === 'held') {
      if (outcome.reliefFile !== undefined) this.#relief = { hold: outcome.hold, file: outcome.reliefFile };
      await this.#noteReading(outcome.reading);
    }
    this.#note('share', shareHealthAfterLock(outcome, this.#seen, this.#parts.site));
    if (question !== this.#asked.lock) return;
    switch (outcome.kind) {
      case 'held': {
        const { hold } = outcome;
        const reading = await this.#withJournal(outcome.reading);
        if (question !== this.#asked.lock) return;
        return this.#parts.tell({ type: 'lockTaken', hold, reading, store: this.#parts.replica.view() });
      }
      case 'refused':
        return this.#parts.tell({ type: 'lockRefused', holder: outcome.holder });
      case 'unreachable':
        this.#share = { kind: 'unreachable' };
        return this.#parts.tell({ type: 'shareUnreachable', why: outcome.why });
      default:
        return unreachable(outcome);
    }
  }

  /** Appends the entries that the other server has left. The note counts only once this journal has them. */
  async #withJournal(reading: ShareReading): Promise<ShareReading> {
    if (reading.kind !== 'record' || reading.left === undefined) return reading;
    if (await this.#parts.takeOver(reading.left)) return reading;
    const { left: _, ...bare } = reading;
    return bare;
  }

  async writeRecord(order: Extract<PairOrder, { type: 'writeRecord' }>): Promise<void> {
    const { hold, replaces, draft, above, repairs } = order;
    const question = ++this.#asked.write;
    const outcome = await this.#parts.arbiter.write({ hold, replaces, draft, above, repairs });
    if (question !== this.#asked.write) return;
    switch (outcome.kind) {
      case 'written':
        this.#note('share', met('answers'));
        this.#share = sightOf({ kind: 'record', record: outcome.record, isSettled: true, mark: null });
        return this.#parts.tell({ type: 'recordWritten', record: outcome.record });
      case 'movedOn':
        return this.#parts.tell({ type: 'recordMovedOn', reading: outcome.reading });
      case 'unresolved':
        return this.#parts.tell({ type: 'recordUnresolved', why: outcome.why });
      default:
        return unreachable(outcome);
    }
  }
}

const SILENT_GATEWAY: Sight = {
  isMet: false,
  value: 'silent',
  why: 'the gateway is not responding, so this server would assume that it is the one cut off',
  remedy: 'fix the network to gateway.host, or correct gateway.host and gateway.port',
};

const sightOf = (reading: ShareReading): ShareSight => {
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
