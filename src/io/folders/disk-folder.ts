/**
 * Implements the port `Folder` on a disk. Lockstep keeps its own files inside the directory, so that it can
 * rename a file into place:
 *
 *     .lockstep/repository       the mark
 *     .lockstep/lists/<hash>     manifests of generations
 *     .lockstep/new/<hash>       contents held for an installation
 *     .lockstep/aside/<batch>/   files that were replaced or removed, under their paths
 */
import { createHash } from 'node:crypto';
import { dirname, join } from 'node:path';
import { nullIfMissing, type Cancel, type Clock } from '../../base/index.ts';
import { LINK, OWN_FOLDER, type Row, type Seen, type Sight } from '../../core/repositories/index.ts';
import type { Aside, Bytes, Content, Folder, Mark, SetAside } from '../../ports/index.ts';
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
} from '../side/index.ts';
import { writeSteadily } from '../system/index.ts';
import { AsideFiles, privateFolder } from './aside-files.ts';
import { codeOf, contentOf, copied, isMissing, seenOf } from './contents.ts';
import { Looker } from './look.ts';
import type { Reader } from './reads.ts';
import { contentOfBytes, digestOfBytes, otherForm, written, type TextSwap } from './swapped.ts';
import { Watches } from './watches.ts';

/** Number of files to sync in one request. Other repositories wait for it. */
const SYNCED = 50;

export type DiskFolderParts = Readonly<{
  path: string;
  isIgnored: (path: string) => boolean;
  /**
   * Null if both servers have the same addresses in their files, or if the files here already have the form
   * that both servers know.
   */
  swap: TextSwap | null;
  /** A file outside the directory. It exists once this server has seen the directory's mark. */
  memory: string;
  scanIntervalMs: number;
  asideTimeMs: number;
  asideSizeMax: number;
  clock: Clock;
  reader: Reader;
  /** Called when the system stops reporting changes. */
  blind: (why: string) => void;
}>;

export class DiskFolder implements Folder {
  readonly #parts: DiskFolderParts;
  readonly #own: string;
  readonly #watches: Watches;
  readonly #looker: Looker;
  #lookedAnewAt = -Infinity;
  readonly #aside: AsideFiles;
  /**
   * Reasons why files can't be read. The key is a file's fingerprint and permissions, because fixing the file
   * changes one of them. Every complete scan clears the reasons, because a new owner may change neither.
   */
  readonly #unreadable = new Map<string, string>();
  /** Directories in which names have changed since the last `settle`. */
  readonly #touched = new Set<string>();

