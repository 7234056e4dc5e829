/**
 * Keeps a follower from repeating a full synchronisation that can't succeed: it compares the sizes first, pauses longer
 * after each failure, and names the obstacle. A damaged store that can still follow stays in the record meanwhile.
 * Source: PROTOCOL.md §2 Repair, §5.
 */
import { bytesText, type Clock } from '../../base/index.ts';
import { mayHaveMessages } from '../../core/pair/index.ts';
import type { Replica } from './replica.ts';

const PAUSE_MS = { first: 2_000, most: 300_000 };
const POLL_MS = 500;
/** For the new journal, and because a copy is not packed exactly like its source. */
const SPARE = { fraction: 0.1, bytesMax: 256 * 1024 * 1024 };

/** `needs`: the free space for another attempt, if that is the obstacle. `isStoreInTheWay`: its space would be enough. */
export type CopyObstacle = Readonly<{
  why: string;
  needs: number | null;
  isStoreInTheWay: boolean;
  isBug?: boolean;
}>;

export const failedCopy = (why: string, isBug = false): CopyObstacle => ({
  why,
  needs: null,
  isStoreInTheWay: false,
  isBug,
});

/**
 * The last full synchronisation. `repairFailed`: this store had asked for it, and can do without. `unchecked`: it is
 * installed, and no check has ended since.
 */
type LastCopy = 'none' | 'failed' | 'repairFailed' | 'unchecked';

export class CopyAttempts {
  /** Why the last attempt failed; null if there was none since this store was last in sync. */
  obstacle: CopyObstacle | null = null;
  readonly #replica: Replica;
  readonly #clock: Clock;
  #last: LastCopy = 'none';
  /** Whether a copy would fit beside the damaged store; null until that is known. */
  #fits: boolean | null = null;
  /** The size of the last snapshot that did not fit. */
  #refusedBytes = 0;
  #failures = 0;
  #retryAt = 0;
  /** The last of the entries that have failed soon after each other, and the pause before its copy. */
  #halt = { at: -Infinity, pauseMs: 0 };
  #onRemoval: ((whyNot: string | null) => void) | null = null;

  constructor(replica: Replica, clock: Clock) {
    this.#replica = replica;
    this.#clock = clock;
  }

  /** True if a damaged store should leave the record now, to be replaced. */
  get mayRepair(): boolean {
    return this.#onRemoval !== null || (this.#fits === true && this.#clock.now() >= this.#retryAt);
  }

  /** Updates `mayRepair` and `obstacle`. Call this regularly, and when damage is found, but not during a copy. */
  async review(): Promise<void> {
    const { integrity, store } = this.#replica;
    if (!integrity.isDamaged) {
      this.#fits = null;
      if (this.#last !== 'failed') this.obstacle = null;
      return;
    }
    if (this.#last === 'unchecked')
      this.failed(
        failedCopy(
          integrity.isOnlyBug
            ? 'the bug has come back after the last copy'
            : "the last copy of the other server's store was damaged too",
          integrity.isOnlyBug,
        ),
        true,
      );
    if (!integrity.canFollow || this.#last === 'failed') return void (this.#fits = true);
    // Both stores have the same content, so this one shows the size of the copy.
    const lack = await this.lackOfSpace(Math.max(store.state.usedBytes, this.#refusedBytes));
    if (store !== this.#replica.store) return;
    this.#fits = lack === null;
    if (lack !== null || this.#last === 'none') this.obstacle = lack;
  }

  /** Resolves when this store may join. It waits for the next attempt, unless it can follow without a copy. */
  async due(isStopped: () => boolean): Promise<void> {
    if (this.#last !== 'failed' && this.#replica.integrity.canFollow) return;
    const retryAt = (): number => Math.max(this.#retryAt, this.#halt.at + this.#halt.pauseMs);
    while (this.#clock.now() < retryAt() && this.#onRemoval === null && !isStopped()) {
      const needs = this.obstacle?.needs ?? null;
      if (needs !== null && ((await this.#replica.store.diskSpace())?.free ?? 0) >= needs) return;
      await new Promise<void>((resolve) => this.#clock.after(POLL_MS, resolve));
    }
  }

  /** Returns null if the announced snapshot fits beside the present store. */
  async obstacleTo(bytes: number): Promise<CopyObstacle | null> {
    const lack = await this.lackOfSpace(bytes);
    this.#refusedBytes = lack === null ? 0 : bytes;
    return lack;
  }

  /** Returns null if a copy of this size fits beside the store. */
  async lackOfSpace(bytes: number, what = 'a full synchronisation'): Promise<CopyObstacle | null> {
    const { store } = this.#replica;
    const needs = Math.ceil(bytes + Math.min(bytes * SPARE.fraction, SPARE.bytesMax));
    const disk = await store.diskSpace();
    if (disk === null || disk.free >= needs) return null;
    const own = await store.sizeOnDisk();
    const isStoreInTheWay = disk.free + own >= needs && mayHaveMessages(this.#replica.view());
    const where = isStoreInTheWay
      ? `beside the ${this.#replica.integrity.isDamaged ? 'damaged' : 'outdated'} store ${disk.place} (${bytesText(own)})`
      : `at ${disk.place}`;
    return {
      why: `${what} needs ${bytesText(needs)}, and only ${bytesText(disk.free)} are free ${where}`,
      needs,
      isStoreInTheWay,
    };
  }

  /** `isRepair`: this store has asked for the copy. */
  failed(obstacle: CopyObstacle, isRepair: boolean): void {
    this.#last = isRepair ? 'repairFailed' : 'failed';
    this.obstacle = obstacle;
    this.#retryAt = this.#clock.now() + Math.min(PAUSE_MS.first * 2 ** this.#failures++, PAUSE_MS.most);
  }

  /** An entry has failed (rule Halt). If that keeps happening, each copy is whole, and still does not help for long. */
  halted(): void {
    const [at, last] = [this.#clock.now(), this.#halt];
    const isRepeat = at - last.at < 2 * PAUSE_MS.most;
    this.#halt = {
      at,
      pauseMs: isRepeat ? Math.min(Math.max(2 * last.pauseMs, PAUSE_MS.first), PAUSE_MS.most) : 0,
    };
  }

  /** A full synchronisation has replaced the store. */
  installed(): void {
    this.obstacle = this.#fits = null;
    this.#last = 'unchecked';
    this.#retryAt = 0;
  }

  /** The store has caught up from the journal. */
  followed(): void {
    if (this.#last !== 'failed') return;
    this.#last = 'repairFailed';
    if (this.#replica.integrity.isDamaged) return;
    this.obstacle = null;
    this.foundWhole();
  }

  /** A check has found the store whole, so the pauses begin again. */
  foundWhole(): void {
    if (this.#last === 'failed') return;
    this.#last = 'none';
    this.#failures = this.#retryAt = this.#refusedBytes = 0;
  }

  /** Lets the next attempt remove the present store first. Null withdraws the request. */
  requestRemoval(done: ((whyNot: string | null) => void) | null): void {
    this.#onRemoval = done;
  }

  takeRemoval(): ((whyNot: string | null) => void) | null {
    const done = this.#onRemoval;
    this.#onRemoval = null;
    return done;
  }
}
