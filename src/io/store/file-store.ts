/**
 * One store directory `<root>/<storeId>`: identity.json, journal/ and state/, and also cut/ once rule Tail
 * has cut something.
 * Source: PROTOCOL.md §1, §5.
 */
import { mkdir, readdir, statfs } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { assert, type Log } from '../../base/index.ts';
import {
  COPY_BYTES,
  covers,
  FIRST_FORMATS,
  seq,
  type PairId,
  type StoreFormats,
} from '../../core/pair/index.ts';
import { journalStart, type JournalPosition } from '../../core/replication/index.ts';
import type { StoreIdentity, Journal, DiskSpace, StateStore, Store } from '../../ports/index.ts';
import {
  createJournal,
  journalErrors,
  openJournal,
  storageErrorReason,
  type JournalOptions,
  type JournalPaths,
} from '../journal/index.ts';
import {
  renameDurably,
  makePrivateDirectory,
  PRIVATE_DIRECTORY,
  reserveDurably,
  writeFileDurably,
} from '../platform/index.ts';
import { StoreError, storeErrors } from './errors.ts';
import { readIdentity, writeIdentity } from './identity-file.ts';
import { openLmdbState } from './lmdb-state.ts';
import { testWrite } from './test-write.ts';
import { readVersion, writeVersion, type StoreProgram, type StoreVersion } from './version-file.ts';

/** Enough for one record and some names. A record is no longer than its copy on the share. */
const IDENTITY_BYTES_MAX = 2 * COPY_BYTES;

export type FileStoreDeps = Readonly<{
  directory: string;
  options: JournalOptions;
  program: StoreProgram;
  log: Log;
  closed: () => Promise<void>;
}>;

export class FileStore implements Store {
  readonly directory: string;
  readonly journal: Journal;
  readonly state: StateStore;
  clearedOf: PairId | undefined;
  readonly #closed: () => Promise<void>;
  #identity: StoreIdentity;
  #version: StoreVersion;
  #isClosed = false;

  private constructor(
    deps: FileStoreDeps,
    { identity, version }: Readonly<{ identity: StoreIdentity; version: StoreVersion }>,
    journal: Journal,
    state: StateStore,
  ) {
    this.directory = deps.directory;
    this.#closed = deps.closed;
    this.#identity = identity;
    this.#version = version;
    this.journal = journal;
    this.state = state;
  }

  /** Creates a store whose journal starts at `start`. Durable when it fulfils, except for the directory's own name. */
  static async create(
    deps: FileStoreDeps,
    identity: StoreIdentity,
    start: JournalPosition,
  ): Promise<FileStore> {
    await mkdir(deps.directory, { mode: PRIVATE_DIRECTORY });
    const journal = await createJournal(journalPaths(deps), start);
    const state = await openLmdbState(join(deps.directory, 'state'));
    const { program } = deps.program;
    const version = { program, uses: { journal: FIRST_FORMATS.journal, store: FIRST_FORMATS.store } };
    await writeVersion(deps.directory, version);
    await writeIdentity(deps.directory, identity, version.uses);
    return new FileStore(deps, { identity, version }, journal, state);
  }

  /**
   * Opens the store that an earlier run left. Its journal is synced when it fulfils.
   *
   * A damaged journal is set aside in the directory, and the store continues with an empty one as
   * *incomplete*. It keeps its storeId and pairId, so that its origin stays clear, but it can never claim,
   * and asks for a full synchronisation. With a new storeId or a cut journal, it could pass for a virgin
   * store, or for one that is merely out of date.
   */
  static async open(deps: FileStoreDeps): Promise<FileStore> {
    const { directory, log } = deps;
    const { program, knows } = deps.program;
    const { uses, program: previous } = await readVersion(directory, knows);
    const version = { program, uses };
    let identity = await readIdentity(directory, basename(directory));
    if (previous !== program) await writeVersion(directory, version);
    const state = await openLmdbState(join(directory, 'state'));
    try {
      const paths = journalPaths(deps);
      const isMade = identity.isComplete || (await hasSegments(paths.directory));
      const opening = isMade ? await openJournal(paths, appliedOf(identity, state)) : null;
      if (opening?.kind === 'opened') {
        const { torn, journal } = opening;
        if (identity.isComplete && journal.firstSeq > state.appliedSeq + 1) {
          await journal.close();
          const why = `it is missing or outdated: it ends with entry ${state.appliedSeq}, but the journal begins with entry ${journal.firstSeq}`;
          throw new StoreError('LS_STORE_STATE', storeErrors.LS_STORE_STATE(join(directory, 'state'), why));
        }
        if (torn !== null)
          log.write({
            level: 'info',
            text: `The last write before this server stopped was incomplete and was removed (${torn.file}, byte ${torn.offset})`,
          });
        return new FileStore(deps, { identity, version }, journal, state);
      }
      if (opening !== null) {
        const { file, offset, why } = opening;
        const text = journalErrors.LS_JOURNAL_DAMAGED(file, offset, why);
        identity = { ...identity, isComplete: false };
        // Written before the journal is changed, so that after a crash from here on, the store can't claim.
        await writeIdentity(directory, identity, uses);
        const aside = await setJournalAside(directory, text);
        log.write({
          level: 'error',
          code: 'LS_JOURNAL_DAMAGED',
          text: `${text}. The journal was set aside in ${aside}. This server can't become active until a full synchronisation is complete`,
          fields: { file, offset },
        });
      }
      return new FileStore(deps, { identity, version }, await createJournal(paths, journalStart), state);
    } catch (error) {
      await state.close();
      throw error;
    }
  }

