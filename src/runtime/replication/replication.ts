/**
 * The replication of one server, behind the few calls that the pair uses. It always has a replica and checkpoints.
 * It has a claim while the server is active, and a sender or a follower during a session. Frames go out over the
 * pair's link (runtime/pair/peer-link.ts) and come in through its driver. Source: PROTOCOL.md §2 (Ack, Claim, Grow,
 * Fence, Tail), §5.
 */
import {
  seq,
  type ArbitrationRecord,
  type FormatTable,
  type Frame,
  type InSync,
  type JournalEnd,
  type PairFact,
  type Release,
  type ReplicationSession,
  type ShareView,
  type Stamp,
  type StoreFormats,
} from '../../core/pair/index.ts';
import { assert, type Clock, type Log } from '../../base/index.ts';
import type { Broker, OpOutcome } from '../../core/broker/index.ts';
import type { Entry } from '../../core/replication/index.ts';
import type { DiskSpace, StoreRoot } from '../../ports/index.ts';
import type { Pipeline } from '../proposals.ts';
import { Checkpointer, type CheckpointTimes } from './checkpointer.ts';
import { ClaimWriter, type ClaimWriterDeps, type ClaimSettings, type ClaimTimeouts } from './claim-writer.ts';
import { FormatsInUse } from './formats-in-use.ts';
import { Replica } from './replica.ts';
import { LowDiskPolicy, type LowDiskHooks } from './low-disk-policy.ts';
import { Follower } from './follower.ts';
import { journalEndOf, appendJournalEnd } from './journal-end.ts';
import { ReplicationSender } from './replication-sender.ts';
import { copyOf, type StoreCopy } from './store-copy.ts';
import type { SyncView } from './sync-progress.ts';

