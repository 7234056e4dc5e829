/**
 * The replication of the active server during one claim: the writer of its journal, the sender of the current
 * session, and what outlives a session. Source: PROTOCOL.md §2 Grow, Progress; §5.
 */
import type { ArbitrationRecord, Frame, PairFact, ReplicationSession, Stamp } from '../../core/pair/index.ts';
import type { ReplicationReport, SyncReport } from '../../reports/index.ts';
import { ClaimWriter, type ClaimSettings, type ClaimWriterDeps } from './claim-writer.ts';
import { RateMeter } from './rate-meter.ts';
import { ReplicationSender } from './replication-sender.ts';
import { SYNC_RESUME_MS, type Synchronisation } from './synchronisation.ts';

/** Producers are slowed down once this much is waiting for the standby, plus what it receives in `BACKLOG_MS`. */
const BACKLOG_BYTES_MIN = 256 * 1024;
const BACKLOG_MS = 1_000;
/** The status reports a full send window after this time, and for as long after it was last full. */
const THROTTLING_MS = 2_000;

export type LeaderDeps = Pick<
  ClaimWriterDeps,
  | 'replica'
  | 'clock'
  | 'log'
  | 'times'
  | 'isCurrent'
  | 'hasArchive'
  | 'shrinkOutlook'
  | 'whyLeftOut'
  | 'waitForCapacity'
> &
  Readonly<{
    pingIntervalMs: number;
    send: (frame: Frame) => void;
    emit: (fact: PairFact) => void;
    committed: (stamp: Stamp) => void;
    /** True if only the peer is short of disk space. */
    isPeerShort: () => boolean;
    /** Brings the state on disk up to date. */
    checkpoint: () => Promise<void>;
  }>;

export class Leader {
  readonly writer: ClaimWriter;
  readonly #deps: LeaderDeps;
  readonly #rate: RateMeter;
  #sender: ReplicationSender | null = null;
  #interrupted: Readonly<{ sync: Synchronisation; until: number }> | null = null;
  /** The state machine wants the follower's proof, but requiring the follower now would delay clients. */
  #isProofDeferred = false;
  /** Rises while the send window is full, and falls while it is not. */
  #fullMs = 0;
  #checkedAt: number;

  /** The journal writer must be idle. */
  constructor(deps: LeaderDeps, settings: ClaimSettings) {
    const { clock, emit } = deps;
    this.#deps = deps;
    this.#rate = new RateMeter(clock, BACKLOG_MS);
    this.#checkedAt = clock.now();
    this.writer = new ClaimWriter(
      {
        ...deps,
        written: (entries) => {
          this.#sync?.written(entries.reduce((sum, { bytes }) => sum + bytes.length, 0));
          this.#sender?.pump();
        },
        committed: (stamp) => {
          deps.committed(stamp);
          this.#sender?.pump();
        },
        onTooSlow: (why) => emit({ type: 'peerLost', why }),
        onChecked: () => this.#check(),
      },
      settings,
    );
  }

  get sender(): ReplicationSender | null {
    return this.#sender;
  }

  /** True if the standby would need more than a moment for what is waiting. */
  get isCongested(): boolean {
    const excess = this.writer.pendingBytes - BACKLOG_BYTES_MIN;
    return excess > 0 && this.writer.needsPeer && excess > this.#rate.recentBytes;
  }

  get report(): ReplicationReport {
    const { oldestWaiting: oldest, committedAt, needsPeer } = this.writer;
    const now = this.#deps.clock.now();
    const peer = this.#sender?.window.isInTransit === true ? 'line' : 'standby';
    return {
      ackDelayMs: oldest === null ? 0 : Math.round(now - oldest.at),
      stalledMs: oldest === null ? 0 : Math.round(now - Math.max(oldest.at, committedAt)),
      waitsFor: oldest === null ? null : oldest.seq > this.writer.ownDurable() ? 'disk' : peer,
      isThrottling: needsPeer && this.#fullMs >= THROTTLING_MS,
      bytesPerSecond: Math.round(this.#rate.bytesPerSecond),
    };
  }

  get syncReport(): SyncReport | null {
    return this.#sync?.report(this.writer.progress.pauseMs) ?? null;
  }

  beginSession(session: ReplicationSession, record: ArbitrationRecord): void {
    this.endSession();
    this.writer.progress.beginSession(this.#deps.replica.lastSeq);
    const { pingIntervalMs, times } = this.#deps;
    this.#sender = new ReplicationSender(
      {
        ...this.#deps,
        claim: this.writer,
        rate: this.#rate,
        queueMs: pingIntervalMs / 4,
        stalledMs: times.ackTimeout,
        takeInterrupted: () => this.#takeInterrupted(),
      },
      session,
      record,
    );
  }

  endSession(): void {
    const sync = this.#sender?.sync ?? null;
    if (sync !== null) this.#interrupted = { sync, until: this.#deps.clock.now() + SYNC_RESUME_MS };
    this.#sender?.end();
    this.#sender = null;
    this.#isProofDeferred = false;
  }

  /** Releases the snapshot and the journal that an interrupted synchronisation would need. */
  discardInterrupted(): void {
    this.#takeInterrupted()?.end();
  }

  /** From now on, the follower needs a new snapshot (rule Repair). */
  diverged(): void {
    this.discardInterrupted();
    this.#sender?.diverged();
  }

  /** Asks for the proof of rule Grow, as soon as clients would not have to wait for the follower. */
  proveJoiner(): void {
    const { needsPeer, progress } = this.writer;
    const isReady = needsPeer || (progress.pauseMs === 0 && this.#sender?.isNear === true);
    this.#isProofDeferred =
      !isReady || this.#deps.isPeerShort() || (this.#deps.whyLeftOut?.() ?? null) !== null;
    if (!this.#isProofDeferred) this.#sender?.proveJoiner();
  }

  end(): void {
    this.writer.end();
    this.endSession();
    this.discardInterrupted();
  }

  get #sync(): Synchronisation | null {
    return this.#sender?.sync ?? this.#interrupted?.sync ?? null;
  }

  #takeInterrupted(): Synchronisation | null {
    const sync = this.#interrupted?.sync ?? null;
    this.#interrupted = null;
    return sync;
  }

  #check(): void {
    const now = this.#deps.clock.now();
    const isFull = this.writer.needsPeer && this.#sender?.window.isOpen === false;
    const change = (isFull ? 1 : -1) * (now - this.#checkedAt);
    this.#fullMs = Math.max(0, Math.min(2 * THROTTLING_MS, this.#fullMs + change));
    this.#checkedAt = now;
    if (now >= (this.#interrupted?.until ?? Infinity)) this.discardInterrupted();
    if (this.#isProofDeferred) this.proveJoiner();
  }
}
