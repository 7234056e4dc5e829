/**
 * Files that were set aside because they were replaced or removed, with a directory for each installation. Files
 * that came from the other server are deleted when they are too old or take too much space. Files that were
 * created or changed on this server are deleted only when they are too old.
 */
import { dirname, join } from 'node:path';
import { nullIfMissing, type Clock } from '../../base/index.ts';
import type { Aside, Content, SetAside } from '../../ports/index.ts';
import { chmod, lstat, mkdir, readdir, rm } from '../side/index.ts';
import { contentOf, seenOf } from './contents.ts';

export type AsideFilesParts = Readonly<{
  directory: string;
  asideTimeMs: number;
  asideSizeMax: number;
  clock: Clock;
}>;

export class AsideFiles {
  readonly #parts: AsideFilesParts;

  constructor(parts: AsideFilesParts) {
    this.#parts = parts;
  }

  /** Returns a new path for a file to set aside. */
  async placeFor(path: string, { batch, former }: Aside): Promise<string> {
    const place = join(this.#parts.directory, `${batch}-${former ?? 'foreign'}`, path);
    await privateFolder(this.#parts.directory);
    await mkdir(dirname(place), { recursive: true });
    await rm(place, { recursive: true, force: true });
    return place;
  }

  async all(): Promise<SetAside[]> {
    const found: SetAside[] = [];
    for (const batch of (await this.#batches()).reverse()) {
      const [, former] = /-(known|foreign)$/.exec(batch) ?? [];
      for await (const { path, size, rights } of this.#below(batch))
        found.push({
          path,
          batch,
          former: former === 'foreign' ? former : 'known',
          at: timeOf(batch),
          size,
          rights,
        });
    }
    return found;
  }

  read(batch: string, path: string): Promise<Content> {
    return contentOf(join(this.#parts.directory, batch, path));
  }

  async tidy(): Promise<void> {
    const { directory, asideTimeMs, asideSizeMax, clock } = this.#parts;
    let bytes = 0;
    for (const batch of (await this.#batches()).reverse()) {
      const isOld = clock.wall() - timeOf(batch) > asideTimeMs;
      if (!isOld && batch.endsWith('-foreign')) continue;
      if (!isOld) for await (const { size } of this.#below(batch)) bytes += size;
      if (isOld || bytes > asideSizeMax) await rm(join(directory, batch), { recursive: true, force: true });
    }
  }

  /** Oldest first. */
  async #batches(): Promise<string[]> {
    return ((await readdir(this.#parts.directory).catch(nullIfMissing)) ?? []).sort();
  }

  async *#below(batch: string): AsyncGenerator<Pick<SetAside, 'path' | 'size' | 'rights'>> {
    const top = join(this.#parts.directory, batch);
    const folders = [''];
    for (let folder = folders.pop(); folder !== undefined; folder = folders.pop())
      for (const name of await readdir(join(top, folder))) {
        const path = join(folder, name);
        const found = await lstat(join(top, path), { bigint: true });
        if (found.isDirectory()) folders.push(path);
        else yield { path, ...seenOf(found) };
      }
  }
}

/**
 * Creates a directory that only this server's user can read. New files and those set aside lie outside the
 * directory whose permissions protect them.
 */
export async function privateFolder(path: string): Promise<void> {
  await mkdir(path, { recursive: true, mode: 0o700 });
  await chmod(path, 0o700);
}

/** For example `20261218T103000123Z-known`. */
function timeOf(batch: string): number {
  const text = batch.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)(\d{3})Z.*$/, '$1-$2-$3T$4:$5:$6.$7Z');
  return Date.parse(text) || 0;
}
