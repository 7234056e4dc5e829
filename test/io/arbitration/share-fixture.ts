/** A share and two store directories with real files, and arbiters with real keepers and their events. */
import { mkdir, mkdtemp, open, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Clock, Log, LogLine, ServerName } from '../../../src/base/index.ts';
import { COPY_BYTES } from '../../../src/core/pair/record.ts';
import { KeeperArbiter } from '../../../src/io/arbitration/index.ts';
import { builtFile } from '../../support/built-files.ts';

export const builtKeeper = (): string[] => [process.execPath, builtFile('keeper-main')];

export const realClock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  after: (ms, act) => {
    const timer = setTimeout(act, ms);
    return () => clearTimeout(timer);
  },
  soon: (act) => void setImmediate(act),
};

export type Timing = Readonly<{ keeperTimeout: number; activeLockReacquisitionInterval: number }>;
export const defaultTiming: Timing = {
  keeperTimeout: 12_000,
  activeLockReacquisitionInterval: 40,
};

export class ShareFixture {
  readonly directory: string;
  readonly lockFile: string;
  readonly lines: LogLine[] = [];
  readonly lost: Record<ServerName, string[]> = { primary: [], secondary: [] };
  /** The servers whose hold has moved from a relief file. */
  readonly moved: ServerName[] = [];
  readonly #arbiters: KeeperArbiter[] = [];
  readonly #waiting: { server: ServerName; resolve: (why: string) => void }[] = [];

  constructor(directory: string) {
    this.directory = directory;
    this.lockFile = join(directory, 'share', 'lock.lck');
  }

  static async create(): Promise<ShareFixture> {
    const directory = await mkdtemp(join(tmpdir(), 'lockstep-share-'));
    for (const name of ['share', 'primary', 'secondary']) await mkdir(join(directory, name));
    return new ShareFixture(directory);
  }

  storeDirectory(server: ServerName): string {
    return join(this.directory, server);
  }

  blockFile(server: ServerName): string {
    return `${this.lockFile}.${server}`;
  }

  /** `prefix`: a command that starts the keeper, for example `['nice']`. */
  arbiter(server: ServerName, timing: Timing = defaultTiming, prefix: readonly string[] = []): KeeperArbiter {
    const log: Log = { write: (line) => void this.lines.push(line) };
    const arbiter = new KeeperArbiter({
      server,
      lock: { kind: 'share', file: this.lockFile },
      storeDirectory: this.storeDirectory(server),
      timing,
      program: [...prefix, ...builtKeeper()],
      events: {
        lockLost: (why) => this.#tellLost(server, why),
        lockMoved: () => void this.moved.push(server),
      },
      log,
    });
    this.#arbiters.push(arbiter);
    return arbiter;
  }

  /** Waits for this server to lose the lock. A loss that was already reported counts. */
  lockLost(server: ServerName): Promise<string> {
    const told = this.lost[server][0];
    if (told !== undefined) return Promise.resolve(told);
    return new Promise((resolve) => this.#waiting.push({ server, resolve }));
  }

  /** Returns the process ID that the store's keeper has written. */
  async keeperPid(server: ServerName): Promise<number> {
    return Number(await readFile(join(this.storeDirectory(server), 'keeper.lock'), 'utf8'));
  }

  async corrupt(server: ServerName, copies: readonly (1 | 2)[]): Promise<void> {
    const file = await open(this.blockFile(server), 'r+');
    for (const copy of copies) await file.write('not a copy of anything', (copy - 1) * COPY_BYTES + 100);
    await file.close();
  }

  /** Copies the primary's block. Returns the function that puts the copy back in place. */
  async backUp(): Promise<() => Promise<void>> {
    const copy = await readFile(this.blockFile('primary')).catch(() => Buffer.alloc(0));
    return () => writeFile(this.blockFile('primary'), copy);
  }

  async close(): Promise<void> {
    await Promise.all(this.#arbiters.map((arbiter) => arbiter.close()));
    await rm(this.directory, { recursive: true, force: true });
  }

  #tellLost(server: ServerName, why: string): void {
    this.lost[server].push(why);
    for (const waiting of this.#waiting) if (waiting.server === server) waiting.resolve(why);
  }
}
