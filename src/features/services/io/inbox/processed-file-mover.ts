/**
 * Moves files that a service has processed to `done` or `failed`, which may be on another disk. A file that
 * can't be moved there must not be processed again. It is kept in Lockstep's own directory and moved later.
 */
import { randomUUID } from 'node:crypto';
import { extname, join } from 'node:path';
import { nullIfMissing } from '../../../../base/index.ts';
import { link, lstat, mkdir, readdir, rename, rm } from '../../../../io/side-process/index.ts';
import { errorCodeText, copyDurably } from '../../../repositories/io/index.ts';
import type { FileGrowthWatcher } from './file-growth-watcher.ts';

export type ProcessedDirectory = 'done' | 'failed';
const PROCESSED_DIRECTORIES: readonly ProcessedDirectory[] = ['done', 'failed'];

/** The limit for file names on almost every disk. */
const NAME_BYTES_MAX = 255;
/** Longer suffixes don't count as extensions. */
const EXTENSION_MAX = 16;
/** Pause between two attempts to move the kept files. */
const RETRY_MS = 60_000;

export class ProcessedFileMover {
  readonly #directory: string;
  readonly #growthWatcher: FileGrowthWatcher;
  /** Time of the next attempt to move kept files; null if there are none. After a start there may be some. */
  #retryAt: number | null = -Infinity;

  constructor(directory: string, growthWatcher: FileGrowthWatcher) {
    this.#directory = directory;
    this.#growthWatcher = growthWatcher;
  }

  /**
   * Moves a file without overwriting any other. Returns null if that worked, otherwise the reason why the
   * file is kept for later.
   */
  async put(path: string, name: string, where: ProcessedDirectory): Promise<string | null> {
    try {
      await this.#move(path, name, where);
      return null;
    } catch (failure) {
      const kept = this.#kept(where);
      await this.#move(path, name, where, kept);
      this.#retryAt ??= performance.now() + RETRY_MS;
      return `${name} can't be moved to the directory \`${where}\` (${errorCodeText(failure)}). It is kept in ${kept} until it can be moved`;
    }
  }

  /** Retries the files that could not be moved before. */
  async retry(): Promise<void> {
    if (this.#retryAt === null || performance.now() < this.#retryAt) return;
    this.#retryAt = null;
    for (const where of PROCESSED_DIRECTORIES)
      for (const name of (await readdir(this.#kept(where)).catch(nullIfMissing)) ?? [])
        await this.#move(join(this.#kept(where), name), name, where).catch(() => {
          this.#retryAt = performance.now() + RETRY_MS;
        });
  }

  async #move(
    path: string,
    name: string,
    where: ProcessedDirectory,
    directory = join(this.#directory, where),
  ): Promise<void> {
    const found = await lstat(path).catch(nullIfMissing);
    // Another server has taken the file in the meantime.
    if (found === null) return;
    const { target, isCopy } = await moveInto(directory, path, name);
    if (isCopy) await this.#growthWatcher.watchOriginal(path, name, found.size);
    else if (where === 'done') await this.#growthWatcher.watch(target, name, found.size);
  }

  #kept(where: ProcessedDirectory): string {
    return join(this.#directory, '.lockstep', where);
  }
}

/**
 * Moves a file into the directory and returns its new path. If the directory is on another disk, the file is
 * copied and the original stays.
 */
export async function moveInto(
  directory: string,
  path: string,
  name: string,
): Promise<Readonly<{ target: string; isCopy: boolean }>> {
  await mkdir(directory, { recursive: true });
  try {
    return { target: await moveWithinDisk(directory, path, name), isCopy: false };
  } catch (error) {
    if (errorCodeText(error) !== 'EXDEV') throw error;
  }
  const part = join(directory, `.lockstep-${randomUUID()}.part`);
  try {
    await copyDurably(path, part);
    return { target: await moveWithinDisk(directory, part, name), isCopy: true };
  } finally {
    await rm(part, { force: true });
  }
}

/** Moves the file within its disk. */
async function moveWithinDisk(directory: string, path: string, name: string): Promise<string> {
  const target = join(directory, await freeName(directory, name));
  try {
    // If another file has just taken the name, a link fails. A rename would replace that file.
    await link(path, target);
  } catch (error) {
    if (errorCodeText(error) === 'EEXIST') return moveWithinDisk(directory, path, name);
    // Some disks have no links, and the system refuses links to files of other users.
    await rename(path, target);
    return target;
  }
  await rm(path, { force: true });
  return target;
}

/**
 * Returns the name itself, or the name with a number. Even if thousands of files share the name, a few checks
 * find a free one.
 */
async function freeName(directory: string, name: string): Promise<string> {
  const numbered = (number: number): string => truncateFileName(name, number === 0 ? '' : `.${number}`);
  const isTaken = async (number: number): Promise<boolean> =>
    (await lstat(join(directory, numbered(number))).catch(nullIfMissing)) !== null;
  if (!(await isTaken(0))) return numbered(0);
  let [taken, free] = [0, 1];
  while (await isTaken(free)) [taken, free] = [free, free * 2];
  while (free - taken > 1) {
    const middle = Math.floor((taken + free) / 2);
    if (await isTaken(middle)) taken = middle;
    else free = middle;
  }
  return numbered(free);
}

/** Shortens the name to what a disk allows, and keeps its extension and `end`. */
export function truncateFileName(name: string, end = ''): string {
  const found = extname(name);
  const extension = found.length > EXTENSION_MAX ? '' : found;
  const stem = Array.from(name.slice(0, name.length - extension.length));
  while (Buffer.byteLength(stem.join('') + extension + end) > NAME_BYTES_MAX) stem.pop();
  return stem.join('') + extension + end;
}
