/**
 * Files that were set aside because they were replaced or removed, with a directory for each installation. Files
 * that came from the other server are deleted when they are too old or take too much space. Files that were
 * created or changed on this server are deleted only when they are too old.
 */
import { dirname, join } from 'node:path';
import { nullIfMissing, type Clock } from '../../../base/index.ts';
import type { AsideTarget, FileContent, SetAsideFile } from '../ports.ts';
import { chmod, lstat, mkdir, readdir, rm } from '../../../io/side-process/index.ts';
import { readContent, fileStatOf } from './contents.ts';

export type AsideFilesDeps = Readonly<{
  directory: string;
  asideTimeMs: number;
  asideSizeMax: number;
  clock: Clock;
}>;

export class AsideFiles {
  readonly #deps: AsideFilesDeps;

  constructor(deps: AsideFilesDeps) {
    this.#deps = deps;
  }

  /** Returns a new path for a file to set aside. */
  async pathFor(path: string, { batch, former }: AsideTarget): Promise<string> {
    const target = join(this.#deps.directory, `${batch}-${former ?? 'foreign'}`, path);
    await ensurePrivateDirectory(this.#deps.directory);
    await mkdir(dirname(target), { recursive: true });
    await rm(target, { recursive: true, force: true });
    return target;
  }

  async all(): Promise<SetAsideFile[]> {
    const found: SetAsideFile[] = [];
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

  read(batch: string, path: string): Promise<FileContent> {
    return readContent(join(this.#deps.directory, batch, path));
  }

  async cleanUp(): Promise<void> {
    const { directory, asideTimeMs, asideSizeMax, clock } = this.#deps;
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
    return ((await readdir(this.#deps.directory).catch(nullIfMissing)) ?? []).sort();
  }

  async *#below(batch: string): AsyncGenerator<Pick<SetAsideFile, 'path' | 'size' | 'rights'>> {
    const top = join(this.#deps.directory, batch);
    const directories = [''];
    for (let directory = directories.pop(); directory !== undefined; directory = directories.pop())
      for (const name of await readdir(join(top, directory))) {
        const path = join(directory, name);
        const found = await lstat(join(top, path), { bigint: true });
        if (found.isDirectory()) directories.push(path);
        else yield { path, ...fileStatOf(found) };
      }
  }
}

/**
 * Creates a directory that only this server's user can read. New files and those set aside lie outside the
 * directory whose permissions protect them.
 */
export async function ensurePrivateDirectory(path: string): Promise<void> {
  await mkdir(path, { recursive: true, mode: 0o700 });
  await chmod(path, 0o700);
}

/** For example `20261218T103000123Z-known`. */
function timeOf(batch: string): number {
  const text = batch.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)(\d{3})Z.*$/, '$1-$2-$3T$4:$5:$6.$7Z');
  return Date.parse(text) || 0;
}
