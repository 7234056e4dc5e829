/**
 * A synchronisation on the active server, until the follower has caught up. It outlives its sessions: it keeps the
 * snapshot and the journal that the follower still needs, and estimates the time left. Source: PROTOCOL.md §5.
 */
import type { Clock } from '../../base/index.ts';
import type { Seq } from '../../core/pair/index.ts';
import type { SyncReport } from '../../reports/index.ts';
import type { OutgoingSnapshot } from './outgoing-snapshot.ts';
import { RateMeter } from './rate-meter.ts';
import type { Replica } from './replica.ts';

/** How long both servers keep an interrupted synchronisation. */
export const SYNC_RESUME_MS = 120_000;
const RATE_SPAN_MS = 10_000;
/** Rates mean little before this time. */
const MEASURED_MS_MIN = 3_000;

/** The journal's estimate of what is left can be too high by this much. */
export const CAUGHT_UP_BYTES = 64 * 1024;

export type SynchronisationDeps = Readonly<{ replica: Replica; clock: Clock; stalledMs: number }>;

export class Synchronisation {
  readonly #deps: SynchronisationDeps;
  readonly #copied: RateMeter;
  readonly #incoming: RateMeter;
  readonly #since: number;
  #snapshot: OutgoingSnapshot | null;
  #storedSeq: Seq;
  #copiedBytes = 0;
  #copiedAt: number;
  /** Received by the follower, but not stored yet. */
  #unstoredBytes = 0;

  /** `from`: the last entry that the follower has, or that the snapshot includes. */
  constructor(deps: SynchronisationDeps, from: Seq, snapshot: OutgoingSnapshot | null) {
    this.#deps = deps;
    this.#copied = new RateMeter(deps.clock, RATE_SPAN_MS);
    this.#incoming = new RateMeter(deps.clock, RATE_SPAN_MS);
    this.#since = this.#copiedAt = deps.clock.now();
    this.#snapshot = snapshot;
    this.#storedSeq = from;
    deps.replica.pin(this, from);
  }

  /** Null if the follower needs only entries. */
  get snapshot(): OutgoingSnapshot | null {
    return this.#snapshot;
  }

  get bytesToGo(): number {
    const entries = this.#deps.replica.store.journal.bytesAfter(this.#storedSeq);
    return Math.max(0, (this.#snapshot?.bytesToGo ?? 0) + entries - this.#unstoredBytes);
  }

  /** Counts new entries of the active server. */
  written(bytes: number): void {
    this.#incoming.add(bytes);
    // A follower that had everything has not stalled.
    const { replica, clock } = this.#deps;
    if (this.#snapshot === null && this.#storedSeq >= replica.view().stamp.seq) this.#copiedAt = clock.now();
  }

  /** Counts `bytes` that have arrived at the follower. It now has `unstoredBytes` in memory. */
  received(bytes: number, unstoredBytes: number): void {
    this.#unstoredBytes = unstoredBytes;
    if (bytes === 0) return;
    this.#copied.add(bytes);
    this.#copiedBytes += bytes;
    this.#copiedAt = this.#deps.clock.now();
  }

  /** The follower's store has everything through `through`, so it needs no snapshot. */
  stored(through: Seq): void {
    this.#snapshot?.close();
    this.#snapshot = null;
    this.#storedSeq = through;
    this.#deps.replica.pin(this, through);
  }

  end(): void {
    this.#snapshot?.close();
    this.#deps.replica.unpin(this);
  }

  /** `pauseMs`: the time until the follower may be named again (rule Progress). */
  report(pauseMs = 0): SyncReport {
    const { bytesToGo } = this;
    return {
      percent:
        bytesToGo === 0 ? 100 : Math.floor((100 * this.#copiedBytes) / (this.#copiedBytes + bytesToGo)),
      megabytesPerSecond: megabytes(this.#copied.bytesPerSecond),
      entriesToGo: Math.max(0, this.#deps.replica.lastSeq - this.#storedSeq),
      bytesToGo,
      incomingMegabytesPerSecond: megabytes(this.#incoming.bytesPerSecond),
      ...this.#forecast(bytesToGo, Math.ceil(pauseMs / 1_000)),
    };
  }

  #forecast(bytesToGo: number, pauseSeconds: number): Pick<SyncReport, 'outlook' | 'secondsLeft'> {
    const { clock, stalledMs } = this.#deps;
    const now = clock.now();
    const rate = this.#copied.bytesPerSecond;
    const gain = rate - this.#incoming.bytesPerSecond;
    if (bytesToGo > 0 && now - this.#copiedAt > stalledMs) return { outlook: 'stalled', secondsLeft: null };
    // A follower that has caught up copies exactly as much as comes in.
    if (bytesToGo <= CAUGHT_UP_BYTES + rate)
      return { outlook: pauseSeconds > 0 ? 'paused' : 'catchingUp', secondsLeft: Math.max(1, pauseSeconds) };
    if (gain > 0)
      return { outlook: 'catchingUp', secondsLeft: Math.max(pauseSeconds, Math.ceil(bytesToGo / gain)) };
    const isMeasured = gain < 0 && now - this.#since >= MEASURED_MS_MIN;
    return { outlook: isMeasured ? 'tooSlow' : 'catchingUp', secondsLeft: null };
  }
}

const megabytes = (bytes: number): number => Number((bytes / 1e6).toFixed(3));
