/**
 * Periodically writes the state of committed entries to disk, and lets the journal drop entries that are no longer
 * needed. A message that is published and consumed between two checkpoints is never written to the state files.
 * Queued messages stay in memory until a checkpoint has stored them. If too much arrives during a checkpoint,
 * publishers wait, and then the committed entries too. Source: PROTOCOL.md §1 (state), §5 (trimming).
 */
import { DamageError, isBug, turnsOf, type Clock } from '../../base/index.ts';
import { Deadline } from './deadline.ts';
import type { Replica } from './replica.ts';

export type CheckpointTimes = Readonly<{
  intervalMs: number;
  /**
   * A checkpoint starts after this many bytes of applied entries and of reads from the state. Both use memory
   * until the next checkpoint.
   */
  bytesMax: number;
  /**
   * Memory limit for queued messages that are in no checkpoint yet, and so for the size of a checkpoint. A checkpoint
   * costs several times its size, because each thread that has written one keeps that much freed memory.
   */
  freshBytesMax: number;
  /** Publishers wait while the entries that are not applied yet have this cost (see `Broker.costOf`), which is mostly their copies of messages. */
  pendingStepsMax: number;
}>;

/**
 * Shortens the interval while removed queues have left data to delete, while publishers wait for disk space, and while
 * a backlog grows. A backlog must be written anyway, and small checkpoints delay the journal on the same disk less
 * than a large one.
 */
const EARLY_FRACTION = 1 / 20;
/** A checkpoint starts when this many shared bodies have lost a holder, because it collects them in one turn. */
const CHANGED_BODIES_MAX = 10_000;
/** A read-only store writes no checkpoints, so their memory is free for more messages. */
const READ_ONLY_FILL_MAX = 2;
/** Entries wait when the unsaved messages have this many times `freshBytesMax`. Backpressure stops most loads before that. */
const APPLY_FILL_MAX = 3;

export class Checkpointer {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #times: CheckpointTimes;
  /** Called when checkpoints have caught up. */
  readonly #caughtUp: () => void;
  readonly #due: Deadline;
  #inProgress: Promise<void> | null = null;
  /** The next checkpoint, if a caller is waiting for it. */
  #next: Promise<void> | null = null;
  /** Size of the entries applied since the last checkpoint. */
  #bytes = 0;
  /** Bytes that had been read from the state at the last checkpoint. */
  #readAt = 0;
  /** Size of the messages in the checkpoint in progress. */
  #inProgressBytes = 0;
  #isClosed = false;
  #hasFailed = false;
  #wasBehind = false;
  #waiting: (() => void)[] = [];
  /** The disk is short of space, so the journal drops everything that is already in the state. */
  isSavingSpace = false;

  constructor(replica: Replica, clock: Clock, times: CheckpointTimes, caughtUp: () => void) {
    this.#replica = replica;
    this.#clock = clock;
    this.#times = times;
    this.#caughtUp = caughtUp;
    this.#due = new Deadline(clock, () => void (this.#inProgress ?? this.#begin()));
    this.resume();
  }

