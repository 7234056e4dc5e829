/**
 * One store directory `<root>/<storeId>`: identity.json, journal/ and state/, and also cut/ once rule Tail
 * has cut something.
 * Source: PROTOCOL.md §1, §5.
 */
import { mkdir, readdir, statfs, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import {
  assert,
  DamageError,
  damageIn,
  errorCode,
  errorText,
  nullIfMissing,
  type Damage,
  type Log,
} from '../../base/index.ts';
import {
  COPY_BYTES,
  covers,
  CURRENT_FORMATS,
  LAST_RELEASE_FORMATS,
  seq,
  type PairId,
  type Seq,
  type StoreFormats,
} from '../../core/pair/index.ts';
import { journalStart, type JournalPosition } from '../../core/replication/index.ts';
import {
  UNCHECKED,
  type StoreIdentity,
  type Journal,
  type DiskSpace,
  type StateStore,
  type Store,
  type CheckStep,
  type IntegrityRecord,
} from '../../ports/index.ts';
import {
  createJournal,
  isUnreadable,
  journalErrors,
  openJournal,
  storageErrorReason,
  trimDamage,
  type JournalOptions,
  type JournalPaths,
} from '../journal/index.ts';
import {
  fsyncDirectory,
  renameDurably,
  makePrivateDirectory,
  PRIVATE_DIRECTORY,
  writeFileDurably,
} from '../platform/index.ts';
import { currentPathIn, REASON } from './current-file.ts';
import { StoreError, storeErrors } from './errors.ts';
import { identityFiles, identityPathIn, readIdentity } from './identity-file.ts';
import { readIntegrity, writeIntegrity } from './integrity-file.ts';
import { openLmdbState } from './lmdb-state.ts';
import { copyOf, SmallFiles, type FileTexts } from './small-files.ts';
import { testWrite } from './test-write.ts';
import { unreadableState } from './unreadable-state.ts';
import {
  readVersion,
  versionFiles,
  versionPathIn,
  type StoreProgram,
  type StoreVersion,
} from './version-file.ts';

/** Enough for one record and some names. A record is no longer than its copy on the share. */
const IDENTITY_BYTES_MAX = 2 * COPY_BYTES;
const VERSION_BYTES_MAX = 1024;

export type FileStoreDeps = Readonly<{
  directory: string;
  options: JournalOptions;
  program: StoreProgram;
  log: Log;
  closed: () => Promise<void>;
}>;

type StoreFiles = Pick<Store, 'identity' | 'integrity'> &
  Readonly<{ version: StoreVersion; files: SmallFiles }>;

export class FileStore implements Store {
  readonly directory: string;
  readonly journal: Journal;
  readonly state: StateStore;
  clearedOf: PairId | undefined;
  readonly integrity: IntegrityRecord;
  readonly #closed: () => Promise<void>;
  readonly #files: SmallFiles;
  #identity: StoreIdentity;
  #version: StoreVersion;
  #isClosed = false;

  private constructor(
    deps: FileStoreDeps,
    { identity, version, integrity, files }: StoreFiles,
    journal: Journal,
    state: StateStore,
  ) {
    this.directory = deps.directory;
    this.#closed = deps.closed;
    this.#files = files;
    this.#identity = identity;
    this.#version = version;
    this.integrity = integrity;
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
    // It may join a server of the last release.
    const version = { program, uses: LAST_RELEASE_FORMATS };
    const files = new SmallFiles();
    await files.save(versionFiles(deps.directory, version));
    await files.save(identityFiles(deps.directory, identity, version.uses));
    return new FileStore(deps, { identity, version, integrity: UNCHECKED, files }, journal, state);
  }

  /**
   * Opens the store that an earlier run left. Its journal is synced when it fulfils.
   *
   * A journal with damage that can't be trimmed is set aside, and the store continues with an empty one as
   * *incomplete*. It keeps its storeId and pairId, so that its origin stays clear, but it can never claim,
   * and asks for a full synchronisation. With a new storeId or a cut journal, it could pass for a virgin
   * store, or for one that is merely out of date. `damage`: what is wrong with the file `current`.
   */
  static async open(deps: FileStoreDeps, damage: string | null): Promise<FileStore> {
    const { directory, log } = deps;
    const opened = await openSmallFiles(deps, damage);
    const { version, files } = opened;
    let { identity, integrity } = opened;
    const unreadable: { error?: DamageError } = {};
    let state = await openLmdbState(join(directory, 'state')).catch((error: unknown) => {
      if (!(error instanceof DamageError)) throw error;
      return unreadableState((unreadable.error = error), seq(0));
    });
    try {
      const paths = journalPaths(deps);
      const isMade = identity.isComplete || (await hasSegments(paths.directory));
      const applied = appliedOf(identity, state);
      let opening = isMade ? await openJournal(paths, applied) : null;
      if (opening?.kind === 'damaged') {
        const why = `the journal is corrupt in ${basename(opening.file)}: ${opening.why}`;
        integrity = { ...integrity, damage: [outsideState(why), ...integrity.damage] };
        await writeIntegrity(directory, integrity);
        if (await trimDamage(paths.directory, applied)) opening = await openJournal(paths, applied);
      }
      if (opening?.kind === 'opened') {
        const { torn, journal } = opening;
        if (identity.isComplete && journal.firstSeq > state.appliedSeq + 1) {
          await state.close();
          const why = `the state is missing or outdated: it ends with entry ${state.appliedSeq}, but the journal begins with entry ${journal.firstSeq}`;
          state = unreadableState(unreadable.error ?? new DamageError(why), seq(journal.firstSeq - 1));
        }
        if (torn !== null)
          log.write({
            level: 'info',
            text: `The last write before this server stopped was incomplete and was removed (${torn.file}, byte ${torn.offset})`,
          });
        return new FileStore(deps, { identity, version, integrity, files }, journal, state);
      }
      if (opening !== null) {
        const { file, offset, why } = opening;
        const text = journalErrors.LS_JOURNAL_DAMAGED(file, offset, why);
        identity = { ...identity, isComplete: false };
        // Written before the journal is changed, so that after a crash from here on, the store can't claim.
        await files.save(identityFiles(directory, identity, version.uses));
        const aside = await setJournalAside(directory, text);
        log.write({
          level: 'error',
          code: 'LS_JOURNAL_DAMAGED',
          text: `${text}. The journal was set aside in ${aside}. This server can't become active until a full synchronisation is complete`,
          fields: { file, offset },
        });
      }
      return new FileStore(
        deps,
        { identity, version, integrity, files },
        await createJournal(paths, journalStart),
        state,
      );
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
    await this.#files.save(identityFiles(this.directory, identity, this.uses));
    this.#identity = identity;
    // Reserves space for the next identity while there is some. If there is none, the next claim finds out
    // before it starts.
    await this.#reserveSmallFiles().catch(() => undefined);
  }

  saveIntegrity(record: IntegrityRecord): Promise<void> {
    return writeIntegrity(this.directory, record);
  }

  /** Makes this store the present one of its root. Durable when it fulfils. */
  saveAsCurrent(): Promise<void> {
    return this.#files.save(currentFile(this.directory));
  }

  async *check(): AsyncGenerator<CheckStep> {
    const damaged = (why: string): CheckStep => ({ bytes: 0, damage: [{ key: null, why }] });
    try {
      if (!this.#identity.isComplete && (await damagedJournalsIn(this.directory)).length > 0)
        yield damaged('its journal was corrupt, and is set aside');
      yield* this.state.check();
      yield* this.journal.check();
      const paths = await this.#files.damaged();
      yield { bytes: 0, damage: paths.map((path) => outsideState(`the file ${basename(path)} is corrupt`)) };
    } catch (error) {
      const isLost = !this.#isClosed && (errorCode(error) === 'ENOENT' || isUnreadable(error));
      yield damaged(isLost ? `a file can't be read (${errorText(error)})` : damageIn(error).why);
    }
  }

  async repairInPlace(through: Seq): Promise<void> {
    if (this.#isClosed) return;
    // Another program may have deleted it.
    await makePrivateDirectory(join(this.directory, 'journal'));
    await fsyncDirectory(this.directory);
    await this.#files.repair();
    await this.journal.trim(through, 'damaged');
  }

  async reserveClaim(): Promise<void> {
    try {
      await this.#reserveSmallFiles();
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

  async sizeOnDisk(): Promise<number> {
    const names = (await readdir(this.directory, { recursive: true })).filter(
      (name) => !name.startsWith('cut'),
    );
    const files = await Promise.all(names.map((name) => stat(join(this.directory, name)).catch(() => null)));
    return files.reduce((sum, file) => sum + (file?.size ?? 0), 0);
  }

  async #reserveSmallFiles(): Promise<void> {
    const path = identityPathIn(this.directory);
    await this.#files.reserve([path, copyOf(path)], IDENTITY_BYTES_MAX);
    // A full disk must not end both servers at the step to the current format.
    const version = versionPathIn(this.directory);
    if (!covers(this.uses, CURRENT_FORMATS))
      await this.#files.reserve([version, copyOf(version)], VERSION_BYTES_MAX);
  }

  get uses(): StoreFormats {
    return this.#version.uses;
  }

  async saveUses(uses: StoreFormats): Promise<void> {
    assert(covers(uses, this.uses), 'a store never stops using a format');
    const version = { ...this.#version, uses };
    await this.#files.save(versionFiles(this.directory, version));
    await this.#files.save(identityFiles(this.directory, this.#identity, uses));
    this.#version = version;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#files.close();
    await this.journal.close();
    await this.state.close();
    await this.#closed();
  }
}

/** Reads the small files, from their copies if they are damaged, and writes those again that differ. */
async function openSmallFiles(
  { directory, program: { program, knows } }: FileStoreDeps,
  damageOfCurrent: string | null,
): Promise<StoreFiles> {
  const previous = await readVersion(directory, knows);
  const version = { program, uses: previous.uses };
  const { identity, damage } = await readIdentity(directory, basename(directory), previous.hasCopies);
  const known = await readIntegrity(directory);
  const found = [damageOfCurrent, previous.damage, damage].filter((why) => why !== null).map(outsideState);
  const files = new SmallFiles();
  files.expect({ ...currentFile(directory), ...identityFiles(directory, identity, version.uses) });
  const repair = async (): Promise<void> => {
    await files.repair();
    // This comes last, because it says that the copy of the identity is up to date.
    files.expect(versionFiles(directory, version));
    await files.repair();
  };
  // A server starts even on a full disk, unless the store must record that this release uses it.
  await repair().catch((error: unknown) => {
    if (previous.program !== program || !previous.hasCopies) throw error;
  });
  return { identity, version, integrity: { ...known, damage: [...found, ...known.damage] }, files };
}

const currentFile = (directory: string): FileTexts => ({
  [currentPathIn(dirname(directory))]: `${basename(directory)}\n`,
});

const outsideState = (why: string): Damage => ({ key: null, why, isOutsideState: true });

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
  ((await readdir(directory).catch(nullIfMissing)) ?? []).filter((name) => DAMAGED.test(name));

async function setJournalAside(directory: string, why: string): Promise<string> {
  const numbers = (await damagedJournalsIn(directory)).map((name) => Number(DAMAGED.exec(name)?.[1]));
  const aside = join(directory, `journal.damaged-${Math.max(0, ...numbers) + 1}`);
  const journal = join(directory, 'journal');
  await makePrivateDirectory(journal);
  await writeFileDurably(join(journal, REASON), `${why}\n`);
  await renameDurably(journal, aside);
  return aside;
}
