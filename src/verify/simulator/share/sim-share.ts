/**
 * The share in memory: lock files with their marks, and two blocks, as bytes. It uses the same port and the same
 * rule Write as the real one. Every access takes some time, so crashes, hangs and lost locks can happen between any
 * two steps of a write. A new keeper replaces the file of its block. If a write hangs, it arrives late in the old
 * file. Source: PROTOCOL.md §1, §2 Write and Keeper; REASONS.md A4, A5, W5.
 */
import { otherServer, SERVERS, type Clock, type ServerName } from '../../../base/index.ts';
import {
  type BlockReading,
  COPY_BYTES,
  decodeBlock,
  emptyContent,
  encodeBlock,
  type Epoch,
  highestMark,
  type Hold,
  hold as holdNumber,
  type Mark,
  readShare,
  type ShareReading,
} from '../../../core/pair/index.ts';
import { SimLockFile } from './sim-lock-file.ts';

/** The operations of keepers that a planted bug can replace. */
export type KeeperHooks = Readonly<{
  readBlock?: (bytes: Uint8Array | null) => BlockReading;
  /**
   * `secondLook`: step 3 of rule Write uses the result of step 1. `reliefMarks`: a claim reads only the mark
   * in `lock.lck`. `reliefLocks`: it takes `lock.lck` although an earlier relief file is locked.
   */
  leavesOut?: 'secondLook' | 'reliefMarks' | 'reliefLocks';
}>;

export type SimShareSettings = Readonly<{
  clock: Clock;
  /** Every call settles within this time. */
  keeperTimeoutMs: number;
  /** Duration of one access to the share. */
  latencyMs: number;
  /**
   * Interval of the keeper's probes, which write the mark. With 0, the mark is written after every commit,
   * for tests that don't want to wait.
   */
  probeIntervalMs?: number;
  /** Returns the clock of each server's keeper, if its machine can freeze. */
  clockOf?: (server: ServerName) => Clock;
  /** Faulty operations of keepers, for planted bugs. */
  hooks?: KeeperHooks;
}>;

/** A file. Writers that have it open continue to write to it, even after another file has taken its name. */
export type SimBlockFile = { bytes: Buffer };

/** A copy of both blocks. `version`: that of their record; 0 without one. */
type ShareBackup = Readonly<{ version: number; blocks: readonly (Buffer | null)[] }>;

/** The process that holds a server's lock, as the share sees it (see sim-arbiter.ts). */
export interface SimKeeper {
  /** The keeper is lost, with its lock. */
  lose(why: string): void;
  /** The server process has died, and the keeper with it. */
  crash(): void;
}

/** One server's access to the share. */
type Mount = {
  keeper: SimKeeper | null;
  /** Null if the share responds. */
  hang: { healed: Promise<void>; heal: () => void } | null;
  /** Requests are executed, but get no answer. */
  dropsResponses: boolean;
  nextWriteFails: 'before' | 'after' | null;
  slowness: number;
  /** What reads without the lock return; null for the current data. */
  cached: ShareReading | null;
  /** The lock is lost, and the next write to the locked file reports it. */
  isLockVoid: boolean;
};

const freshMount = (): Mount => ({
  keeper: null,
  hang: null,
  dropsResponses: false,
  nextWriteFails: null,
  slowness: 1,
  cached: null,
  isLockVoid: false,
});

