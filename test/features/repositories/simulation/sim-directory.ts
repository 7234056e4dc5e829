/**
 * A directory in memory behind the port `SyncedDirectory`, on a disk that outlives its process. After a crash, the
 * last renames and removals since the last `settle` can be lost. Each call takes a little time, and a crash
 * can happen before or after its effect.
 */
import { createHash } from 'node:crypto';
import type { ScanResult, FileStat } from '../../../../src/features/repositories/core/index.ts';
import type {
  AsideTarget,
  FileContent,
  SyncedDirectory,
  DirectoryMarker,
  SetAsideFile,
} from '../../../../src/features/repositories/ports.ts';
import type { Bytes } from '../../../../src/ports/index.ts';
import type { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import type { SimRandom } from '../../../../src/verify/simulator/time/sim-random.ts';

type File = { text: string; print: string };
type Names = { files: Map<string, File>; held: Map<string, string> };

const hashes = new Map<string, string>();
export function hashOf(text: string): string {
  const hash = hashes.get(text) ?? createHash('sha256').update(text).digest('hex');
  hashes.set(text, hash);
  return hash;
}
const copyOf = ({ files, held }: Names): Names => ({ files: new Map(files), held: new Map(held) });

export class SimDirectoryDisk {
  now: Names = { files: new Map(), held: new Map() };
  #durable: Names = copyOf(this.now);
  /** `edited`: a path that somebody saved or removed; null if the program did it. */
  #since: { act: (names: Names) => void; edited: string | null }[] = [];
  readonly lists = new Map<string, string>();
  mark: DirectoryMarker = { whole: [], begun: [] };
  word: string | null = null;
  /** Every text that was replaced or removed. */
  readonly aside = new Set<string>();
  #prints = 0;
  changed: () => void = () => undefined;

  do(act: (names: Names) => void, edited: string | null = null): void {
    act(this.now);
    this.#since.push({ act, edited });
  }

  settle(): void {
    this.#durable = copyOf(this.now);
    this.#since = [];
  }

  /**
   * The process and its machine have failed, and some of the changes that were not settled are lost. Returns
   * the paths whose edits were lost.
   */
  crash(random: SimRandom): string[] {
    const lost = this.#since.splice(random.below(this.#since.length + 1));
    this.now = copyOf(this.#durable);
    for (const { act } of this.#since) act(this.now);
    this.settle();
    return lost.flatMap(({ edited }) => edited ?? []);
  }

  fileWith(text: string): File {
    return { text, print: `${++this.#prints}` };
  }

  /** Saves or removes a file, as a person would. */
  edit(path: string, text: string | null): void {
    const file = text === null ? null : this.fileWith(text);
    this.do(({ files }) => void (file === null ? files.delete(path) : files.set(path, file)), path);
    this.changed();
  }

  get contents(): Record<string, string> {
    return Object.fromEntries([...this.now.files].map(([path, { text }]) => [path, text] as const).sort());
  }
}

export class SimDirectory implements SyncedDirectory {
  readonly #disk: SimDirectoryDisk;
  readonly #clock: SimClock;
  readonly #random: SimRandom;
  isStopped = false;

  constructor(disk: SimDirectoryDisk, clock: SimClock, random: SimRandom) {
    this.#disk = disk;
    this.#clock = clock;
    this.#random = random;
  }

  marker = () => this.#takes(() => this.#disk.mark);
  setMarker = (mark: DirectoryMarker) => this.#takes(() => void (this.#disk.mark = mark));
  renew = () => Promise.resolve();
  writeToken = (word: string) => this.#takes(() => void (this.#disk.word = word));
  token = () => this.#takes(() => this.#disk.word);
  readManifest = (hash: string) =>
    this.#takes(() => {
      const text = this.#disk.lists.get(hash);
      return text === undefined ? null : contentOf(text).bytes;
    });
  stagedHashes = () => this.#takes(() => new Set(this.#disk.now.held.keys()));
  freeSpace = () => Promise.resolve(1e12);
  flush = () => this.#takes(() => this.#disk.settle());
  listAside = (): Promise<readonly SetAsideFile[]> => Promise.resolve([]);
  readAside = (): Promise<FileContent> => Promise.reject(new Error('not simulated'));

  scan = () =>
    this.#takes((): ScanResult => {
      const seen = [...this.#disk.now.files].map(([path, { text, print }]): [string, FileStat] => [
        path,
        { print, size: text.length, rights: '644' },
      ]);
      return {
        files: new Map(seen),
        directories: new Map(),
        defaultPermissions: '755',
        unread: [],
        leftOut: new Map(),
        links: new Map(),
      };
    });

  watch(changed: () => void) {
    const told = (): void => void this.#clock.after(this.#random.below(5), () => this.isStopped || changed());
    this.#disk.changed = told;
    return () => {
      if (this.#disk.changed === told) this.#disk.changed = () => undefined;
    };
  }

  digest = (path: string, { print }: FileStat) =>
    this.#takes(() => {
      const file = this.#disk.now.files.get(path);
      return file?.print === print ? hashOf(file.text) : null;
    });

  async storeManifest(bytes: Bytes): Promise<string> {
    const text = await textOf(bytes);
    return this.#takes(() => {
      this.#disk.lists.set(hashOf(text), text);
      return hashOf(text);
    });
  }

  read = (path: string) =>
    this.#takes(() => {
      const file = this.#disk.now.files.get(path);
      if (file === undefined) throw new Error('ENOENT');
      return contentOf(file.text);
    });

  readStaged = (hash: string) =>
    this.#takes(() => {
      const text = this.#disk.now.held.get(hash);
      return text === undefined ? null : contentOf(text);
    });

  async stage(hash: string, bytes: Bytes): Promise<string | null> {
    const text = await textOf(bytes);
    return this.#takes(() => {
      if (hashOf(text) !== hash) return null;
      this.#disk.do(({ held }) => held.set(hash, text));
      return hash;
    });
  }

  install = ({ path, hash }: { path: string; hash: string }, _: AsideTarget, isLast: boolean) =>
    this.#takes(() => {
      const text = this.#disk.now.held.get(hash);
      if (text === undefined) throw new Error(`${hash} is not held`);
      const file = this.#disk.fileWith(text);
      this.#keep(path);
      this.#disk.do(({ files, held }) => {
        files.set(path, file);
        if (isLast) held.delete(hash);
      });
      return file.print;
    });

  installDirectory = () => Promise.resolve(null);

  remove = (path: string) =>
    this.#takes(() => {
      this.#keep(path);
      this.#disk.do(({ files }) => files.delete(path));
    });

  cleanUp = (lists: readonly string[]) =>
    this.#takes(() => {
      this.#disk.do(({ held }) => held.clear());
      for (const hash of this.#disk.lists.keys()) if (!lists.includes(hash)) this.#disk.lists.delete(hash);
    });

  #keep(path: string): void {
    const former = this.#disk.now.files.get(path);
    if (former !== undefined) this.#disk.aside.add(former.text);
  }

  /** A process that has ended gets no result, whether the call had an effect or not. */
  #takes<T>(act: () => T): Promise<T> {
    return new Promise((settle, reject) => {
      const ms = this.#random.below(4);
      this.#clock.after(ms / 2, () => {
        if (this.isStopped) return;
        let done: T;
        try {
          done = act();
        } catch (error) {
          return reject(error);
        }
        this.#clock.after(ms / 2, () => this.isStopped || settle(done));
      });
    });
  }
}

async function textOf(bytes: Bytes): Promise<string> {
  const pieces: Uint8Array[] = [];
  for await (const piece of bytes) pieces.push(piece);
  return Buffer.concat(pieces).toString();
}

const contentOf = (text: string): FileContent => ({
  size: Buffer.byteLength(text),
  bytes: (async function* () {
    yield Buffer.from(text);
  })(),
});
