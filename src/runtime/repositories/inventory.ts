/**
 * The inventory of a directory: what it contains, and what the manifests say about it. A file is read only once:
 * while it looks the same, its hash is known. Long work is done in pieces, so that messages are handled in
 * between.
 */
import type { Clock } from '../../base/index.ts';
import {
  differences,
  foldersOf,
  isFolder,
  isSame,
  NOTHING,
  rowLine,
  rowsFrom,
  type Difference,
  type FileList,
  type Row,
  type Sight,
  type Steps,
} from '../../core/repositories/index.ts';
import type { Bytes, Folder } from '../../ports/index.ts';
import { FILE_BYTES_MAX } from './limits.ts';
import { unhurried } from './unhurried.ts';

/**
 * Number of files to read at the same time. On a busy machine, waking the reading thread takes longer than
 * reading a small file.
 */
const READ_AT_ONCE = 100;
/**
 * Maximum size of the files read at the same time. This server's role may end meanwhile, and must not wait
 * for many large files.
 */
const READ_BYTES = 16 * 1024 * 1024;
/** Number of a list's lines to write at a time. */
const LINES = 200;
/** Stands for the hash of a file that is too large for any list. */
const UNREAD = '';
/** Hashes are only forgotten once there are this many to forget, because that takes a pass over all known ones. */
const FORGOTTEN_MIN = 500;

