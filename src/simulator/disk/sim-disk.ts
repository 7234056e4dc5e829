/**
 * A server's disk, in memory. It knows what was written, what of it is durable, and what happens to the rest
 * if the process dies or the power fails. Every operation takes some time on the given clock. An operation
 * that was in progress at a crash may or may not have happened, at random. Its promise never settles, because
 * the process that waited for it is gone. Source: PROTOCOL.md §1, §2 Ack, Tail; REASONS.md A6.
 */
import { assert, type Clock, type Random } from '../../base/index.ts';
import type { StoreFormats, StoreId } from '../../core/pair/index.ts';
import { type CutTail, type Identity, JournalFailure, type Room } from '../../ports/index.ts';
import { DISK_FAILURES } from './failures.ts';
import type { JournalContent } from './journal-content.ts';
import type { StateContent } from './state-content.ts';

/** The contents of a store directory. */
export type StoreContent = {
  identity: Identity;
  uses: StoreFormats;
  /** Replaced if it is found damaged. */
  journal: JournalContent;
  readonly state: StateContent;
};

export type SimDiskParts = Readonly<{
  clock: Clock;
  random: Random;
  /** Returns the duration of an operation. */
  latencyMs: number;
  /** Sizes in bytes, as in the journal options with the same names. */
  journal: Readonly<{ segmentSize: number; retain: number }>;
}>;

type Act = {
  readonly effect: () => void;
  /** Operations that need no space also work on a full disk. */
  readonly needsRoom: boolean;
  readonly done: () => void;
  readonly failed: (why: Error) => void;
};

const ENDLESS = 1e12;

export class SimDisk {
  readonly parts: SimDiskParts;
  readonly stores = new Map<StoreId, StoreContent>();
  /** The store named by `current`. */
  current: StoreId | null = null;
  readonly keptAside: { storeId: StoreId; why: string }[] = [];
  readonly cutTails: CutTail[] = [];
  /** The number of the process that uses this disk. Ports of earlier processes no longer work. */
  #run = 1;
  #slowness = 1;
  #isHeld = false;
  #isFull = false;
  /** Maximum size of the stores in bytes; null for no limit. */
  #size: number | null = null;
  #failsNext = false;
  #failsNextWrite = false;
  /** Operations in progress, in the order of their requests. */
  #pending: Act[] = [];
  #ready: Act[] = [];

  constructor(parts: SimDiskParts) {
    this.parts = parts;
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
    for (const act of this.#pending.slice(0, happened)) act.effect();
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
  }

  /** Replaces the disk with an image of another machine's disk, which may be in use. */
  becomesImageOf(other: SimDisk): void {
    this.wipe();
    this.current = other.current;
    for (const [id, { identity, uses, journal, state }] of other.stores)
      this.stores.set(id, { identity, uses, journal: journal.image(), state: state.image() });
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

  makeRoom(): void {
    this.#isFull = false;
    this.#size = null;
  }

  /** Limits the growth of the stores. A server that monitors its space never reaches this limit. */
  leave(bytes: number): void {
    this.#size = this.#used() + bytes;
  }

  get room(): Room {
    const total = this.#size ?? ENDLESS;
    const free = this.#isFull ? 0 : total - (this.#size === null ? 0 : this.#used());
    return { place: 'the simulated disk', free, reusable: 0, total };
  }

  /** From now on, every operation takes `times` as long as at first. */
  slow(times: number): void {
    this.#slowness = times;
  }

  /** Ends `failNextSync`, `failNextWrite` and `fill`. */
  failsNoMore(): void {
    this.#failsNext = false;
    this.#failsNextWrite = false;
    this.makeRoom();
  }

  /** Makes the disk hang: nothing becomes durable until `releaseSyncs`. */
  holdSyncs(): void {
    this.#isHeld = true;
  }

  releaseSyncs(): void {
    this.#isHeld = false;
    const ready = this.#ready;
    this.#ready = [];
    for (const act of ready) this.#finish(act);
  }

  /** Runs `effect` and makes it durable. Never settles if the process has died. */
  commit(run: number, effect: () => void, { needsRoom } = { needsRoom: true }): Promise<void> {
    return new Promise((resolve, reject) => {
      if (run !== this.#run) return;
      const act: Act = { effect, needsRoom, done: resolve, failed: reject };
      this.#pending.push(act);
      this.#after(run, () => (this.#isHeld ? void this.#ready.push(act) : this.#finish(act)));
    });
  }

  /** Resolves when the disk has had time to write, but not to sync. Rejects if it can't write. */
  async write(run: number): Promise<void> {
    await this.pass(run);
    if (this.#isFull) throw new JournalFailure(DISK_FAILURES.full);
    if (this.#isUsedUp) throw new JournalFailure(DISK_FAILURES.usedUp);
    if (!this.#failsNextWrite) return;
    this.#failsNextWrite = false;
    throw new JournalFailure(DISK_FAILURES.write);
  }

  /** Resolves when the disk has had time for an operation that need not be durable. */
  pass(run: number): Promise<void> {
    return new Promise((resolve) => this.#after(run, resolve));
  }

  /** Flips a bit in an old segment of the current journal. Returns false if there is none. */
  rot(): boolean {
    return this.current !== null && this.contentOf(this.current).journal.rot((n) => this.below(n)) !== null;
  }

  contentOf(id: StoreId): StoreContent {
    const content = this.stores.get(id);
    assert(content !== undefined, `the store ${id} is gone`);
    return content;
  }

  #finish(act: Act): void {
    this.#pending = this.#pending.filter((other) => other !== act);
    if (this.#isFull && act.needsRoom) return act.failed(new JournalFailure(DISK_FAILURES.full));
    if (this.#isUsedUp && act.needsRoom) return act.failed(new JournalFailure(DISK_FAILURES.usedUp));
    if (this.#failsNext) {
      this.#failsNext = false;
      // The system now considers its pages clean. It will never write them, and no later sync reports this.
      for (const { journal } of this.stores.values()) journal.losePages();
      return act.failed(new JournalFailure(DISK_FAILURES.sync));
    }
    act.effect();
    act.done();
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

  #after(run: number, act: () => void): void {
    this.parts.clock.after(this.parts.latencyMs * this.#slowness, () => {
      if (run === this.#run) act();
    });
  }

  /** Returns an integer from 0 to `n` - 1. */
  below(n: number): number {
    return Math.floor(this.parts.random.unit() * n);
  }
}