  constructor(parts: DiskFolderParts) {
    this.#parts = parts;
    this.#own = join(parts.path, OWN_FOLDER);
    this.#watches = new Watches(parts);
    this.#looker = new Looker({
      ...parts,
      isSwapped: (path) => this.#isSwapped(path),
      unreadable: this.#unreadable,
      watches: this.#watches,
    });
    this.#aside = new AsideFiles({ ...parts, directory: join(this.#own, 'aside') });
  }

  async mark(): Promise<Mark> {
    const { path, memory } = this.#parts;
    const text = await readFile(this.#markFile, 'utf8').catch(nullIfMissing);
    if (text !== null) {
      await this.#remember();
      return JSON.parse(text) as Mark; // Only this program writes the file.
    }
    const isKnown = await access(memory).then(() => true, nullIfMissing);
    if (isKnown === true)
      throw new Error(
        `${path} no longer has Lockstep's marker file. Check that its disk is mounted. Nothing is copied or removed. If this is a new, empty directory, resume with --new-folder`,
      );
    return this.#first();
  }

  async renew(): Promise<void> {
    await rm(this.#parts.memory, { force: true });
    await this.mark();
  }

  async setMark(mark: Mark): Promise<void> {
    await writeDurably(this.#markFile, JSON.stringify(mark));
  }

  async leaveWord(word: string): Promise<void> {
    await writeFile(join(this.#own, 'word'), word);
  }

  word(): Promise<string | null> {
    return readFile(join(this.#own, 'word'), 'utf8').catch(nullIfMissing);
  }

  look(anew: boolean): Promise<Sight> {
    const now = this.#parts.clock.now();
    const isDue = now - this.#lookedAnewAt >= this.#parts.scanIntervalMs;
    if (anew || isDue) {
      this.#lookedAnewAt = now;
      this.#unreadable.clear();
    }
    return this.#looker.look(anew || isDue);
  }

  watch(changed: () => void): Cancel {
    return this.#watches.begin(changed);
  }

  async digest(path: string, seen: Seen): Promise<string | null> {
    try {
      const digest = await this.#parts.reader.digest(join(this.#parts.path, path), seen);
      const other = digest === null ? null : await this.#otherForm(path, seen);
      return other === null ? digest : digestOfBytes(other);
    } catch (error) {
      if (isMissing(error)) return null;
      this.#unreadable.set(`${seen.print} ${seen.rights}`, `it can't be read (${codeOf(error)})`);
      this.#watches.note(folderOf(path));
      return null;
    }
  }

  async read(path: string): Promise<Content> {
    const file = join(this.#parts.path, path);
    const other = await this.#otherForm(path, seenOf(await lstat(file, { bigint: true })));
    return other === null ? contentOf(file) : contentOfBytes(other);
  }

  async keepList(text: Bytes): Promise<string> {
    const lists = join(this.#own, 'lists');
    await privateFolder(lists);
    const fresh = join(lists, 'fresh.part');
    const hash = await received(fresh, text);
    await rename(fresh, join(lists, hash));
    await syncDirectory(lists);
    return hash;
  }

  async list(hash: string): Promise<Bytes | null> {
    const content = await contentOf(join(this.#own, 'lists', hash)).catch(nullIfMissing);
    return content?.bytes ?? null;
  }

  async held(): Promise<ReadonlySet<string>> {
    return new Set((await readdir(this.#new).catch(nullIfMissing)) ?? []);
  }

  async hold(hash: string | null, bytes: Bytes): Promise<string | null> {
    await privateFolder(this.#new);
    const fresh = join(this.#new, `${hash ?? 'taken'}.part`);
    const found = await received(fresh, bytes);
    const isRight = hash === null || found === hash;
    if (isRight) await rename(fresh, join(this.#new, found));
    else await rm(fresh, { force: true });
    this.#touched.add(this.#new);
    return isRight ? found : null;
  }

  readHeld(hash: string): Promise<Content | null> {
    return contentOf(join(this.#new, hash)).catch(nullIfMissing);
  }

  async room(): Promise<number> {
    const { bavail, bsize } = await statfs(this.#parts.path);
    return bavail * bsize;
  }

  async place({ path, hash, rights }: Row, aside: Aside, isLast: boolean): Promise<string> {
    const target = join(this.#parts.path, path);
    await this.#makeParents(path);
    const held = join(this.#new, hash);
    const { size } = await lstat(held);
    const other = rights === LINK || !this.#isSwapped(path) ? null : await this.#formOf(held, size);
    const ready = rights === LINK || other !== null || !isLast ? `${held}.ready` : held;
    if (rights === LINK) {
      await rm(ready, { force: true });
      await symlink(await readFile(held, 'utf8'), ready);
    } else if (other !== null) await written(ready, other);
    else if (!isLast) await copied(held, ready);
    if (rights !== LINK) await this.#giveRights(ready, rights);
    // A file may have appeared here in the meantime.
    if ((await lstat(target).catch(nullIfMissing)) !== null) {
      const kept = await this.#aside.placeFor(path, aside);
      // Both names exist for a moment, so that there is always a file at this path.
      await link(target, kept)
        .catch(() => rename(target, kept))
        .catch(nullIfMissing);
      this.#touched.add(dirname(kept));
    }
    await rename(ready, target);
    if (ready !== held && isLast) await rm(held, { force: true });
    this.#touched.add(dirname(target)).add(this.#new);
    this.#watches.note(folderOf(path));
    const { print } = seenOf(await lstat(target, { bigint: true }));
    return this.#isSwapped(path) ? `${print} swapped` : print;
  }

  async placeFolder({ path, rights }: Row): Promise<string | null> {
    const folder = join(this.#parts.path, path);
    await this.#makeParents(`${path}file`.replace(/^\//, ''));
    const mode = async (): Promise<number> => (await lstat(folder)).mode & 0o7777;
    const former = await mode();
    const wanted = (former & 0o7000) | parseInt(rights, 8);
    this.#watches.note(path.slice(0, -1));
    try {
      await chmod(folder, wanted);
    } catch (error) {
      return `the permissions of this directory can't be changed (${codeOf(error)})`;
    }
    return (await mode()) === wanted ? null : 'its disk does not store the permissions of directories';
  }

  async remove(path: string, aside: Aside): Promise<void> {
    const target = join(this.#parts.path, path);
    const kept = await this.#aside.placeFor(path, aside);
    await rename(target, kept).catch(nullIfMissing);
    this.#watches.note(folderOf(path));
    this.#touched.add(dirname(target)).add(dirname(kept));
    // Also removes directories that are now empty, up to the first one that isn't.
    for (let above = dirname(path); above !== '.'; above = dirname(above)) {
      const folder = join(this.#parts.path, above);
      const isGone = await rmdir(folder).then(
        () => true,
        () => false,
      );
      if (!isGone) return;
      this.#touched.delete(folder);
      this.#touched.add(dirname(folder));
    }
  }

  async settle(changed: readonly string[] = []): Promise<void> {
    // The programs that saved these files may not have waited for the disk. The files are synced in small
    // groups, so that the journal can use the disk and messages are handled in between.
    for (let at = 0; at < changed.length; at += SYNCED) {
      const files = changed.slice(at, at + SYNCED).map((path) => join(this.#parts.path, path));
      for (const file of files) this.#touched.add(dirname(file));
      await this.#parts.reader.sync(files);
    }
    for (const folder of this.#touched)
      await syncDirectory(folder).catch((error: unknown) => {
        nullIfMissing(error);
        // The directory itself was removed, which the sync of its parent makes durable. The loop also visits
        // entries that are added to the set meanwhile.
        if (folder !== this.#parts.path) this.#touched.add(dirname(folder));
      });
    this.#touched.clear();
  }

  async tidy(lists: readonly string[]): Promise<void> {
    await rm(this.#new, { recursive: true, force: true });
    const directory = join(this.#own, 'lists');
    for (const name of (await readdir(directory).catch(nullIfMissing)) ?? [])
      if (!lists.includes(name)) await rm(join(directory, name), { force: true });
    await this.#aside.tidy();
  }

  aside(): Promise<readonly SetAside[]> {
    return this.#aside.all();
  }

  readAside(batch: string, path: string): Promise<Content> {
    return this.#aside.read(batch, path);
  }

  #isSwapped(path: string): boolean {
    return this.#parts.swap?.isIn(path) === true;
  }

  /** Returns the form of the file that the other server knows; null if it is the same as here. */
  async #otherForm(path: string, { size, rights }: Seen): Promise<Buffer | null> {
    return rights === LINK || !this.#isSwapped(path)
      ? null
      : this.#formOf(join(this.#parts.path, path), size);
  }

  async #formOf(file: string, size: number): Promise<Buffer | null> {
    return this.#parts.swap === null ? null : otherForm(file, size, this.#parts.swap);
  }

  get #markFile(): string {
    return join(this.#own, 'repository');
  }

  get #new(): string {
    return join(this.#own, 'new');
  }

  async #first(): Promise<Mark> {
    const mark: Mark = { whole: [], begun: [] };
    await mkdir(this.#own, { recursive: true }).catch((error: unknown) => {
      if (!['EACCES', 'EPERM'].includes(codeOf(error))) throw error;
      throw new Error(
        `the server's user has no permission to write to ${this.#parts.path}. Make it the owner with chown`,
      );
    });
    await this.setMark(mark);
    await this.#remember();
    return mark;
  }

  #isRemembered = false;
  async #remember(): Promise<void> {
    if (this.#isRemembered) return;
    await mkdir(dirname(this.#parts.memory), { recursive: true, mode: 0o700 });
    await writeDurably(this.#parts.memory, `${this.#parts.path}\n`);
    this.#isRemembered = true;
  }

  /**
   * Creates missing parent directories. Rejects if one of them is a link, because the file would then be
   * written somewhere else.
   */
  async #makeParents(path: string): Promise<void> {
    const parts = path.split('/').slice(0, -1);
    let folder = this.#parts.path;
    for (const part of parts) {
      const above = folder;
      folder = join(folder, part);
      const found = await lstat(folder).catch(nullIfMissing);
      if (found === null) {
        await mkdir(folder);
        this.#touched.add(above);
      } else if (!found.isDirectory())
        throw new Error(
          `${folder} is not a directory on this server, but ${path} belongs in it. Move it away`,
        );
    }
  }

  async #giveRights(file: string, rights: string): Promise<void> {
    const mode = parseInt(rights, 8);
    await chmod(file, mode);
    if (((await lstat(file)).mode & 0o777) !== mode)
      throw new Error(`the disk of ${this.#parts.path} does not store the permissions of files`);
  }
}

const folderOf = (path: string): string => path.split('/').slice(0, -1).join('/');

/** Writes the file durably and returns its hash. An incomplete file is removed, because a full disk needs the space. */
async function received(file: string, bytes: Bytes): Promise<string> {
  const digest = createHash('sha256');
  const digested = async function* (): AsyncGenerator<Uint8Array> {
    for await (const piece of bytes) {
      digest.update(piece);
      yield piece;
    }
  };
  try {
    await writeSteadily(file, digested(), open);
  } catch (error) {
    await rm(file, { force: true });
    throw error;
  }
  return digest.digest('hex');
}
