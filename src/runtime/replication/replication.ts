/**
 * The replication of one server, behind the few calls that the pair uses. It always has a replica and checkpoints.
 * It has a claim while the server is active, and a sender or a follower during a session. Frames go out over the
 * pair's link (runtime/pair/link.ts) and come in through its driver. Source: PROTOCOL.md §2 (Ack, Claim, Grow,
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
  type ShareSight,
  type Stamp,
  type StoreFormats,
} from '../../core/pair/index.ts';
import { assert, type Clock, type Log } from '../../base/index.ts';
import type { Broker, Outcome } from '../../core/broker/index.ts';
import type { Entry } from '../../core/replication/index.ts';
import type { Room, StoreRoot } from '../../ports/index.ts';
import type { Pipeline } from '../proposals.ts';
import { Checkpointer, type CheckpointTimes } from './checkpointer.ts';
import { Claim, type ClaimParts, type ClaimTerms, type ClaimTimes } from './claim.ts';
import { FormatsInUse } from './formats-in-use.ts';
import { Replica } from './replica.ts';
import { RoomKeeping, type RoomHooks } from './room-keeping.ts';
import { Follower } from './follower.ts';
import { journalEndOf, takeOverEnd } from './journal-end.ts';
import { Sender } from './sender.ts';
import { copyOf, type StoreCopy } from './store-copy.ts';
import type { SyncView } from './sync-progress.ts';

export type ReplicationParts = Readonly<{
  root: StoreRoot;
  broker: Broker;
  clock: Clock;
  log: Log;
  formats: FormatTable;
  /** As `initial` of `FormatsInUse`. */
  initialFormats?: StoreFormats | undefined;
  /** Gets the time that each append to the journal has taken. */
  appended?: ((ms: number) => void) | undefined;
  times: ClaimTimes & Readonly<{ checkpoint: CheckpointTimes }>;
  hooks: Readonly<{
    tell: (fact: PairFact) => void;
    send: (frame: Frame) => void;
    seeShare: () => Promise<ShareSight>;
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
  room: RoomHooks | null;
}>;

export class Replication {
  readonly #parts: ReplicationParts;
  readonly replica: Replica;
  /** Takes proposals for the current claim. Between claims, they are ignored. */
  readonly pipeline: Pipeline;
  readonly formats: FormatsInUse;
  readonly #checkpointer: Checkpointer;
  readonly #room: RoomKeeping | null;
  readonly #claimParts: ClaimParts;
  #claim: Claim | null = null;
  /** The follower has caught up but is short of space, so it is not asked for its proof until it has space again. */
  #isProofPutOff = false;
  #sender: Sender | null = null;
  #follower: Follower | null = null;
  #leaving: Promise<void> = Promise.resolve();
  /**
   * The session to join once the previous one has finished. On a slow disk, it may end and another may be offered
   * before that.
   */
  #wanted: ReplicationSession | null = null;

  private constructor(parts: ReplicationParts, replica: Replica) {
    const { clock, times, hooks } = parts;
    this.#parts = parts;
    this.replica = replica;
    this.#checkpointer = new Checkpointer(replica, clock, times.checkpoint, () => this.#tellApplied());
    this.formats = new FormatsInUse({
      table: parts.formats,
      replica,
      initial: parts.initialFormats ?? null,
      peer: () => hooks.peer(),
    });
    this.#claimParts = {
      replica,
      clock,
      times,
      company: { isThere: false },
      mayPropose: (operation) => this.formats.mayPropose(operation),
      written: () => this.#sender?.pump(),
      committed: (stamp) => {
        hooks.committed(stamp);
        this.#sender?.pump();
      },
      peerTooSlow: (why) => hooks.tell({ type: 'peerLost', why }),
      diskFailed: (why) => hooks.tell({ type: 'diskFailed', why }),
    };
    this.pipeline = {
      propose: (op, done) => this.#claim?.batches.propose(op, done),
      proposeTogether: (ops, done) => this.#claim?.batches.proposeTogether(ops, done),
      proposeWithOthers: (op, done) => this.#claim?.batches.proposeWithOthers(op, done),
      proposeInCrowd: (op, done) => this.#claim?.batches.proposeInCrowd(op, done),
      proposeLater: (op, done) => this.#claim?.batches.proposeLater(op, done),
      hurry: () => this.#claim?.batches.hurry(),
      idle: () => this.#claim?.idle() ?? Promise.resolve(),
      pendingBytes: () => this.#claim?.pendingBytes ?? 0,
      isBehind: () => this.#checkpointer.isBehind() || (this.#room?.isInDoubt ?? false),
      lacksRoom: () => this.#room?.isLacking ?? false,
    };
    this.#room =
      parts.room === null
        ? null
        : new RoomKeeping({
            replica,
            clock,
            log: parts.log,
            hooks: parts.room,
            needsPeer: () => this.#claim?.needsPeer ?? false,
            coming: () => this.pipeline.pendingBytes(),
            unsaved: () => this.#checkpointer.unsavedBytes,
            spares: () => {
              this.#checkpointer.isSparing = true;
              return this.#checkpointer.checkpoint();
            },
            hasRoom: () => {
              this.#checkpointer.isSparing = false;
            },
            strikeOff: (why) => hooks.tell({ type: 'peerLost', why }),
            looked: () => {
              if (this.#isProofPutOff) this.proveJoiner();
              this.#tellApplied();
            },
          });
  }

