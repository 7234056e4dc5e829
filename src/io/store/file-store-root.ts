/**
 * The root directory of a server's stores. `<root>/current` names the current one. A full synchronisation builds
 * another store beside it, and changing that one name swaps them. If a replaced store may have messages that
 * no other store has, it is set aside for operators.
 *
 *     <storeId>          the current store, or one that is half built
 *     <storeId>.aside-N  set aside; reason.txt says why
 *
 * Source: PROTOCOL.md §1, §2 Tail, §5.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { assert, CodedError, required, type Log, type Random } from '../../base/index.ts';
import { storeId, type PairId } from '../../core/pair/index.ts';
import { awaitsDecision, journalStart } from '../../core/replication/index.ts';
import type { StoreIdentity, JournalOrigin, Store, StoreRoot } from '../../ports/index.ts';
import { linkCutTails, storageErrorReason, type JournalOptions } from '../journal/index.ts';
import {
  removeUnlessInUse,
  renameDurably,
  fsyncDirectory,
  makePrivateDirectory,
  platform,
  writeFileDurably,
} from '../platform/index.ts';
import { restrictStorePermissions } from './restrict-permissions.ts';
import { readCleared, writeCleared } from './cleared-file.ts';
import { readCurrent, REASON, STORE, type CurrentStore } from './current-file.ts';
import { StoreError, storeErrors } from './errors.ts';
import { cutDirectoryOf, damagedJournalsIn, FileStore } from './file-store.ts';
import { tryIdentity } from './identity-file.ts';
import { ServerLock } from './server-lock.ts';
import { readVersion, type StoreProgram } from './version-file.ts';

const ASIDE_MAX = 3;
const ASIDE = /^[0-9a-f]{32}\.aside-(\d+)$/;

export type StoreRootDeps = Readonly<{
  random: Random;
  log: Log;
  journal: JournalOptions;
  program: StoreProgram;
}>;

/** The stores below `path`, a directory on a local disk. Nothing is touched before `open`. */
export const openStoreRoot = (path: string, deps: StoreRootDeps): StoreRoot => new FileStoreRoot(path, deps);

/**
 * Sets the stores aside without opening them, so they may be damaged, and creates a cleared one (rule Clear).
 * `pairOfRecord`: asked only if no store names its pair. Returns true if something was set aside.
 */
export const clearStoreRoot = (
  path: string,
  deps: StoreRootDeps,
  pairOfRecord: () => Promise<PairId | undefined>,
): Promise<boolean> => new FileStoreRoot(path, deps).clear(pairOfRecord);

class FileStoreRoot implements StoreRoot {
  readonly #path: string;
  readonly #deps: StoreRootDeps;
  /** Null while a store is being opened. */
  readonly #open = new Map<string, FileStore | null>();
  #lock: ServerLock | null = null;

  constructor(path: string, deps: StoreRootDeps) {
    this.#path = path;
    this.#deps = deps;
  }

