/**
 * Implements the port `SyncedDirectory` on a disk. Lockstep keeps its own files inside the directory, so that it can
 * rename a file into place:
 *
 *     .lockstep/repository       the mark
 *     .lockstep/lists/<hash>     manifests of generations
 *     .lockstep/new/<hash>       contents held for an installation
 *     .lockstep/aside/<batch>/   files that were replaced or removed, under their paths
 */
import { createHash } from 'node:crypto';
import { dirname, join } from 'node:path';
import { nullIfMissing, type Cancel, type Clock } from '../../../base/index.ts';
import { LINK, OWN_DIRECTORY, type ManifestEntry, type FileStat, type ScanResult } from '../core/index.ts';
import type { AsideTarget, FileContent, SyncedDirectory, DirectoryMarker, SetAsideFile } from '../ports.ts';
import type { Bytes } from '../../../ports/index.ts';
import {
  access,
  chmod,
  link,
  lstat,
  mkdir,
  open,
  readdir,
  readFile,
  rename,
  rm,
  rmdir,
  statfs,
  symlink,
  syncDirectory,
  writeDurably,
  writeFile,
} from '../../../io/side-process/index.ts';
import { writeWithIncrementalSync } from '../../../io/system/index.ts';
import { AsideFiles, ensurePrivateDirectory } from './aside-files.ts';
import { errorCodeText, readContent, copyDurably, isNotFound, fileStatOf } from './contents.ts';
import { DirectoryScanner } from './directory-scanner.ts';
import type { DirectoryReader } from './blocking-reader.ts';
import { contentOfBytes, digestOfBytes, swappedForm, writeAndSync, type TextSwap } from './address-swap.ts';
import { DirectoryWatchers } from './directory-watchers.ts';

/** Number of files to sync in one request. Other repositories wait for it. */
const SYNCED = 50;

export type DiskDirectoryDeps = Readonly<{
  path: string;
  isIgnored: (path: string) => boolean;
  /**
   * Null if both servers have the same addresses in their files, or if the files here already have the form
   * that both servers know.
   */
  swap: TextSwap | null;
  /** A file outside the directory. It exists once this server has seen the directory's mark. */
  knownMarkerFile: string;
  scanIntervalMs: number;
  asideTimeMs: number;
  asideSizeMax: number;
  clock: Clock;
  reader: DirectoryReader;
  /** Called when the system stops reporting changes. */
  onWatchFailure: (why: string) => void;
}>;

export class DiskDirectory implements SyncedDirectory {
  readonly #deps: DiskDirectoryDeps;
  readonly #own: string;
  readonly #watchers: DirectoryWatchers;
  readonly #scanner: DirectoryScanner;
  #lastFullScanAt = -Infinity;
  readonly #aside: AsideFiles;
  /**
   * Reasons why files can't be read. The key is a file's fingerprint and permissions, because fixing the file
   * changes one of them. Every complete scan clears the reasons, because a new owner may change neither.
   */
  readonly #unreadable = new Map<string, string>();
  /** Directories in which names have changed since the last `flush`. */
  readonly #touched = new Set<string>();

