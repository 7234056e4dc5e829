/**
 * A server's disk, in memory. It knows what was written, what of it is durable, and what happens to the rest
 * if the process dies or the power fails. Every operation takes some time on the given clock. An operation
 * that was in progress at a crash may or may not have happened, at random. Its promise never settles, because
 * the process that waited for it is gone. Source: PROTOCOL.md §1, §2 Ack, Tail; REASONS.md A6.
 */
import { assert, type Clock, type Random } from '../../../base/index.ts';
import type { PairId, StoreFormats, StoreId } from '../../../core/pair/index.ts';
import {
  JournalError,
  type CutTail,
  type StoreIdentity,
  type DiskSpace,
  type IntegrityRecord,
} from '../../../ports/index.ts';
import { DISK_FAILURES } from './failures.ts';
import type { JournalContent } from './journal-content.ts';
import type { StateContent } from './state-content.ts';

/** The contents of a store directory. */
export type StoreContent = {
  identity: StoreIdentity;
  uses: StoreFormats;
  integrity: IntegrityRecord;
  /** Replaced if it is found damaged. */
  journal: JournalContent;
  readonly state: StateContent;
};

export type SimDiskDeps = Readonly<{
  clock: Clock;
  random: Random;
  /** Returns the duration of an operation. */
  latencyMs: number;
  /** Sizes in bytes, as in the journal options with the same names. */
  journal: Readonly<{ segmentSize: number; retain: number }>;
}>;

type DiskOperation = {
  readonly effect: () => void;
  /** Operations that need no space also work on a full disk. */
  readonly needsSpace: boolean;
  readonly done: () => void;
  readonly failed: (why: Error) => void;
};

const ENDLESS = 1e12;

export class SimDisk {
  readonly deps: SimDiskDeps;
  readonly stores = new Map<StoreId, StoreContent>();
  /** The store named by `current`. */
  current: StoreId | null = null;
  /** For rule Clear. */
  clearedOf: PairId | undefined;
  readonly setAside: { storeId: StoreId; why: string }[] = [];
  readonly cutTails: CutTail[] = [];
  /** The number of the process that uses this disk. Ports of earlier processes no longer work. */
  #run = 1;
  #slowness = 1;
  #isHeld = false;
  #isFull = false;
  /** The server has looked at the free space since it was last limited, and before it was gone. */
  #isLimitSeen = true;
  /** Maximum size of the stores in bytes; null for no limit. */
  #size: number | null = null;
  #failsNext = false;
  #failsNextWrite = false;
  /** Operations in progress, in the order of their requests. */
  #pending: DiskOperation[] = [];
  /** What happens when a disk that hangs continues. */
  #ready: (() => void)[] = [];

  constructor(deps: SimDiskDeps) {
    this.deps = deps;
  }

  get run(): number {
    return this.#run;
  }

