/**
 * The replication of one server, behind the few calls that the pair uses. It always has a replica and checkpoints.
 * It has a leader while the server is active, and a follower during a standby's session. Frames go out over the
 * pair's link (runtime/pair/peer-link.ts) and come in through its driver. Source: PROTOCOL.md §2 (Ack, Claim, Grow,
 * Fence, Tail), §5.
 */
import {
  seq,
  needsRepair,
  type ArbitrationRecord,
  type Formats,
  type Frame,
  type ShrinkOutlook,
  type JournalEnd,
  type PairFact,
  type ProgressTimes,
  type ReplicationSession,
  type ShareView,
  type Stamp,
  type UnmetNeed,
} from '../../core/pair/index.ts';
import { assert, type Cancel } from '../../base/index.ts';
import type { OpOutcome } from '../../core/broker/index.ts';
import type { Entry } from '../../core/replication/index.ts';
import type { DiskSpace, Store } from '../../ports/index.ts';
import type { Pipeline } from '../proposals.ts';
import type { ReplicationReport, SyncReport } from '../../reports/index.ts';
import { Checkpointer, type CheckpointTimes } from './checkpointer.ts';
import type { ClaimWriter, ClaimSettings } from './claim-writer.ts';
import { CopyAttempts } from './copy-attempts.ts';
import { FormatsInUse, type FormatsInUseDeps } from './formats-in-use.ts';
import { Replica, type ReplicaDeps } from './replica.ts';
import { LowDiskPolicy, type LowDiskHooks } from './low-disk-policy.ts';
import { Follower } from './follower.ts';
import { Halt } from './halt.ts';
import { journalEndOf, appendJournalEnd } from './journal-end.ts';
import { Leader, type LeaderDeps } from './leader.ts';
import { PartialCopy } from './partial-copy.ts';
import { copyOf, type StoreCopy } from './store-copy.ts';
import { SYNC_RESUME_MS } from './synchronisation.ts';
import { WriteMonitor } from './write-monitor.ts';

export type ReplicationDeps = Omit<ReplicaDeps, 'events'> &
  Readonly<{
    formats: Formats;
    holdsUpgrade: FormatsInUseDeps['holdsUpgrade'];
    hasArchive?: LeaderDeps['hasArchive'];
    /** Gets the time that each append to the journal has taken. */
    appended?: ((ms: number) => void) | undefined;
    times: ProgressTimes &
      Readonly<{ diskTimeout: number; pingInterval: number; checkpoint: CheckpointTimes }>;
    hooks: Readonly<{
      emit: (fact: PairFact) => void;
      send: (frame: Frame) => void;
      readShareView: () => Promise<ShareView>;
      peer: FormatsInUseDeps['peer'];
      announceFormats: FormatsInUseDeps['announce'];
      /** What the connected peer is missing. */
      peerLacks?: () => readonly UnmetNeed[];
      /** `badTailAfter` of the connected peer. */
      peerBadTail?: () => number | undefined;
      shrinkOutlook: () => ShrinkOutlook;
      whyLeftOut?: () => string | null;
      /** For the mark in the lock file. */
      committed: (stamp: Stamp) => void;
      /**
       * Called on the active server when a batch was applied and its messages can be delivered, or when paused work
       * can resume.
       */
      applied: () => void;
    }>;
    /** Null turns off the monitoring of disk space, for example for a temporary store. */
    lowDisk: LowDiskHooks | null;
  }>;

export class Replication {
  readonly #deps: ReplicationDeps;
  readonly replica: Replica;
  /** Takes proposals for the current claim. Between claims, they are ignored. */
  readonly pipeline: Pipeline;
  readonly formats: FormatsInUse;
  readonly attempts: CopyAttempts;
  readonly writes: WriteMonitor;
  readonly halt: Halt;
  readonly #checkpointer: Checkpointer;
  readonly #lowDisk: LowDiskPolicy | null;
  readonly #leaderDeps: LeaderDeps;
  readonly #partial: PartialCopy;
  #cancelDiscard: Cancel = () => undefined;
  #leader: Leader | null = null;
  /** Called when the claim ends. */
  readonly #claimWaiters = new Set<() => void>();
  #follower: Follower | null = null;
  #leaving: Promise<void> = Promise.resolve();
  /**
   * The session to join once the previous one has finished. On a slow disk, it may end and another may be offered
   * before that.
   */
  #nextSession: ReplicationSession | null = null;