  constructor(deps: DiskDirectoryDeps) {
    this.#deps = deps;
    this.#own = join(deps.path, OWN_DIRECTORY);
    this.#watchers = new DirectoryWatchers(deps);
    this.#scanner = new DirectoryScanner({
      ...deps,
      isSwapped: (path) => this.#isSwapped(path),
      unreadable: this.#unreadable,
      watchers: this.#watchers,
    });
    this.#aside = new AsideFiles({ ...deps, directory: join(this.#own, 'aside') });
  }

  async marker(): Promise<DirectoryMarker> {
    const { path, knownMarkerFile } = this.#deps;
    const text = await readFile(this.#markerFile, 'utf8').catch(nullIfMissing);
    if (text !== null) {
      await this.#remember();
      return JSON.parse(text) as DirectoryMarker; // Only this program writes the file.
    }
    const isKnown = await access(knownMarkerFile).then(() => true, nullIfMissing);
    if (isKnown === true)
      throw new Error(
        `${path} no longer has Lockstep's marker file. Check that its disk is mounted. Nothing is copied or removed. If this is a new, empty directory, resume with --new-folder`,
      );
    return this.#createMarker();
  }

  async renew(): Promise<void> {
    await rm(this.#deps.knownMarkerFile, { force: true });
    await this.marker();
  }

  async setMarker(marker: DirectoryMarker): Promise<void> {
    await writeDurably(this.#markerFile, JSON.stringify(marker));
  }

  async writeToken(token: string): Promise<void> {
    await writeFile(join(this.#own, 'word'), token);
  }

  token(): Promise<string | null> {
    return readFile(join(this.#own, 'word'), 'utf8').catch(nullIfMissing);
  }

  scan(isFull: boolean): Promise<ScanResult> {
    const now = this.#deps.clock.now();
    const isDue = now - this.#lastFullScanAt >= this.#deps.scanIntervalMs;
    if (isFull || isDue) {
      this.#lastFullScanAt = now;
      this.#unreadable.clear();
    }
    return this.#scanner.scan(isFull || isDue);
  }

  watch(changed: () => void): Cancel {
    return this.#watchers.start(changed);
  }

  async digest(path: string, stat: FileStat): Promise<string | null> {
    try {
      const digest = await this.#deps.reader.digest(join(this.#deps.path, path), stat);
      const other = digest === null ? null : await this.#otherForm(path, stat);
      return other === null ? digest : digestOfBytes(other);
    } catch (error) {
      if (isNotFound(error)) return null;
      this.#unreadable.set(`${stat.print} ${stat.rights}`, `it can't be read (${errorCodeText(error)})`);
      this.#watchers.markChanged(parentOf(path));
      return null;
    }
  }

  async read(path: string): Promise<FileContent> {
    const file = join(this.#deps.path, path);
    const other = await this.#otherForm(path, fileStatOf(await lstat(file, { bigint: true })));
    return other === null ? readContent(file) : contentOfBytes(other);
  }

  async storeManifest(text: Bytes): Promise<string> {
    const lists = join(this.#own, 'lists');
    await ensurePrivateDirectory(lists);
    const fresh = join(lists, 'fresh.part');
    const hash = await writeAndHash(fresh, text);
    await rename(fresh, join(lists, hash));
    await syncDirectory(lists);
    return hash;
  }

  async readManifest(hash: string): Promise<Bytes | null> {
    const content = await readContent(join(this.#own, 'lists', hash)).catch(nullIfMissing);
    return content?.bytes ?? null;
  }

  async stagedHashes(): Promise<ReadonlySet<string>> {
    return new Set((await readdir(this.#new).catch(nullIfMissing)) ?? []);
  }

  async stage(hash: string | null, bytes: Bytes): Promise<string | null> {
    await ensurePrivateDirectory(this.#new);
    const fresh = join(this.#new, `${hash ?? 'taken'}.part`);
    const found = await writeAndHash(fresh, bytes);
    const isRight = hash === null || found === hash;
    if (isRight) await rename(fresh, join(this.#new, found));
    else await rm(fresh, { force: true });
    this.#touched.add(this.#new);
    return isRight ? found : null;
  }

  readStaged(hash: string): Promise<FileContent | null> {
    return readContent(join(this.#new, hash)).catch(nullIfMissing);
  }

  async freeSpace(): Promise<number> {
    const { bavail, bsize } = await statfs(this.#deps.path);
    return bavail * bsize;
  }

  async install({ path, hash, rights }: ManifestEntry, aside: AsideTarget, isLast: boolean): Promise<string> {
    const target = join(this.#deps.path, path);
    await this.#makeParents(path);
    const held = join(this.#new, hash);
    const { size } = await lstat(held);
    const other = rights === LINK || !this.#isSwapped(path) ? null : await this.#formOf(held, size);
    const ready = rights === LINK || other !== null || !isLast ? `${held}.ready` : held;
    if (rights === LINK) {
      await rm(ready, { force: true });
      await symlink(await readFile(held, 'utf8'), ready);
    } else if (other !== null) await writeAndSync(ready, other);
    else if (!isLast) await copyDurably(held, ready);
    if (rights !== LINK) await this.#setPermissions(ready, rights);
    // A file may have appeared here in the meantime.
    if ((await lstat(target).catch(nullIfMissing)) !== null) {
      const kept = await this.#aside.pathFor(path, aside);
      // Both names exist for a moment, so that there is always a file at this path.
      await link(target, kept)
        .catch(() => rename(target, kept))
        .catch(nullIfMissing);
      this.#touched.add(dirname(kept));
    }
    await rename(ready, target);
    if (ready !== held && isLast) await rm(held, { force: true });
    this.#touched.add(dirname(target)).add(this.#new);
    this.#watchers.markChanged(parentOf(path));
    const { print: fingerprint } = fileStatOf(await lstat(target, { bigint: true }));
    return this.#isSwapped(path) ? `${fingerprint} swapped` : fingerprint;
  }

  async installDirectory({ path, rights }: ManifestEntry): Promise<string | null> {
    const directory = join(this.#deps.path, path);
    await this.#makeParents(`${path}file`.replace(/^\//, ''));
    const mode = async (): Promise<number> => (await lstat(directory)).mode & 0o7777;
    const previous = await mode();
    const wanted = (previous & 0o7000) | parseInt(rights, 8);
    this.#watchers.markChanged(path.slice(0, -1));
    try {
      await chmod(directory, wanted);
    } catch (error) {
      return `the permissions of this directory can't be changed (${errorCodeText(error)})`;
    }
    return (await mode()) === wanted ? null : 'its disk does not store the permissions of directories';
  }

  async remove(path: string, aside: AsideTarget): Promise<void> {
    const target = join(this.#deps.path, path);
    const kept = await this.#aside.pathFor(path, aside);
    await rename(target, kept).catch(nullIfMissing);
    this.#watchers.markChanged(parentOf(path));
    this.#touched.add(dirname(target)).add(dirname(kept));
    // Also removes directories that are now empty, up to the first one that isn't.
    for (let above = dirname(path); above !== '.'; above = dirname(above)) {
      const directory = join(this.#deps.path, above);
      const isGone = await rmdir(directory).then(
        () => true,
        () => false,
      );
      if (!isGone) return;
      this.#touched.delete(directory);
      this.#touched.add(dirname(directory));
    }
  }

  async flush(changed: readonly string[] = []): Promise<void> {
    // The programs that saved these files may not have waited for the disk. The files are synced in small
    // groups, so that the journal can use the disk and messages are handled in between.
    for (let at = 0; at < changed.length; at += SYNCED) {
      const files = changed.slice(at, at + SYNCED).map((path) => join(this.#deps.path, path));
      for (const file of files) this.#touched.add(dirname(file));
      await this.#deps.reader.sync(files);
    }
    for (const directory of this.#touched)
      await syncDirectory(directory).catch((error: unknown) => {
        nullIfMissing(error);
        // The directory itself was removed, which the sync of its parent makes durable. The loop also visits
        // entries that are added to the set meanwhile.
        if (directory !== this.#deps.path) this.#touched.add(dirname(directory));
      });
    this.#touched.clear();
  }

  async cleanUp(lists: readonly string[]): Promise<void> {
    await rm(this.#new, { recursive: true, force: true });
    const directory = join(this.#own, 'lists');
    for (const name of (await readdir(directory).catch(nullIfMissing)) ?? [])
      if (!lists.includes(name)) await rm(join(directory, name), { force: true });
    await this.#aside.cleanUp();
  }

  listAside(): Promise<readonly SetAsideFile[]> {
    return this.#aside.all();
  }

  readAside(batch: string, path: string): Promise<FileContent> {
    return this.#aside.read(batch, path);
  }

  #isSwapped(path: string): boolean {
    return this.#deps.swap?.isIn(path) === true;
  }

  /** Returns the form of the file that the other server knows; null if it is the same as here. */
  async #otherForm(path: string, { size, rights }: FileStat): Promise<Buffer | null> {
    return rights === LINK || !this.#isSwapped(path) ? null : this.#formOf(join(this.#deps.path, path), size);
  }

  async #formOf(file: string, size: number): Promise<Buffer | null> {
    return this.#deps.swap === null ? null : swappedForm(file, size, this.#deps.swap);
  }

  get #markerFile(): string {
    return join(this.#own, 'repository');
  }

  get #new(): string {
    return join(this.#own, 'new');
  }

  async #createMarker(): Promise<DirectoryMarker> {
    const marker: DirectoryMarker = { whole: [], begun: [] };
    await mkdir(this.#own, { recursive: true }).catch((error: unknown) => {
      if (!['EACCES', 'EPERM'].includes(errorCodeText(error))) throw error;
      throw new Error(
        `the server's user has no permission to write to ${this.#deps.path}. Make it the owner with chown`,
      );
    });
    await this.setMarker(marker);
    await this.#remember();
    return marker;
  }

  #isRemembered = false;
  async #remember(): Promise<void> {
    if (this.#isRemembered) return;
    await mkdir(dirname(this.#deps.knownMarkerFile), { recursive: true, mode: 0o700 });
    await writeDurably(this.#deps.knownMarkerFile, `${this.#deps.path}\n`);
    this.#isRemembered = true;
  }

  /**
   * Creates missing parent directories. Rejects if one of them is a link, because the file would then be
   * written somewhere else.
   */
  async #makeParents(path: string): Promise<void> {
    const parts = path.split('/').slice(0, -1);
    let directory = this.#deps.path;
    for (const part of parts) {
      const above = directory;
      directory = join(directory, part);
      const found = await lstat(directory).catch(nullIfMissing);
      if (found === null) {
        await mkdir(directory);
        this.#touched.add(above);
      } else if (!found.isDirectory())
        throw new Error(
          `${directory} is not a directory on this server, but ${path} belongs in it. Move it away`,
        );
    }
  }

  async #setPermissions(file: string, rights: string): Promise<void> {
    const mode = parseInt(rights, 8);
    await chmod(file, mode);
    if (((await lstat(file)).mode & 0o777) !== mode)
      throw new Error(`the disk of ${this.#deps.path} does not store the permissions of files`);
  }
}

const parentOf = (path: string): string => path.split('/').slice(0, -1).join('/');

/** Writes the file durably and returns its hash. An incomplete file is removed, because a full disk needs the space. */
async function writeAndHash(file: string, bytes: Bytes): Promise<string> {
  const digest = createHash('sha256');
  const digested = async function* (): AsyncGenerator<Uint8Array> {
    for await (const piece of bytes) {
      digest.update(piece);
      yield piece;
    }
  };
  try {
    await writeWithIncrementalSync(file, digested(), open);
  } catch (error) {
    await rm(file, { force: true });
    throw error;
  }
  return digest.digest('hex');
}
