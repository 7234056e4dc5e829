/**
 * The clocks of rule Progress. They belong to the claim and not to a session, so a reconnect restarts none of them.
 * Source: PROTOCOL.md §2 Progress.
 */
import type { Cancel, Clock, Log } from '../../base/index.ts';
import {
  failuresAfterShrink,
  isNoticeable,
  rejoinPauseMs,
  whyTooSlow,
  type ProgressTimes,
  type ShrinkOutlook,
} from '../../core/pair/index.ts';

/** An entry that is not committed yet, and since when. */
export type WaitingEntry = Readonly<{ seq: number; at: number }>;

export type ProgressMonitorDeps = Readonly<{
  clock: Clock;
  log: Log;
  times: ProgressTimes;
  oldest: () => WaitingEntry | null;
  shrinkOutlook: () => ShrinkOutlook;
  /** Why this server continues without a standby that makes progress (rule Crawl); null if it does not. */
  whyLeftOut?: () => string | null;
  /** Called at most once while the standby is required. */
  onTooSlow: (why: string) => void;
  /** Called after each check. */
  onChecked: () => void;
}>;

export class ProgressMonitor {
  readonly #deps: ProgressMonitorDeps;
  #timer: Cancel = () => undefined;
  #requiredSince: number | null = null;
  /** Since when the standby has owed an answer without making progress; null if it owes none. */
  #idleSince: number | null = null;
  /** The most that the standby has had: the last stored entry, and the bytes that it has received after that. */
  #storedSeq = -1;
  #receivedBytes = 0;
  /** The outages that ended with a new session. They count as idle time until the standby has stored `#backlogSeq`. */
  #outagesMs = 0;
  #backlogSeq = -1;
  /** True from the start of a session until its first progress. */
  #isResuming = false;
  #hasGivenUp = false;
  #failures = 0;
  #pauseEnds = -Infinity;

  constructor(deps: ProgressMonitorDeps) {
    this.#deps = deps;
  }

  start(): void {
    const { clock, times } = this.#deps;
    this.#timer = clock.after(Math.min(times.ackTimeout / 20, times.ackDelayMax / 40), () => {
      this.start();
      this.#check();
    });
  }

  stop(): void {
    this.#timer();
  }

  /** The time until the standby may be required again. */
  get pauseMs(): number {
    return Math.max(0, this.#pauseEnds - this.#deps.clock.now());
  }

  /** An operator has stopped the standby, presumably to fix it. */
  forgetFailures(): void {
    this.#failures = 0;
    this.#pauseEnds = -Infinity;
  }

  /** Call this before the entries that a shrink releases are committed. */
  setRequired(isRequired: boolean): void {
    const { clock, times } = this.#deps;
    const [since, now] = [this.#requiredSince, clock.now()];
    if (isRequired === (since !== null)) return;
    this.#requiredSince = isRequired ? now : null;
    this.#hasGivenUp = false;
    this.#outagesMs = 0;
    if (since === null) {
      if (this.#idleSince !== null) this.#idleSince = now;
      return;
    }
    const before = this.#failures;
    this.#failures = failuresAfterShrink(
      before,
      { requiredMs: now - since, waitedMs: this.#waitedMs },
      times,
    );
    const pauseMs = this.#failures > before ? rejoinPauseMs(this.#failures, times) : 0;
    if (pauseMs === 0) return;
    this.#pauseEnds = now + pauseMs;
    this.#deps.log.write({
      level: 'warn',
      code: 'LS_PAIR_REJOIN_PAUSED',
      text: `the standby has kept clients waiting ${this.#failures} times in a row, so this server continues alone for at least ${Math.ceil(pauseMs / 1_000)} s. Find the cause with lockstep doctor. A restart of the standby ends the pause`,
    });
  }

  /** `last`: the newest entry. */
  beginSession(last: number): void {
    this.#backlogSeq = last;
    this.#isResuming = true;
    this.expectAnswer();
  }

  /** The standby owes an answer to a new entry or a new session. */
  expectAnswer(): void {
    this.#idleSince ??= this.#deps.clock.now();
  }

  /** The standby has stored the entries through `through`, out of `last`. */
  stored(through: number, last: number): void {
    // A standby that is not required may have come back with less.
    const isNew = through > this.#storedSeq || this.#requiredSince === null;
    if (isNew) {
      this.#storedSeq = through;
      this.#receivedBytes = 0;
      this.#onProgress();
    }
    if (through >= this.#backlogSeq) {
      this.#outagesMs = 0;
      this.#isResuming = false;
    }
    if (through >= last) this.#idleSince = null;
  }

  /** The standby has received `bytes` of the oldest entries that it has not stored. */
  received(bytes: number): void {
    if (bytes <= this.#receivedBytes) return;
    this.#receivedBytes = bytes;
    this.#onProgress();
  }

  #onProgress(): void {
    const now = this.#deps.clock.now();
    const idleMs = now - (this.#idleSince ?? now);
    if (this.#isResuming && isNoticeable(idleMs, this.#deps.times)) this.#outagesMs += idleMs;
    this.#isResuming = false;
    this.#idleSince = now;
  }

  get #waitedMs(): number {
    const oldest = this.#deps.oldest();
    return oldest === null || oldest.seq <= this.#storedSeq ? 0 : this.#deps.clock.now() - oldest.at;
  }

  #check(): void {
    const { clock, times, shrinkOutlook, whyLeftOut, onChecked } = this.#deps;
    if (this.#requiredSince !== null && this.#idleSince !== null && !this.#hasGivenUp) {
      const wait = { idleMs: this.#outagesMs + clock.now() - this.#idleSince, waitedMs: this.#waitedMs };
      const outlook = shrinkOutlook();
      const why =
        whyTooSlow(wait, times, outlook) ?? (outlook === 'possible' ? (whyLeftOut?.() ?? null) : null);
      if (why !== null) this.#giveUp(why);
    }
    onChecked();
  }

  #giveUp(why: string): void {
    const { log, onTooSlow } = this.#deps;
    this.#hasGivenUp = true;
    log.write({
      level: 'warn',
      code: 'LS_PAIR_STANDBY_SLOW',
      text: `this server stops waiting for the standby, because ${why}. Check the standby's disk and the line between the servers with lockstep doctor`,
    });
    onTooSlow(why);
  }
}