  private constructor(deps: ReplicationDeps, replica: Replica) {
    const { clock, log, times, hooks } = deps;
    this.#deps = deps;
    this.replica = replica;
    this.#checkpointer = new Checkpointer(replica, clock, times.checkpoint, () => this.#emitApplied());
    const otherWrites = () =>
      Promise.all([this.#leaving, this.#checkpointer.settled(), replica.identitySaved()]);
    this.writes = new WriteMonitor({ clock, log, times, emit: hooks.emit, otherWrites });
    this.halt = new Halt({
      replica,
      log,
      withoutRole: (why, work) => {
        this.attempts.halted();
        return this.writes.withoutRole(why, work);
      },
      resumed: () => this.#checkpointer.resume(),
    });
    this.formats = new FormatsInUse({
      knows: deps.formats,
      replica,
      log,
      holdsUpgrade: deps.holdsUpgrade,
      announce: () => hooks.announceFormats(),
      peer: () => hooks.peer(),
    });
    this.#leaderDeps = {
      ...hooks,
      replica,
      clock,
      log: deps.log,
      times,
      pingIntervalMs: times.pingInterval,
      waitForCapacity: () => this.#checkpointer.waitForCapacity(),
      isCurrent: () => this.formats.isCurrent,
      hasArchive: deps.hasArchive,
      isPeerShort: () => this.#lowDisk?.isPeerAloneShort ?? false,
      checkpoint: () => this.#checkpointer.checkpoint(),
    };
    this.attempts = new CopyAttempts(replica, clock);
    this.#partial = new PartialCopy(replica);
    this.pipeline = {
      propose: (op, done, client) => this.#claim()?.gate.propose('propose', op, done, client),
      proposeTogether: (ops, done) => this.#claim()?.gate.proposeTogether(ops, done),
      proposeExclusive: (...terms) => this.#claim()?.gate.proposeExclusive(...terms),
      proposeBatched: (op, done, client) => this.#claim()?.gate.propose('proposeBatched', op, done, client),
      proposeConnect: (op, done) => this.#claim()?.gate.propose('proposeConnect', op, done),
      proposeLater: (op, done) => this.#claim()?.gate.propose('proposeLater', op, done),
      flushPending: () => this.#claim()?.batches.flushPending(),
      idle: () => this.#claim()?.idle() ?? Promise.resolve(),
      whenInactive: (then) => this.#whenInactive(then),
      pendingBytes: () => this.#claim()?.pendingBytes ?? 0,
      isBehind: () =>
        this.#checkpointer.isBehind() ||
        this.#checkpointer.isFilledBy(this.#claim()?.pendingSteps ?? 0) ||
        (this.#lowDisk?.mayBeFull ?? false),
      isCongested: () => this.#leader?.isCongested ?? false,
      isDiskFull: () => this.#lowDisk?.isDiskFull ?? false,
    };
    this.#lowDisk =
      deps.lowDisk === null
        ? null
        : new LowDiskPolicy({
            replica,
            clock,
            log: deps.log,
            hooks: deps.lowDisk,
            needsPeer: () => this.#claim()?.needsPeer ?? false,
            pendingBytes: () => this.pipeline.pendingBytes(),
            unsaved: () => this.#checkpointer.unsavedBytes,
            saveSpace: () => {
              this.#checkpointer.isSavingSpace = true;
              this.#leader?.discardInterrupted();
              return this.#checkpointer.checkpoint();
            },
            onSpaceAvailable: () => {
              this.#checkpointer.isSavingSpace = false;
            },
            dropPeer: (why) => hooks.emit({ type: 'peerLost', why }),
            onChecked: () => this.#emitApplied(),
          });
  }

  /** Opens the store and loads its state. Rejects with a coded error when the store can't be opened. */
  static async open(deps: ReplicationDeps): Promise<Replication> {
    const { hooks } = deps;
    // The replica reports applied entries only once it is in use, and by then `late.replication` is set.
    const late: { replication: Replication | null } = { replication: null };
    const replica = await Replica.open({
      ...deps,
      events: {
        applied: (entry, outcomes) => {
          late.replication?.applied(entry, outcomes);
        },
        waitForMemory: () =>
          late.replication === null ? null : late.replication.#checkpointer.waitForMemory(),
        appending: () => late.replication?.writes.begin('append') ?? true,
        appended: (ms) => {
          late.replication?.writes.end('append');
          deps.appended?.(ms);
        },
        diverged: () => late.replication?.diverged(),
        applyFailed: (entry, error) => {
          const proposer = late.replication?.leader?.writer.proposerOf(entry, error.position);
          late.replication?.halt.applyFailed(entry, error, proposer?.clientId ?? null);
        },
        diskFailed: (why) => hooks.emit({ type: 'diskFailed', why }),
      },
    });
    late.replication = new Replication(deps, replica);
    late.replication.#lowDisk?.begin();
    return late.replication;
  }

  /** The disk of the store; null if the system does not report it. */
  get disk(): DiskSpace | null {
    return this.#lowDisk?.disk ?? null;
  }

  /** See `LowDiskPolicy.capacity`. `used`: the size of the state, with what is not stored yet. */
  get stateSpace(): Readonly<{ capacity: number; used: number }> | null {
    const capacity = this.#lowDisk?.capacity ?? null;
    const used = this.replica.store.state.usedBytes + this.#checkpointer.unsavedBytes;
    return capacity === null ? null : { capacity, used };
  }

  /** First the proposers are answered (a publisher gets its acknowledgement), then subscribers are served. */
  applied(entry: Entry, outcomes: readonly OpOutcome[]): void {
    this.#claim()?.applied(entry, outcomes);
    this.#checkpointer.applied(entry.bytes.length);
    this.#lowDisk?.taken(entry.bytes.length);
    this.#emitApplied();
  }

  /** No client may learn the result of an entry that has another one in a required store (rule Repair). */
  diverged(): void {
    const claim = this.#claim();
    if (claim !== null && (claim.needsPeer || !this.replica.integrity.isUsable))
      void this.writes.stall('an entry needs a damaged part of the store');
    this.#leader?.diverged();
    this.reviewRepair();
  }

  /** Call this when the damage of either store may have changed. */
  reviewRepair(): void {
    void this.#follower?.reviewRepair();
  }

  /** Brings the state on disk up to date. */
  checkpoint(): Promise<void> {
    return this.#checkpointer.checkpoint();
  }

  #emitApplied(): void {
    if (this.#claim() !== null) this.#deps.hooks.applied();
  }

  /** Null unless this server has a claim. */
  get leader(): Leader | null {
    return this.#leader;
  }

  #claim(): ClaimWriter | null {
    return this.#leader?.writer ?? null;
  }

  get report(): ReplicationReport | null {
    return this.#leader?.report ?? null;
  }

  get sync(): SyncReport | null {
    return this.#leader?.syncReport ?? this.#follower?.progress ?? null;
  }

  get lag(): Readonly<{ entries: number; bytes: number }> | null {
    return this.#leader?.sender?.lag ?? null;
  }

  /** Returns a consistent copy of the store for operators, while the server continues to run. */
  copy(): Promise<StoreCopy> {
    const { clock, log } = this.#deps;
    const [checkpoint, isDiskFull] = [() => this.checkpoint(), () => this.pipeline.isDiskFull()] as const;
    return copyOf(this.replica, { checkpoint, isDiskFull, clock, log });
  }

  /** Ends all sessions and waits until the journal writer is idle and the whole journal is durable. */
  async quiesce(): Promise<void> {
    this.#leader?.endSession();
    // A claim changes the store that the snapshot was to replace. The parts of an entry stay, for rule Resume.
    await (this.#leaving = this.leaveSession().then(() => this.#partial.discardSnapshot()));
    await this.replica.quiesce();
  }

  /**
   * Like `quiesce`, but also reserves disk space for the claim, so that it can't run out of space after the record is
   * written.
   */
  async quiesceForClaim(): Promise<void> {
    await this.quiesce();
    await this.writes.returned();
    await this.#reserveClaim();
  }

  async #reserveClaim(): Promise<void> {
    const { replica } = this;
    await replica.store.reserveClaim().catch((failure: unknown) => {
      replica.fail(failure);
      // This process is about to stop, so the caller must not continue.
      return new Promise<never>(() => undefined);
    });
  }

  /** Returns the end of the journal, for the note that a stopping server leaves (rule Stop). */
  async journalEnd(): Promise<JournalEnd> {
    await this.quiesce();
    return journalEndOf(this.replica);
  }

  /**
   * Before a claim, appends the entries that the other server left when it stopped, and reserves disk space for
   * the claim again. Returns false if this journal is missing more than that, or has diverged.
   */
  async appendStopNoteEntries(end: JournalEnd): Promise<boolean> {
    if (this.#claim() !== null || this.#follower !== null || this.#nextSession !== null) return false;
    const isSame = await appendJournalEnd(this.replica, end);
    if (isSame) await this.#reserveClaim();
    return isSame;
  }

  /**
   * Starts a claim that was written. Resolves when its first entry is durable here and all committed entries are
   * applied.
   */
  async openEpoch(settings: ClaimSettings): Promise<void> {
    assert(this.#claim() === null, 'one claim at a time');
    this.replica.ownEpochs.add(settings.epoch);
    this.#leader = new Leader(this.#leaderDeps, settings);
    await this.#leader.writer.begin();
  }

  /**
   * Resolves when all entries from before the claim are committed and applied. That is immediate, unless the claim
   * keeps the peer.
   */
  allOpened(): Promise<void> {
    // A claim that has ended never opens.
    return this.#claim()?.opened ?? new Promise(() => undefined);
  }

  closeEpoch(): void {
    this.#leader?.end();
    this.#leader = null;
    for (const waiter of this.#claimWaiters) waiter();
  }

  #whenInactive(then: () => void): Cancel {
    const waiter = (): void =>
      this.#deps.clock.soon(() => {
        if (this.#claimWaiters.delete(waiter)) then();
      });
    this.#claimWaiters.add(waiter);
    if (this.#claim() === null) waiter();
    return () => void this.#claimWaiters.delete(waiter);
  }

  join(session: ReplicationSession, record: ArbitrationRecord): void {
    const { clock, log, hooks } = this.#deps;
    const previous = this.leaveSession();
    this.#cancelDiscard();
    this.#nextSession = session;
    const { replica } = this;
    void previous.then(() => {
      if (this.#nextSession !== session) return;
      this.#nextSession = null;
      this.#follower = new Follower(
        {
          replica,
          clock,
          log,
          send: hooks.send,
          emit: hooks.emit,
          readShareView: hooks.readShareView,
          peerBadTail: hooks.peerBadTail?.(),
          adoptFormats: () => this.formats.follow(hooks.peer()?.uses ?? replica.store.uses),
          partial: this.#partial,
          attempts: this.attempts,
          needsRepair: () =>
            needsRepair(replica.integrity, this.attempts.mayRepair, hooks.peerLacks?.() ?? []),
          waitForCapacity: () => this.#followerCapacity(),
          checkFit: (bytes) => this.#lowDisk?.checkFit(bytes) ?? null,
          adopt: (next, keep) => this.replaceStore(next, keep),
        },
        session,
        record,
      );
    });
  }

  /** See `Replica.adopt`. */
  async replaceStore(next: Store, keep: string | null, source?: string): Promise<void> {
    await this.#checkpointer.pause();
    await this.replica.adopt(next, keep, source);
    this.#checkpointer.resume();
  }

  /** Returns null if the follower may append now. */
  #followerCapacity(): Promise<void> | null {
    const { integrity } = this.replica;
    // It would wait for ever.
    if (integrity.isReadOnly && this.#checkpointer.isBehind())
      integrity.giveUpStore({
        key: null,
        why: 'its memory is full of changes that no checkpoint can store',
        ...(integrity.isOnlyBug && { isBug: true }),
      });
    return this.#checkpointer.isBehind() || this.#lowDisk?.mayDelay === true
      ? this.#checkpointer.waitForCapacity().then(() => this.#lowDisk?.waitForPeerNotice())
      : null;
  }

  /** Resolves when the session's work in progress has finished. */
  leaveSession(): Promise<void> {
    const follower = this.#follower;
    if (follower !== null || this.#nextSession !== null)
      this.#cancelDiscard = this.#deps.clock.after(SYNC_RESUME_MS, () => {
        this.#leaving = this.#leaving.then(() => this.#partial.discard());
      });
    this.#follower = null;
    this.#nextSession = null;
    if (follower !== null) this.#leaving = this.#leaving.then(() => follower.leave());
    return this.#leaving;
  }

  onFrame(frame: Frame): void {
    this.#leader?.sender?.onFrame(frame);
    this.#follower?.onFrame(frame);
  }

  /** Writes a last checkpoint, so that the next start has nothing to replay, and closes the store. */
  async close(): Promise<void> {
    this.#lowDisk?.end();
    this.#cancelDiscard();
    this.writes.stop();
    await this.writes.returned();
    await this.#checkpointer.checkpoint();
    await this.#checkpointer.pause();
    await this.replica.close();
  }

  get lastSeq(): number {
    return seq(this.replica.lastSeq);
  }
}