  /**
   * Handles the death of the process. Everything that it has written is still there, synced or not, because
   * the system has it in its page cache.
   */
  crash(): void {
    this.#run += 1;
    const happened = this.below(this.#pending.length + 1);
    for (const operation of this.#pending.slice(0, happened)) operation.effect();
    this.#pending = [];
    this.#ready = [];
    this.#isHeld = false;
    this.#failsNext = false;
    this.#failsNextWrite = false;
  }

  /** Handles a power failure. Appends that were not synced are lost from some entry on. */
  powerLoss(): void {
    this.crash();
    for (const { journal } of this.stores.values()) journal.loseUnsynced((n) => this.below(n));
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.crash();
    this.stores.clear();
    this.current = null;
    this.clearedOf = undefined;
  }

  /** Like `lockstep clear`. */
  clear(): void {
    const pair = this.current === null ? null : this.contentOf(this.current).identity.pairId;
    this.wipe();
    this.clearedOf = pair ?? undefined;
  }

  /** Replaces the disk with an image of another machine's disk, which may be in use. */
  cloneFrom(other: SimDisk): void {
    this.wipe();
    this.current = other.current;
    for (const [id, { journal, state, ...files }] of other.stores)
      this.stores.set(id, { ...files, journal: journal.image(), state: state.image() });
  }

  /** Makes the next sync fail. The data of an append can still be read, but is not on the physical disk. */
  failNextSync(): void {
    this.#failsNext = true;
  }

  /** Makes the next append fail before its sync. Part of it may have been written. */
  failNextWrite(): void {
    this.#failsNextWrite = true;
  }

  /** Leaves no free space. */
  fill(): void {
    this.#isFull = true;
  }

  restoreSpace(): void {
    this.#isFull = false;
    this.#size = null;
  }

  /** Limits the growth of the stores. A server that monitors its space never reaches this limit. */
  limitSpace(bytes: number): void {
    this.#size = this.#used() + bytes;
    this.#isLimitSeen = false;
  }

  get space(): DiskSpace {
    this.#isLimitSeen ||= !this.#isUsedUp;
    const total = this.#size ?? ENDLESS;
    const free = this.#isFull ? 0 : total - (this.#size === null ? 0 : this.#used());
    return { place: 'the simulated disk', free, reusable: 0, total };
  }

  /** From now on, every operation takes `times` as long as at first. */
  slow(times: number): void {
    this.#slowness = times;
  }

  /** Ends `failNextSync`, `failNextWrite` and `fill`. */
  clearFaults(): void {
    this.#failsNext = false;
    this.#failsNextWrite = false;
    this.restoreSpace();
  }

  /** Makes the disk hang: nothing becomes durable until `releaseSyncs`. */
  holdSyncs(): void {
    this.#isHeld = true;
  }

  releaseSyncs(): void {
    this.#isHeld = false;
    const ready = this.#ready;
    this.#ready = [];
    for (const finish of ready) finish();
  }

  /** Runs `effect` and makes it durable. Never settles if the process has died. */
  commit(run: number, effect: () => void, { needsSpace } = { needsSpace: true }): Promise<void> {
    return new Promise((resolve, reject) => {
      if (run !== this.#run) return;
      const operation: DiskOperation = { effect, needsSpace, done: resolve, failed: reject };
      this.#pending.push(operation);
      this.#afterSync(run, () => this.#finish(operation));
    });
  }

  /** Takes as long as `commit`, but leaves the failures to the operations that have something to lose. */
  testWrite(run: number): Promise<void> {
    return new Promise((resolve) => this.#afterSync(run, resolve));
  }

  #afterSync(run: number, finish: () => void): void {
    this.#after(run, () => (this.#isHeld ? void this.#ready.push(finish) : finish()));
  }

  /** Resolves when the disk has had time to write, but not to sync. Rejects if it can't write. */
  async write(run: number): Promise<void> {
    await this.delay(run);
    if (this.#isFull) throw new JournalError(DISK_FAILURES.full);
    if (this.#isUsedUp) throw this.#usedUpError();
    if (!this.#failsNextWrite) return;
    this.#failsNextWrite = false;
    throw new JournalError(DISK_FAILURES.write);
  }

  /** Resolves when the disk has had time for an operation that need not be durable. */
  delay(run: number): Promise<void> {
    return new Promise((resolve) => this.#after(run, resolve));
  }

  /** Flips a bit in an old segment of the current journal. Returns false if there is none. */
  corruptJournal(): boolean {
    return (
      this.current !== null &&
      this.contentOf(this.current).journal.corruptEntry((n) => this.below(n)) !== null
    );
  }

  /** True if bytes of the present store have changed. */
  get hasRot(): boolean {
    const content = this.current === null ? null : this.contentOf(this.current);
    if (content === null) return false;
    const { state, journal } = content;
    return state.rotten.size > 0 || state.brokenRange !== null || journal.isDamaged;
  }

  contentOf(id: StoreId): StoreContent {
    const content = this.stores.get(id);
    assert(content !== undefined, `the store ${id} is gone`);
    return content;
  }

  #finish(operation: DiskOperation): void {
    this.#pending = this.#pending.filter((other) => other !== operation);
    if (this.#isFull && operation.needsSpace) return operation.failed(new JournalError(DISK_FAILURES.full));
    if (this.#isUsedUp && operation.needsSpace) return operation.failed(this.#usedUpError());
    if (this.#failsNext) {
      this.#failsNext = false;
      // The system now considers its pages clean. It will never write them, and no later sync reports this.
      for (const { journal } of this.stores.values()) journal.losePages();
      return operation.failed(new JournalError(DISK_FAILURES.sync));
    }
    operation.effect();
    operation.done();
  }

  /** No server can foresee what another program takes between its check and its write. */
  #usedUpError(): JournalError {
    return new JournalError(this.#isLimitSeen ? DISK_FAILURES.usedUp : DISK_FAILURES.full);
  }

  get #isUsedUp(): boolean {
    return this.#size !== null && this.#used() > this.#size;
  }

  #used(): number {
    return [...this.stores.values()].reduce(
      (sum, { journal, state }) => sum + journal.bytes + state.bytes,
      0,
    );
  }

  #after(run: number, action: () => void): void {
    this.deps.clock.after(this.deps.latencyMs * this.#slowness, () => {
      if (run === this.#run) action();
    });
  }

  /** Returns an integer from 0 to `n` - 1. */
  below(n: number): number {
    return Math.floor(this.deps.random.unit() * n);
  }
}