  /** Opens the store and loads its state. Rejects with a coded error when the store can't be opened. */
  static async open(parts: ReplicationParts): Promise<Replication> {
    const { root, broker, log, clock, hooks } = parts;
    // The replica reports applied entries only once it is in use, and by then `whole.replication` is set.
    const whole: { replication: Replication | null } = { replication: null };
    const replica = await Replica.open({
      root,
      broker,
      log,
      clock,
      events: {
        applied: (entry, outcomes) => {
          whole.replication?.applied(entry, outcomes);
        },
        appended: parts.appended,
        diskFailed: (why) => hooks.tell({ type: 'diskFailed', why }),
      },
    });
    whole.replication = new Replication(parts, replica);
    whole.replication.#room?.begin();
    return whole.replication;
  }

  /** The disk of the store; null if the system does not report it. */
  get disk(): Room | null {
    return this.#room?.disk ?? null;
  }

  /** First the proposers are answered (a publisher gets its acknowledgement), then subscribers are served. */
  applied(entry: Entry, outcomes: readonly Outcome[]): void {
    this.#claim?.applied(entry, outcomes);
    this.#checkpointer.applied(entry.bytes.length);
    this.#room?.taken(entry.bytes.length);
    this.#tellApplied();
  }

  #tellApplied(): void {
    if (this.#claim !== null) this.#parts.hooks.applied();
  }

  get sync(): SyncView | null {
    return this.#sender?.progress ?? this.#follower?.progress ?? null;
  }

  get lag(): Readonly<{ entries: number; bytes: number }> | null {
    return this.#sender === null ? null : { entries: this.#sender.lagEntries, bytes: this.#sender.lagBytes };
  }

  /** Returns a consistent copy of the store for operators, while the server continues to run. */
  copy(): Promise<StoreCopy> {
    return copyOf(this.replica, () => this.#checkpointer.checkpoint(), this.#parts.clock);
  }

  /** Ends all sessions and waits until the journal writer is idle and the whole journal is durable. */
  async rest(): Promise<void> {
    this.endSession();
    await this.leaveSession();
    await this.replica.rest();
  }

  /**
   * Like `rest`, but also reserves disk space for the claim, so that it can't run out of space after the record is
   * written.
   */
  async restForClaim(): Promise<void> {
    await this.rest();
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
    await this.rest();
    return journalEndOf(this.replica);
  }

  /**
   * Before a claim, appends the entries that the other server left when it stopped, and reserves disk space for
   * the claim again. Returns false if this journal is missing more than that, or has diverged.
   */
  async takeOver(end: JournalEnd): Promise<boolean> {
    if (this.#claim !== null || this.#follower !== null || this.#wanted !== null) return false;
    const isSame = await takeOverEnd(this.replica, end);
    if (isSame) await this.#reserveClaim();
    return isSame;
  }

  /**
   * Starts a claim that was written. Resolves when its first entry is durable here and all committed entries are
   * applied.
   */
  async openEpoch(terms: ClaimTerms): Promise<void> {
    assert(this.#claim === null, 'one claim at a time');
    this.#claim = new Claim(this.#claimParts, terms);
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
    const { clock, log, hooks } = this.#parts;
    const claim = this.#claim;
    if (claim === null) return;
    claim.awaitPeer();
    this.#sender = new Sender(
      {
        replica: this.replica,
        claim,
        clock,
        log,
        send: hooks.send,
        tell: hooks.tell,
        checkpoint: () => this.#checkpointer.checkpoint(),
      },
      session,
      record,
    );
  }

  endSession(): void {
    this.#sender?.end();
    this.#sender = null;
    this.#isProofPutOff = false;
  }

  proveJoiner(): void {
    this.#isProofPutOff = this.#room?.isPeerAloneShort ?? false;
    if (!this.#isProofPutOff) this.#sender?.proveJoiner();
  }

  awaitLevel(): void {
    this.#sender?.awaitLevel();
  }

  join(session: ReplicationSession, record: ArbitrationRecord): void {
    const { clock, log, hooks, times } = this.#parts;
    const former = this.leaveSession();
    this.#wanted = session;
    const { replica } = this;
    void former.then(() => {
      if (this.#wanted !== session) return;
      this.#wanted = null;
      this.#follower = new Follower(
        {
          replica,
          clock,
          log,
          send: hooks.send,
          tell: hooks.tell,
          seeShare: hooks.seeShare,
          takeOverFormats: () => this.formats.follow(hooks.peer()?.uses ?? replica.store.uses),
          diskTimeoutMs: times.diskTimeoutMs,
          room: () =>
            this.#checkpointer.isBehind() || this.#room?.mayDelay === true
              ? this.#checkpointer.room().then(() => this.#room?.told())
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
    this.#wanted = null;
    if (follower !== null) this.#leaving = this.#leaving.then(() => follower.leave());
    return this.#leaving;
  }

  heard(frame: Frame): void {
    this.#sender?.heard(frame);
    this.#follower?.heard(frame);
  }

  /** Writes a last checkpoint, so that the next start has nothing to replay, and closes the store. */
  async close(): Promise<void> {
    this.#room?.end();
    await this.#checkpointer.checkpoint();
    await this.#checkpointer.pause();
    await this.replica.close();
  }

  get lastSeq(): number {
    return seq(this.replica.lastSeq);
  }
}