export class SimShare {
  readonly settings: SimShareSettings;
  readonly blocks: Record<ServerName, SimBlockFile | null> = { primary: null, secondary: null };
  /** One for each record that was read, oldest first. */
  readonly backups: ShareBackup[] = [];
  readonly lockFile = new SimLockFile();
  readonly reliefs = new Map<Epoch, SimLockFile>();
  /**
   * On SMB, the lock of a failed machine also keeps that machine out when it returns, and a locked file can't
   * be read.
   */
  kind: 'nfs' | 'smb' = 'nfs';
  /** What each server has left when it stopped (rule Stop). */
  readonly notes: Record<ServerName, Buffer | null> = { primary: null, secondary: null };
  readonly #mounts: Readonly<Record<ServerName, Mount>> = {
    primary: freshMount(),
    secondary: freshMount(),
  };
  /** What the blocks held before `obscure`. */
  readonly #obscured = new Map<ServerName, Buffer>();
  #isExclusionBroken = false;
  /**
   * The last result, and the data it was read from. A checker reads the share at each commit, but it rarely
   * changes.
   */
  #read: Readonly<{ files: readonly (Buffer | null)[]; reading: ShareReading }> | null = null;
  /** Until this time, servers can only reclaim the locks that they have. */
  #graceUntil = 0;
  #holds = 0;

  constructor(settings: SimShareSettings) {
    this.settings = settings;
  }

  /** Called when a server process starts with its keeper. A previous one has crashed. */
  begin(server: ServerName, keeper: SimKeeper): void {
    this.crash(server);
    this.#mounts[server].isLockVoid = false;
    this.#mounts[server].keeper = keeper;
  }

  /**
   * Calls of these servers get no answer. If one of them holds the lock, it loses it after `keeperTimeoutMs`.
   */
  hang(servers: readonly ServerName[] = SERVERS): void {
    for (const server of servers) {
      const mount = this.#mounts[server];
      if (mount.hang !== null) continue;
      let heal = (): void => undefined;
      const healed = new Promise<void>((resolve) => (heal = resolve));
      const hang = { healed, heal };
      mount.hang = hang;
      this.clockOf(server).after(this.settings.keeperTimeoutMs, () => {
        if (mount.hang === hang) mount.keeper?.lose('the share has not answered');
      });
    }
  }

  /** Requests of these servers are executed, but the answers are lost. */
  dropResponses(servers: readonly ServerName[]): void {
    for (const server of servers) {
      const mount = this.#mounts[server];
      mount.dropsResponses = true;
      this.clockOf(server).after(this.settings.keeperTimeoutMs, () => {
        if (mount.dropsResponses) mount.keeper?.lose('the share has not answered');
      });
    }
  }

  /** The share responds to these servers again. Writes that were hanging are executed first. */
  heal(servers: readonly ServerName[] = SERVERS): void {
    for (const server of servers) {
      const mount = this.#mounts[server];
      const { hang } = mount;
      mount.hang = null;
      mount.dropsResponses = false;
      hang?.heal();
    }
  }

  /** From now on, every access by this server takes `times` as long as at first. */
  slow(server: ServerName, times: number): void {
    this.#mounts[server].slowness = times;
  }

  /**
   * Restarts the file server. For `graceMs`, servers can only reclaim locks that they have. `areLocksKept`:
   * they may keep them. Otherwise the file server has forgotten them, and their holders learn it immediately.
   */
  beginGrace(graceMs: number, areLocksKept: boolean): void {
    this.#graceUntil = this.settings.clock.now() + graceMs;
    if (!areLocksKept) for (const server of SERVERS) this.revoke(server);
  }

  /**
   * Simulates an outdated attribute cache. From now on, reads of this server without the lock return the
   * current data, even if it changes. Reads with the lock are up to date, as rule Write requires ("afresh"),
   * because taking a lock and opening a file bypass every cache.
   */
  freezeCache(server: ServerName): void {
    this.#mounts[server].cached = this.reading();
  }

  thawCache(server: ServerName): void {
    this.#mounts[server].cached = null;
  }

  /** Returns what this server reads without the lock. */
  readingOf(server: ServerName): ShareReading {
    return this.#mounts[server].cached ?? this.reading();
  }

  /** Ends all faults. What was written stays. */
  recover(): void {
    this.heal();
    this.#graceUntil = 0;
    this.#isExclusionBroken = false;
    for (const server of SERVERS) {
      this.slow(server, 1);
      this.thawCache(server);
      this.reveal(server);
      this.#mounts[server].nextWriteFails = null;
    }
  }

  /** The file server takes the lock away, because a lease has expired or the keeper has died. */
  revoke(server: ServerName): void {
    this.#mounts[server].keeper?.lose('the file server took the lock away');
  }

  /** The server process has died. Its lock is free, and its calls never settle. */
  crash(server: ServerName): void {
    this.#mounts[server].keeper?.crash();
    this.#mounts[server].keeper = null;
  }

  /** The server's machine has failed. The file server keeps its lock until the lease expires. */
  powerLoss(server: ServerName, leaseMs: number): void {
    const held = this.#lockFiles.filter(({ holders }) => holders.has(server));
    this.crash(server);
    for (const { leases } of held) {
      const lease = { server };
      leases.add(lease);
      this.settings.clock.after(leaseMs, () => leases.delete(lease));
    }
  }

  /** A lease has expired without the server's knowledge, so another server may have the lock. */
  expire(server: ServerName): void {
    for (const file of this.#lockFiles) file.free(server);
  }

  /** Like `expire`, but the server finds out when its keeper next writes to the locked file. */
  voidLock(server: ServerName): void {
    if (!this.#lockFiles.some(({ holders }) => holders.has(server))) return;
    this.expire(server);
    this.#mounts[server].isLockVoid = true;
  }

  /** The next write of this server has no known result. Either nothing of it is stored, or everything. */
  failNextWrite(server: ServerName, when: 'before' | 'after'): void {
    this.#mounts[server].nextWriteFails = when;
  }

  /** From now on, every server gets the lock. Source: REASONS.md A5. */
  breakLockExclusion(): void {
    this.#isExclusionBroken = true;
  }

  /**
   * Locks exclude other servers again. The current holders keep theirs, and no other server gets one before
   * they are released.
   */
  restoreLockExclusion(): void {
    this.#isExclusionBroken = false;
  }

  /** Corrupts copies of a block. */
  corrupt(server: ServerName, copies: readonly (1 | 2)[]): void {
    const file = this.blocks[server];
    for (const copy of copies) file?.bytes.fill('?', (copy - 1) * COPY_BYTES, copy * COPY_BYTES - 1);
  }

  /** Corrupts both copies of an intact block, until `reveal`. */
  obscure(server: ServerName): void {
    const file = this.blocks[server];
    if (file === null || !this.isIntact(server) || this.block(server).kind !== 'good') return;
    this.#obscured.set(server, Buffer.from(file.bytes));
    this.corrupt(server, [1, 2]);
  }

  /** Has no effect if the block was written since. */
  reveal(server: ServerName): void {
    const bytes = this.#obscured.get(server);
    this.#obscured.delete(server);
    if (bytes !== undefined && this.block(server).kind === 'damaged') this.blocks[server]?.bytes.set(bytes);
  }

  /** Returns true if both copies of the server's block are valid and equal. */
  isIntact(server: ServerName): boolean {
    const bytes = this.blocks[server]?.bytes;
    return bytes?.subarray(0, COPY_BYTES).equals(bytes.subarray(COPY_BYTES)) === true;
  }

  /** Deletes all files. The server that holds the lock finds out. */
  wipe(): void {
    this.blocks.primary = null;
    this.blocks.secondary = null;
    this.lockFile.bytes = Buffer.alloc(0);
    this.reliefs.clear();
    this.notes.primary = null;
    this.notes.secondary = null;
    for (const server of SERVERS) this.#mounts[server].keeper?.lose('the lock file was deleted or replaced');
  }

  /** Returns the current contents of the share. */
  reading(): ShareReading {
    const files = [
      this.blocks.primary?.bytes ?? null,
      this.blocks.secondary?.bytes ?? null,
      this.lockFile.bytes,
    ];
    if (this.#read !== null && areSame(files, this.#read.files)) return this.#read.reading;
    const reading = readShare(this.block('primary'), this.block('secondary'), this.lockFile.mark);
    this.#read = { files: files.map((file) => (file === null ? null : Buffer.from(file))), reading };
    if (reading.kind === 'record' && reading.record.version > (this.backups.at(-1)?.version ?? 0))
      this.backups.push(this.backUp());
    return reading;
  }

  backUp(): ShareBackup {
    const reading = this.reading();
    return {
      version: reading.kind === 'record' ? reading.record.version : 0,
      blocks: this.#read?.files ?? [],
    };
  }

  /** Overwrites the blocks in place, so that no keeper loses its lock. */
  restore({ blocks }: ShareBackup): void {
    SERVERS.forEach((server, at) => {
      const bytes = blocks[at] ?? encodeBlock(emptyContent);
      (this.blocks[server] ??= { bytes }).bytes = Buffer.from(bytes);
    });
  }

  block(server: ServerName): BlockReading {
    const { readBlock = decodeBlock } = this.settings.hooks ?? {};
    return readBlock(this.blocks[server]?.bytes ?? null);
  }

  clockOf(server: ServerName): Clock {
    return this.settings.clockOf?.(server) ?? this.settings.clock;
  }

  mount(server: ServerName): Mount {
    return this.#mounts[server];
  }

  /** Returns false if another process has the lock on this file, or had it when its machine failed. */
  tryLock(server: ServerName, file: SimLockFile): boolean {
    const isTaken =
      file.holders.has(otherServer(server)) ||
      [...file.leases].some((lease) => lease.server !== server || this.kind === 'smb');
    if (isTaken && !this.#isExclusionBroken) return false;
    if (this.settings.clock.now() < this.#graceUntil) return false;
    file.free(server);
    file.holders.add(server);
    return true;
  }

  get lastMark(): Mark | null {
    return highestMark(this.#lockFiles.map(({ mark }) => mark));
  }

  newHold(): Hold {
    this.#holds += 1;
    return holdNumber(this.#holds);
  }

  unlock(server: ServerName): void {
    for (const { holders } of this.#lockFiles) holders.delete(server);
    this.#mounts[server].isLockVoid = false;
  }

  get #lockFiles(): readonly SimLockFile[] {
    return [this.lockFile, ...this.reliefs.values()];
  }
}

const areSame = (some: readonly (Buffer | null)[], others: readonly (Buffer | null)[]): boolean =>
  some.every((one, at) => {
    const other = others[at] ?? null;
    return one === null || other === null ? one === other : one.equals(other);
  });