  /** An entry of `bytes` was applied. */
  applied(bytes: number): void {
    this.#bytes += bytes;
    this.#schedule();
    // No checkpoint will end, but consumers also free memory.
    if (this.#replica.integrity.isReadOnly) this.#catchUp();
  }

  /** Size of the messages in memory that are not in the state files yet. */
  get unsavedBytes(): number {
    return this.#replica.broker.freshBytes + this.#inProgressBytes;
  }

  /** True if the disk can't keep up with the applied entries. Callers should add nothing more until `caughtUp`. */
  isBehind(): boolean {
    const isBehind = this.#replica.integrity.isReadOnly
      ? this.#fill >= READ_ONLY_FILL_MAX
      : this.#inProgress !== null && this.#fill >= 1;
    if (isBehind) this.#wasBehind = true;
    return isBehind;
  }

  /** Returns true if entries of this cost would fill a checkpoint with their copies of messages. */
  isFilledBy(steps: number): boolean {
    return steps >= this.#times.pendingStepsMax;
  }

  /** Returns null if there is memory to apply another entry, or if no checkpoint can come. Otherwise resolves after the next one. */
  waitForMemory(): Promise<void> | null {
    if (this.unsavedBytes < APPLY_FILL_MAX * this.#times.freshBytesMax) return null;
    if (this.#inProgress !== null || this.#bytes === 0 || this.#isStopped) return this.#inProgress;
    // A large transaction and its checkpoint must not share a turn.
    return new Promise<void>((resolve) => this.#clock.soon(resolve)).then(
      () => this.#inProgress ?? this.#begin(),
    );
  }

  /** Resolves when checkpoints have caught up. */
  waitForCapacity(): Promise<void> {
    return this.isBehind() ? new Promise((resolve) => this.#waiting.push(resolve)) : Promise.resolve();
  }

  /**
   * Resolves when everything applied so far is in a durable checkpoint, or a disk failure was reported. Only one
   * checkpoint runs at a time.
   */
  checkpoint(): Promise<void> {
    if (this.#inProgress === null) return this.#begin();
    // The checkpoint in progress may not include the latest entries.
    this.#next ??= this.#inProgress.then(() => {
      this.#next = null;
      return this.#inProgress ?? this.#begin();
    });
    return this.#next;
  }

  /**
   * Waits for the checkpoint in progress and starts no more until `resume`. Call this before the store is replaced
   * or closed.
   */
  async pause(): Promise<void> {
    this.#isClosed = true;
    this.#due.stop();
    await this.#inProgress;
  }

  /** Resolves when the checkpoint in progress has ended. */
  async settled(): Promise<void> {
    await this.#inProgress;
  }

  resume(): void {
    this.#isClosed = false;
    this.#readAt = this.#replica.store.state.readBytes;
    this.#schedule();
    this.#catchUp();
  }

  /** 1 if enough has changed for a checkpoint. */
  get #fill(): number {
    const { freshBytes, changedBodies } = this.#replica.broker;
    return Math.max(freshBytes / this.#times.freshBytesMax, changedBodies / CHANGED_BODIES_MAX);
  }

  get #isStopped(): boolean {
    const { isUsable, isReadOnly } = this.#replica.integrity;
    return this.#isClosed || this.#hasFailed || !isUsable || isReadOnly;
  }

  #schedule(): void {
    if (this.#isStopped) return;
    const { intervalMs, bytesMax } = this.#times;
    const { hasOrphanedPages, isMostlyBacklog } = this.#replica.broker;
    const bytes = this.#bytes + this.#replica.store.state.readBytes - this.#readAt;
    const isDue = bytes >= bytesMax || this.#fill >= 1;
    // A large transaction and its checkpoint must not share a turn.
    if (isDue && turnsOf(this.#clock).apply.isSpent) this.#after(1);
    else if (isDue) void (this.#inProgress ?? this.#begin());
    else if (hasOrphanedPages || isMostlyBacklog || (this.isSavingSpace && this.#bytes > 0))
      this.#after(intervalMs * EARLY_FRACTION);
    else if (this.#bytes > 0) this.#after(intervalMs);
  }

  #after(ms: number): void {
    this.#due.setUnlessEarlier(this.#clock.now() + ms);
  }

  #begin(): Promise<void> {
    this.#due.stop();
    const begun = this.#write().finally(() => {
      this.#inProgress = null;
      this.#schedule();
      this.#catchUp();
    });
    this.#inProgress = begun;
    return begun;
  }

  #catchUp(): void {
    if (!this.#wasBehind || this.isBehind()) return;
    this.#wasBehind = false;
    for (const resolve of this.#waiting.splice(0)) resolve();
    this.#caughtUp();
  }

  async #write(): Promise<void> {
    if (this.#isStopped) return;
    const { store, broker, integrity } = this.#replica;
    // The changes and the seq belong together: both are taken within one turn.
    const at = this.#replica.appliedSeq;
    this.#inProgressBytes = broker.freshBytes;
    try {
      const changes = broker.changes();
      this.#bytes = 0;
      this.#readAt = store.state.readBytes;
      const saving = integrity.saveAccuracy();
      if (saving !== null) await saving;
      await store.state.checkpoint(changes, at);
      this.#inProgressBytes = 0;
      broker.markStored();
      const through = this.#replica.trimmable(at);
      await (this.isSavingSpace ? store.journal.trim(through, 'everything') : store.journal.trim(through));
    } catch (failure) {
      // This checkpoint has consumed its changes, so later ones would miss them. The stored state and the journal
      // together are still complete.
      if (failure instanceof DamageError) return integrity.stopWriting(failure.damage);
      if (isBug(failure)) {
        const why = this.#replica.logBug(`store the checkpoint at entry ${at}`, failure);
        return integrity.stopWriting({ key: null, why, isBug: true });
      }
      this.#hasFailed = true;
      this.#replica.fail(failure);
    } finally {
      this.#inProgressBytes = 0;
    }
  }
}