  get identity(): StoreIdentity {
    return this.#identity;
  }

  async saveIdentity(identity: StoreIdentity): Promise<void> {
    assert(identity.storeId === this.#identity.storeId, 'a storeId never changes');
    await writeIdentity(this.directory, identity, this.uses);
    this.#identity = identity;
    // Reserves space for the next identity while there is some. If there is none, the next claim finds out
    // before it starts.
    await this.#reserveIdentity().catch(() => undefined);
  }

  async reserveClaim(): Promise<void> {
    try {
      await this.#reserveIdentity();
      await this.journal.reserve();
    } catch (error) {
      const why = error instanceof Error && 'code' in error ? storageErrorReason(error) : String(error);
      throw new StoreError('LS_STORE_ROOM', storeErrors.LS_STORE_ROOM(this.directory, why));
    }
  }

  async testWrite(): Promise<string | null> {
    const why = await testWrite(this.directory);
    // A store that was replaced meanwhile has no directory.
    return this.#isClosed ? null : why;
  }

  async diskSpace(): Promise<DiskSpace | null> {
    try {
      const { bavail, blocks, bsize } = await statfs(this.directory);
      return {
        place: this.directory,
        free: bavail * bsize,
        reusable: this.state.reusableBytes,
        total: blocks * bsize,
      };
    } catch {
      return null;
    }
  }

  #reserveIdentity(): Promise<void> {
    return reserveDurably(join(this.directory, 'identity.json'), IDENTITY_BYTES_MAX);
  }

  get uses(): StoreFormats {
    return this.#version.uses;
  }

  async saveUses(uses: StoreFormats): Promise<void> {
    assert(covers(uses, this.uses), 'a store never stops using a format');
    const version = { ...this.#version, uses };
    await writeVersion(this.directory, version);
    await writeIdentity(this.directory, this.#identity, uses);
    this.#version = version;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.journal.close();
    await this.state.close();
    await this.#closed();
  }
}

/**
 * The journal of an incomplete store may have been replaced by an empty one, which ends below the state's
 * `appliedSeq`.
 */
const appliedOf = (identity: StoreIdentity, state: StateStore) =>
  identity.isComplete ? state.appliedSeq : seq(0);

/** Where a store keeps the entries that rule Tail has cut off its journal. */
export const cutDirectoryOf = (directory: string): string => join(directory, 'cut');

const journalPaths = ({ directory, options }: FileStoreDeps): JournalPaths => ({
  directory: join(directory, 'journal'),
  cutDirectory: cutDirectoryOf(directory),
  options,
});

const hasSegments = async (journal: string): Promise<boolean> =>
  (await readdir(journal).catch(() => [])).some((name) => name.endsWith('.seg'));

const DAMAGED = /^journal\.damaged-(\d+)$/;

/** The damaged journals in the store directory. */
export const damagedJournalsIn = async (directory: string): Promise<string[]> =>
  (await readdir(directory)).filter((name) => DAMAGED.test(name));

async function setJournalAside(directory: string, why: string): Promise<string> {
  const numbers = (await damagedJournalsIn(directory)).map((name) => Number(DAMAGED.exec(name)?.[1]));
  const aside = join(directory, `journal.damaged-${Math.max(0, ...numbers) + 1}`);
  const journal = join(directory, 'journal');
  await makePrivateDirectory(journal);
  await writeFileDurably(join(journal, 'reason.txt'), `${why}\n`);
  await renameDurably(journal, aside);
  return aside;
}
