/**
 * Keeps a follower from repeating a full synchronisation that can't succeed: it compares the sizes first, pauses longer
 * after each failure, and names the obstacle. Source: PROTOCOL.md §5.
 */
import { bytesText, type Clock } from '../../base/index.ts';
import { mayHaveMessages } from '../../core/pair/index.ts';
import type { Replica } from './replica.ts';

const PAUSE_MS = { first: 2_000, most: 300_000 };
const POLL_MS = 500;
/** For the new journal, and because a copy is not packed exactly like its source. */
const SPARE = { fraction: 0.1, bytesMax: 256 * 1024 * 1024 };

/** `needs`: the free space for another attempt, if that is the obstacle. `isStoreInTheWay`: its space would be enough. */
export type CopyObstacle = Readonly<{ why: string; needs: number | null; isStoreInTheWay: boolean }>;

export class CopyAttempts {
  /** Why the last attempt failed; null if there was none since this store was last in sync. */
  obstacle: CopyObstacle | null = null;
  readonly #replica: Replica;
  readonly #clock: Clock;
  #failures = 0;
  #retryAt = 0;
  #onRemoval: ((whyNot: string | null) => void) | null = null;

  constructor(replica: Replica, clock: Clock) {
    this.#replica = replica;
    this.#clock = clock;
  }

  /** Resolves when the next attempt is due. That is sooner if its obstacle is gone. */
  async due(isStopped: () => boolean): Promise<void> {
    while (this.#clock.now() < this.#retryAt && this.#onRemoval === null && !isStopped()) {
      const needs = this.obstacle?.needs ?? null;
      if (needs !== null && ((await this.#replica.store.diskSpace())?.free ?? 0) >= needs) return;
      await new Promise<void>((resolve) => this.#clock.after(POLL_MS, resolve));
    }
  }

  /** Returns null if a snapshot of this size fits beside the present store. */
  async lackOfSpace(bytes: number): Promise<CopyObstacle | null> {
    const { store } = this.#replica;
    const needs = Math.ceil(bytes + Math.min(bytes * SPARE.fraction, SPARE.bytesMax));
    const disk = await store.diskSpace();
    if (disk === null || disk.free >= needs) return null;
    const own = await store.sizeOnDisk();
    const isStoreInTheWay = disk.free + own >= needs && mayHaveMessages(this.#replica.view());
    const where = isStoreInTheWay
      ? `beside the outdated store ${disk.place} (${bytesText(own)})`
      : `at ${disk.place}`;
    return {
      why: `a full synchronisation needs ${bytesText(needs)}, and only ${bytesText(disk.free)} are free ${where}`,
      needs,
      isStoreInTheWay,
    };
  }

  failed(obstacle: CopyObstacle): void {
    this.obstacle = obstacle;
    this.#retryAt = this.#clock.now() + Math.min(PAUSE_MS.first * 2 ** this.#failures++, PAUSE_MS.most);
  }

  succeeded(): void {
    this.obstacle = null;
    this.#failures = this.#retryAt = 0;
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