export class Inventory {
  readonly #folder: Folder;
  readonly #clock: Clock;
  /** Hashes of files, by fingerprint. */
  #hashes = new Map<string, string>();
  #isAnew = true;
  /** Duration of the last scan. */
  lookMs = 0;
  #sight: Sight = {
    files: new Map(),
    folders: new Map(),
    plainRights: '',
    unread: [],
    leftOut: new Map(),
    links: new Map(),
  };
  /** Files of a list that are not put into this directory, with the reason. */
  readonly #refused = new Map<string, string>();
  /** The lists that were used last, by hash. */
  readonly #lists = new Map<string, FileList>();

  constructor(folder: Folder, clock: Clock) {
    this.#folder = folder;
    this.#clock = clock;
  }

  /** Null if this server does not have the list. */
  async list(hash: string | null): Promise<FileList | null> {
    if (hash === null) return NOTHING;
    const known = this.#lists.get(hash);
    if (known !== undefined) return known;
    const bytes = await this.#folder.list(hash);
    return bytes === null ? null : this.#remember(hash, await this.#parsed(bytes));
  }

  /** Stores the list durably, and returns its hash. */
  async keep(list: FileList): Promise<string> {
    const hash = await this.#folder.keepList(textOf(list));
    this.#remember(hash, list);
    return hash;
  }

  /** Stores a list that comes from the other server. Rejects if it does not match its hash. */
  async take(hash: string, bytes: Bytes): Promise<FileList> {
    const found = await this.#folder.keepList(bytes);
    const list = found === hash ? await this.list(hash) : null;
    if (list === null) throw new Error('the list was corrupted in transit');
    return list;
  }

  /** Returns the differences between the directory and the list, as far as they are known without reading files. */
  async differences(list: FileList): Promise<readonly Difference[]> {
    const began = this.#clock.now();
    const found = await this.#folder.look(this.#isAnew);
    const sight =
      this.#refused.size === 0 ? found : { ...found, leftOut: new Map([...found.leftOut, ...this.#refused]) };
    this.#isAnew = false;
    this.lookMs = this.#clock.now() - began;
    this.#sight = sight;
    if (this.#hashes.size > 2 * sight.files.size + FORGOTTEN_MIN)
      await unhurried(this.#forgetGone(), this.#clock);
    return unhurried(
      differences(list, sight, (print) => this.#hashes.get(print)),
      this.#clock,
    );
  }

  *#forgetGone(): Steps<void> {
    const hashes = new Map<string, string>();
    for (const { print } of this.#sight.files.values()) {
      yield;
      const hash = this.#hashes.get(print);
      if (hash !== undefined) hashes.set(print, hash);
    }
    this.#hashes = hashes;
  }

  /** Files that can't be copied, with the reason. */
  get leftOut(): ReadonlyMap<string, string> {
    return this.#sight.leftOut;
  }

  /** The directory's files, as the last scan found them. */
  get files(): Sight['files'] {
    return this.#sight.files;
  }

  get links(): Sight['links'] {
    return this.#sight.links;
  }

  /** Marks a file of the list as not expected here. */
  refuse(path: string, why: string): void {
    this.#refused.set(path, why);
  }

  /** Like `places`, but scans the directory again and reads every file that has not been read yet. */
  async find(hashes: ReadonlySet<string>): Promise<ReadonlyMap<string, string>> {
    const known = await this.places(hashes);
    if (known.size === hashes.size) return known;
    await this.read(await this.differences(NOTHING), () => undefined);
    return this.places(hashes);
  }

  /** Finds files with these contents, by hash, as the last scan found them. */
  places(hashes: ReadonlySet<string>): Promise<ReadonlyMap<string, string>> {
    return unhurried(this.#placesOf(hashes), this.#clock);
  }

  *#placesOf(hashes: ReadonlySet<string>): Steps<ReadonlyMap<string, string>> {
    const found = new Map<string, string>();
    for (const [path, { print }] of this.#sight.files) {
      yield;
      const hash = this.#hashes.get(print);
      if (hash !== undefined && hashes.has(hash)) found.set(hash, path);
    }
    return found;
  }

  /** Reads all files whose hash is unknown. Leaves out files that are the same after all, or that change meanwhile. */
  async read(changes: readonly Difference[], goOn: () => void): Promise<Difference[]> {
    const isKnown = ({ seen, hash }: Difference): boolean => seen === null || hash !== null;
    const found = changes.filter(isKnown);
    for (const some of groupsOf(changes.filter((change) => !isKnown(change)))) {
      goOn();
      for (const change of await Promise.all(some.map((one) => this.#read(one))))
        if (change !== null) found.push(change);
    }
    return found;
  }

  /** Null if the file is the same after all, or has changed. */
  async #read(change: Difference): Promise<Difference | null> {
    const { path, seen } = change;
    const isTooLarge = seen !== null && seen.size > FILE_BYTES_MAX;
    const hash = seen === null ? null : isTooLarge ? UNREAD : await this.#folder.digest(path, seen);
    if (seen === null || hash === null) return null;
    this.#hashes.set(seen.print, hash);
    return isSame({ ...change, hash }) ? null : { ...change, hash };
  }

  /** Makes the next scan read every directory, even if the system has reported no change. */
  lookAnew(): void {
    this.#isAnew = true;
  }

  /** Records the hash of a file that was just put in place, so that it need not be read. */
  learn(print: string, hash: string): void {
    this.#hashes.set(print, hash);
  }

  /** Makes the next scan read everything again. */
  forget(): void {
    this.#hashes.clear();
    this.lookAnew();
  }

  async #parsed(bytes: Bytes): Promise<FileList> {
    const rows = new Map<string, Row>();
    let rest: Uint8Array = Buffer.alloc(0);
    const take = function* (text: string): Steps<void> {
      for (const line of text.split('\n')) {
        yield;
        if (line === '') continue;
        for (const row of rowsFrom(line)) rows.set(row.path, row);
      }
    };
    for await (const piece of bytes) {
      const all = Buffer.concat([rest, piece]);
      const end = all.lastIndexOf(10) + 1;
      await unhurried(take(all.toString('utf8', 0, end)), this.#clock);
      rest = all.subarray(end);
    }
    await unhurried(take(Buffer.from(rest).toString('utf8')), this.#clock);
    return rows;
  }

  #remember(hash: string, list: FileList): FileList {
    this.#lists.delete(hash);
    this.#lists.set(hash, list);
    const [oldest] = this.#lists.keys();
    if (this.#lists.size > 3 && oldest !== undefined) this.#lists.delete(oldest);
    return list;
  }
}

/** Groups existing files that are read at the same time. */
function* groupsOf(changes: readonly Difference[]): Generator<readonly Difference[]> {
  let [some, bytes] = [[] as Difference[], 0];
  for (const change of changes) {
    some.push(change);
    bytes += change.seen?.size ?? 0;
    if (some.length < READ_AT_ONCE && bytes < READ_BYTES) continue;
    yield some;
    [some, bytes] = [[], 0];
  }
  if (some.length > 0) yield some;
}

async function* textOf(list: FileList): Bytes {
  let lines: string[] = [];
  let before = '';
  const told = new Set<string>();
  for (const row of list.values()) {
    if (isFolder(row.path)) continue;
    const folder = row.path.slice(0, row.path.lastIndexOf('/') + 1);
    const rights = told.has(folder)
      ? []
      : Array.from(foldersOf(row.path), (above) => list.get(above)?.rights ?? '');
    told.add(folder);
    lines.push(rowLine(row, rights));
    if (lines.length < LINES) continue;
    yield Buffer.from(before + lines.join('\n'));
    [lines, before] = [[], '\n'];
  }
  if (lines.length > 0) yield Buffer.from(before + lines.join('\n'));
}