  async open(): Promise<Store> {
    await this.#takeLock();
    try {
      const current = await readCurrent(this.#path);
      // This comes before any cleanup, so that a store that is too new for this program stays as it is.
      if (current !== null) await readVersion(this.#directory(current.id), this.#deps.program.knows);
      await this.#cleanUp(current?.id ?? null);
      return current === null ? await this.#createFirst() : await this.#openStore(current);
    } catch (error) {
      await this.#unlockWhenIdle();
      throw error;
    }
  }

  begin(origin: JournalOrigin, pairId: PairId): Promise<Store> {
    const id = storeId(this.#deps.random.id());
    return this.#createStore({ storeId: id, pairId, isComplete: false, recordSeen: null }, origin);
  }

  async swap(previous: Store, next: Store, keep: string | null): Promise<void> {
    assert(next.identity.isComplete, 'an incomplete store never becomes the present one');
    const [old, fresh] = [previous.identity.storeId, next.identity.storeId];
    await next.journal.quiesce();
    await previous.close();
    const isDamaged = (await damagedJournalsIn(this.#directory(old))).length > 0;
    const why = keep ?? (isDamaged ? 'its journal was corrupt' : await this.#saveCutTails(old, fresh));
    // The reason is written first. If the server stops right after the swap, the next start finds it and
    // keeps the store.
    if (why !== null) await writeFileDurably(join(this.#directory(old), REASON), `${why}\n`);
    await this.#name(fresh);
    await (why === null ? this.#remove(old) : this.#setAside(old));
  }

  /**
   * Passes the cut tails on to the new store. Null, or the reason why the old store must stay, for example a
   * disk without hard links, where both stores can't have the files.
   */
  async #saveCutTails(old: string, fresh: string): Promise<string | null> {
    const [from, to] = [this.#directory(old), this.#directory(fresh)];
    return linkCutTails(cutDirectoryOf(from), cutDirectoryOf(to)).then(
      () => null,
      (error: unknown) =>
        `the end that was cut off its journal can't be saved elsewhere: ${storageErrorReason(error)}`,
    );
  }

  async abandon(next: Store): Promise<void> {
    await next.close();
    await this.#remove(next.identity.storeId);
  }

  async clear(pairOfRecord: () => Promise<PairId | undefined>): Promise<boolean> {
    await this.#takeLock();
    try {
      const current = (await readCurrent(this.#path).catch(() => null))?.id;
      const used: string[] = [];
      let pair: PairId | undefined;
      for (const id of await readdir(this.#path)) {
        if (!STORE.test(id) || id !== (current ?? id)) continue;
        const identity = await tryIdentity(this.#directory(id));
        if (typeof identity === 'string' || identity.pairId !== null) used.push(id);
        if (typeof identity !== 'string')
          pair ??= identity.pairId ?? (await readCleared(this.#directory(id)));
      }
      pair ??= await pairOfRecord();
      // As in `swap`, the reason comes first.
      for (const id of used)
        await writeFileDurably(join(this.#directory(id), REASON), 'an operator cleared this server\n');
      const store = await this.#createFirst(pair);
      await this.#cleanUp(store.identity.storeId).finally(() => store.close());
      return used.length > 0;
    } finally {
      await this.#unlockWhenIdle();
    }
  }

  // Stores ------------------------------------------------------------------------------------------------------------

  /** Creates the first store of this root. It is virgin, and complete, because nothing is missing in it. */
  async #createFirst(clearedOf?: PairId): Promise<Store> {
    const id = storeId(this.#deps.random.id());
    const identity: StoreIdentity = { storeId: id, pairId: null, isComplete: true, recordSeen: null };
    const store = await this.#createStore(identity, journalStart);
    if (clearedOf !== undefined) await writeCleared(this.#directory(id), clearedOf);
    await this.#name(id);
    return store;
  }

  async #createStore(identity: StoreIdentity, origin: JournalOrigin): Promise<Store> {
    const id = identity.storeId;
    assert(STORE.test(id), `an invalid storeId: ${id}`);
    this.#open.set(id, null);
    try {
      const store = await FileStore.create(this.#storeDeps(id), identity, origin);
      await fsyncDirectory(this.#path);
      this.#open.set(id, store);
      return store;
    } catch (error) {
      this.#open.delete(id);
      throw error;
    }
  }

  async #openStore({ id, isDamaged }: CurrentStore): Promise<Store> {
    this.#open.set(id, null);
    try {
      const store = await FileStore.open(
        this.#storeDeps(id),
        isDamaged ? 'the file current is corrupt' : null,
      );
      store.clearedOf = await readCleared(store.directory);
      return store;
    } catch (error) {
      this.#open.delete(id);
      throw error;
    }
  }

  #storeDeps(id: string) {
    const closed = async (): Promise<void> => {
      this.#open.delete(id);
      await this.#unlockWhenIdle();
    };
    const { journal: options, program, log } = this.#deps;
    return { directory: this.#directory(id), options, program, log, closed };
  }

  // Names -------------------------------------------------------------------------------------------------------------

  #directory(id: string): string {
    return join(this.#path, id);
  }

  /** Makes this store the current one. Durable when it fulfils. */
  async #name(id: string): Promise<void> {
    await required(this.#open.get(id), 'the new store').saveAsCurrent();
  }

  /** Removes everything that an earlier run left half done. */
  async #cleanUp(current: string | null): Promise<void> {
    const others = (await readdir(this.#path)).filter((name) => STORE.test(name) && name !== current);
    if (current !== null) await platform.remove(join(this.#directory(current), REASON), { force: true });
    for (const id of others) {
      const isKept = (await readdir(this.#directory(id))).includes(REASON);
      await (isKept ? this.#setAside(id) : this.#remove(id));
    }
  }

  async #setAside(id: string): Promise<void> {
    const kept = (await readdir(this.#path))
      .map((name) => ({ name, number: Number(ASIDE.exec(name)?.[1] ?? 0) }))
      .filter(({ number }) => number > 0)
      .sort((a, b) => b.number - a.number);
    const aside = `${id}.aside-${(kept[0]?.number ?? 0) + 1}`;
    await renameDurably(this.#directory(id), this.#directory(aside));
    for (const { name } of kept.slice(ASIDE_MAX - 1))
      if (!(await this.#awaitsDecision(name))) await this.#remove(name);
  }

  /** True if the store or one of its tails may have acknowledged messages about which no operator has decided. */
  async #awaitsDecision(name: string): Promise<boolean> {
    const cut = cutDirectoryOf(this.#directory(name));
    const notes = (await readdir(cut).catch(() => [])).filter((file) => file.endsWith('.txt'));
    for (const file of [join(this.#directory(name), REASON), ...notes.map((note) => join(cut, note))])
      if (awaitsDecision(await readFile(file, 'utf8').catch(() => ''))) return true;
    return false;
  }

  async #remove(name: string): Promise<void> {
    // The next start removes what is left.
    await removeUnlessInUse(this.#directory(name));
    await fsyncDirectory(this.#path);
  }

  // The lock ----------------------------------------------------------------------------------------------------------

  async #takeLock(): Promise<void> {
    try {
      await makePrivateDirectory(this.#path);
      this.#lock ??= await ServerLock.take(this.#path);
      await restrictStorePermissions(this.#path, this.#deps.log);
    } catch (error) {
      throw error instanceof CodedError ? error : this.#unusable(this.#path, error);
    }
  }

  /** Releases the lock once none of this root's stores is open. */
  async #unlockWhenIdle(): Promise<void> {
    if (this.#open.size > 0) return;
    const lock = this.#lock;
    this.#lock = null;
    await lock?.release();
  }

  #unusable(path: string, error: unknown): StoreError {
    return new StoreError(
      'LS_STORE_UNUSABLE',
      storeErrors.LS_STORE_UNUSABLE(path, storageErrorReason(error)),
    );
  }
}