export type ReplicationDeps = Readonly<{
  root: StoreRoot;
  broker: Broker;
  clock: Clock;
  log: Log;
  formats: FormatTable;
  /** As `initial` of `FormatsInUse`. */
  initialFormats?: readonly StoreFormats[];
  /** Gets the time that each append to the journal has taken. */
  appended?: ((ms: number) => void) | undefined;
  times: ClaimTimeouts & Readonly<{ checkpoint: CheckpointTimes }>;
  hooks: Readonly<{
    emit: (fact: PairFact) => void;
    send: (frame: Frame) => void;
    readShareView: () => Promise<ShareView>;
    /** What the connected peer has announced, including its last heartbeat; null if it is not connected. */
    peer: () => Release | null;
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
  readonly #checkpointer: Checkpointer;
  readonly #lowDisk: LowDiskPolicy | null;
  readonly #claimDeps: ClaimWriterDeps;
  #claim: ClaimWriter | null = null;
  /** The follower has caught up but is short of space, so it is not asked for its proof until it has space again. */
  #isProofDeferred = false;
  #sender: ReplicationSender | null = null;
  #follower: Follower | null = null;
  #leaving: Promise<void> = Promise.resolve();
  /**
   * The session to join once the previous one has finished. On a slow disk, it may end and another may be offered
   * before that.
   */
  #nextSession: ReplicationSession | null = null;

  private constructor(deps: ReplicationDeps, replica: Replica) {
    const { clock, times, hooks } = deps;
    this.#deps = deps;
    this.replica = replica;
    this.#checkpointer = new Checkpointer(replica, clock, times.checkpoint, () => this.#emitApplied());
    this.formats = new FormatsInUse({
      table: deps.formats,
      replica,
      initial: deps.initialFormats ?? [],
      peer: () => hooks.peer(),
    });
    this.#claimDeps = {
      replica,
      clock,
      times,
      batchingHint: { isBusy: false },
      mayPropose: (operation) => this.formats.mayPropose(operation),
      written: () => this.#sender?.pump(),
      committed: (stamp) => {
        hooks.committed(stamp);
        this.#sender?.pump();
      },
      onAckTimeout: (why) => hooks.emit({ type: 'peerLost', why }),
      diskFailed: (why) => hooks.emit({ type: 'diskFailed', why }),
    };
    this.pipeline = {
      propose: (op, done) => this.#claim?.batches.propose(op, done),
      proposeTogether: (ops, done) => this.#claim?.batches.proposeTogether(ops, done),
      proposeBatched: (op, done) => this.#claim?.batches.proposeBatched(op, done),
      proposeConnect: (op, done) => this.#claim?.batches.proposeConnect(op, done),
      proposeLater: (op, done) => this.#claim?.batches.proposeLater(op, done),
      flushPending: () => this.#claim?.batches.flushPending(),
      idle: () => this.#claim?.idle() ?? Promise.resolve(),
      pendingBytes: () => this.#claim?.pendingBytes ?? 0,
      isBehind: () => this.#checkpointer.isBehind() || (this.#lowDisk?.mayBeFull ?? false),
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
            needsPeer: () => this.#claim?.needsPeer ?? false,
            pendingBytes: () => this.pipeline.pendingBytes(),
            unsaved: () => this.#checkpointer.unsavedBytes,
            saveSpace: () => {
              this.#checkpointer.isSavingSpace = true;
              return this.#checkpointer.checkpoint();
            },
            onSpaceAvailable: () => {
              this.#checkpointer.isSavingSpace = false;
            },
            dropPeer: (why) => hooks.emit({ type: 'peerLost', why }),
            onChecked: () => {
              if (this.#isProofDeferred) this.proveJoiner();
              this.#emitApplied();
            },
          });
  }

  /** Opens the store and loads its state. Rejects with a coded error when the store can't be opened. */
  static async open(deps: ReplicationDeps): Promise<Replication> {
    const { root, broker, log, clock, hooks } = deps;
    // The replica reports applied entries only once it is in use, and by then `late.replication` is set.
    const late: { replication: Replication | null } = { replication: null };
    const replica = await Replica.open({
      root,
      broker,
      log,
      clock,
      events: {
        applied: (entry, outcomes) => {
          late.replication?.applied(entry, outcomes);
        },
        appended: deps.appended,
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

  /** First the proposers are answered (a publisher gets its acknowledgement), then subscribers are served. */
  applied(entry: Entry, outcomes: readonly OpOutcome[]): void {
    this.#claim?.applied(entry, outcomes);
    this.#checkpointer.applied(entry.bytes.length);
    this.#lowDisk?.taken(entry.bytes.length);
    this.#emitApplied();
  }

  #emitApplied(): void {
    if (this.#claim !== null) this.#deps.hooks.applied();
  }

  get sync(): SyncView | null {
    return this.#sender?.progress ?? this.#follower?.progress ?? null;
  }

  get lag(): Readonly<{ entries: number; bytes: number }> | null {
    return this.#sender === null ? null : { entries: this.#sender.lagEntries, bytes: this.#sender.lagBytes };
  }

  /** Returns a consistent copy of the store for operators, while the server continues to run. */
  copy(): Promise<StoreCopy> {
    return copyOf(this.replica, () => this.#checkpointer.checkpoint(), this.#deps.clock);
  }

  /** Ends all sessions and waits until the journal writer is idle and the whole journal is durable. */
  async quiesce(): Promise<void> {
    this.endSession();
    await this.leaveSession();
    await this.replica.quiesce();
  }

  /**
   * Like `quiesce`, but also reserves disk space for the claim, so that it can't run out of space after the record is
   * written.
   */
  async quiesceForClaim(): Promise<void> {
    await this.quiesce();
    await this.#reserveClaim();
    await this.formats.raiseToInitial();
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
    if (this.#claim !== null || this.#follower !== null || this.#nextSession !== null) return false;
    const isSame = await appendJournalEnd(this.replica, end);
    if (isSame) await this.#reserveClaim();
    return isSame;
  }

  /**
   * Starts a claim that was written. Resolves when its first entry is durable here and all committed entries are
   * applied.
   */
  async openEpoch(settings: ClaimSettings): Promise<void> {
    assert(this.#claim === null, 'one claim at a time');
    this.#claim = new ClaimWriter(this.#claimDeps, settings);
    await this.#claim.begin();
  }

  /**
   * Resolves when all entries from before the claim are committed and applied. That is immediate, unless the claim
   * keeps the peer.
   */
  allOpened(): Promise<void> {
    // A claim that has ended never opens.
    return this.#claim?.opened ?? new Promise(() => undefined);
  }

  closeEpoch(): void {
    this.#claim?.end();
    this.#claim = null;
  }

  require(confirmed: InSync, attempted: readonly InSync[]): void {
    this.#claim?.require(confirmed, attempted);
  }

  beginSession(session: ReplicationSession, record: ArbitrationRecord): void {
    this.endSession();
    const { clock, log, hooks } = this.#deps;
    const claim = this.#claim;
    if (claim === null) return;
    claim.awaitPeer();
    this.#sender = new ReplicationSender(
      {
        replica: this.replica,
        claim,
        clock,
        log,
        send: hooks.send,
        emit: hooks.emit,
        checkpoint: () => this.#checkpointer.checkpoint(),
      },
      session,
      record,
    );
  }

  endSession(): void {
    this.#sender?.end();
    this.#sender = null;
    this.#isProofDeferred = false;
  }

  proveJoiner(): void {
    this.#isProofDeferred = this.#lowDisk?.isPeerAloneShort ?? false;
    if (!this.#isProofDeferred) this.#sender?.proveJoiner();
  }

  awaitLevel(): void {
    this.#sender?.awaitLevel();
  }

  join(session: ReplicationSession, record: ArbitrationRecord): void {
    const { clock, log, hooks, times } = this.#deps;
    const previous = this.leaveSession();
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
          adoptFormats: () => this.formats.follow(hooks.peer()?.uses ?? replica.store.uses),
          diskTimeoutMs: times.diskTimeoutMs,
          waitForCapacity: () =>
            this.#checkpointer.isBehind() || this.#lowDisk?.mayDelay === true
              ? this.#checkpointer.waitForCapacity().then(() => this.#lowDisk?.waitForPeerNotice())
              : null,
          adopt: async (next, keep) => {
            await this.#checkpointer.pause();
            await replica.adopt(next, keep);
            this.#checkpointer.resume();
          },
        },
        session,
        record,
      );
    });
  }

  /** Resolves when the session's work in progress has finished. */
  leaveSession(): Promise<void> {
    const follower = this.#follower;
    this.#follower = null;
    this.#nextSession = null;
    if (follower !== null) this.#leaving = this.#leaving.then(() => follower.leave());
    return this.#leaving;
  }

  onFrame(frame: Frame): void {
    this.#sender?.onFrame(frame);
    this.#follower?.onFrame(frame);
  }

  /** Writes a last checkpoint, so that the next start has nothing to replay, and closes the store. */
  async close(): Promise<void> {
    this.#lowDisk?.end();
    await this.#checkpointer.checkpoint();
    await this.#checkpointer.pause();
    await this.replica.close();
  }

  get lastSeq(): number {
    return seq(this.replica.lastSeq);
  }
}
