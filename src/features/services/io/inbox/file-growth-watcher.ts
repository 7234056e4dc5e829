/**
 * Watches files that a service has processed for growth. A program may still have had such a file open, and
 * nothing shows that. If the file grows, the service gets it again, complete.
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { nullIfMissing } from '../../../../base/index.ts';
import { isBeingWritten, lstat, mkdir, readdir, rename, rm } from '../../../../io/side-process/index.ts';

/** How long files are watched, and how many of the latest ones. */
const WATCHED_MS = 600_000;
const WATCHED = 100;
const POLL_MS = 2_000;
/** A program that constantly writes to its own files must not receive them again indefinitely. */
const REDELIVERIES_MAX = 3;

type Watched = Readonly<{
  name: string;
  inode: number;
  sizeBytes: number;
  /** The file's new size, and since when it has had it. */
  grown: Readonly<{ sizeBytes: number; since: number }> | null;
  until: number;
}>;

export class FileGrowthWatcher {
  readonly #settleMs: number;
  /** Originals of files that were copied to another disk. Each is removed when it is no longer watched. */
  readonly #originals: string;
  readonly #watched = new Map<string, Watched>();
  /** How often each file was returned again, by inode. */
  readonly #redeliveries = new Map<number, number>();
  #nextPollAt = 0;

  constructor(directory: string, settleMs: number) {
    this.#settleMs = settleMs;
    this.#originals = join(directory, '.lockstep', 'originals');
  }

  /** `sizeBytes`: the size of the file when it was processed. */
  async watch(path: string, name: string, sizeBytes: number): Promise<void> {
    const found = await lstat(path).catch(() => null);
    if (found === null || (this.#redeliveries.get(found.ino) ?? 0) >= REDELIVERIES_MAX) return;
    const until = performance.now() + WATCHED_MS;
    this.#watched.set(path, { name, inode: found.ino, sizeBytes, grown: null, until });
    const [oldest] = this.#watched.keys();
    if (this.#watched.size > WATCHED && oldest !== undefined) this.#watched.delete(oldest);
  }

  /**
   * Like `watch`, for a file that was copied to another disk. A writer that still has it open writes to the
   * original.
   */
  async watchOriginal(path: string, name: string, sizeBytes: number): Promise<void> {
    const original = join(this.#originals, randomUUID());
    await mkdir(this.#originals, { recursive: true });
    await rename(path, original).catch(nullIfMissing);
    await this.watch(original, name, sizeBytes);
    await this.#removeOriginals();
  }

  /** Returns a file that has grown and stopped changing, unless its name is taken, and stops watching it. */
  async next(taken: ReadonlySet<string>): Promise<Readonly<{ path: string; name: string }> | null> {
    const now = performance.now();
    if (now < this.#nextPollAt) return null;
    this.#nextPollAt = now + Math.min(POLL_MS, this.#settleMs);
    for (const [path, file] of this.#watched) {
      const found = await lstat(path).catch(() => null);
      if (found?.ino !== file.inode || (file.grown === null && now > file.until)) {
        this.#watched.delete(path);
        continue;
      }
      if (found.size <= file.sizeBytes || taken.has(file.name)) continue;
      if (file.grown?.sizeBytes !== found.size) {
        this.#watched.set(path, { ...file, grown: { sizeBytes: found.size, since: now } });
        continue;
      }
      if (now - file.grown.since < this.#settleMs || (await isBeingWritten(path))) continue;
      this.#watched.delete(path);
      if (this.#redeliveries.size > WATCHED) this.#redeliveries.clear();
      this.#redeliveries.set(file.inode, (this.#redeliveries.get(file.inode) ?? 0) + 1);
      return { path, name: file.name };
    }
    await this.#removeOriginals();
    return null;
  }

  async #removeOriginals(): Promise<void> {
    for (const name of (await readdir(this.#originals).catch(nullIfMissing)) ?? []) {
      const path = join(this.#originals, name);
      if (!this.#watched.has(path)) await rm(path, { force: true });
    }
  }
}
