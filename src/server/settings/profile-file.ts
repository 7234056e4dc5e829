/**
 * Changes the profile of one server in its file. The caller passes the hash of the text that it has read. If the
 * file has changed since, nothing is written.
 */
import { mkdir, open, readdir, readFile, realpath, rename, rm, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { decodeText, errorText, otherServer, whyUnreadable } from '../../base/index.ts';
import { fileLocks, PRIVATE_DIRECTORY, PRIVATE_FILE } from '../../io/system/index.ts';
import {
  draftProfile,
  validateProfile,
  hashOf,
  profileErrors,
  settingsIn,
  type ProfileChange,
  type ProfileDraft,
  type Profile,
  type ProfileIssue,
  type ProfileRequest,
  type ProfileSetting,
} from '../../profile/index.ts';
import { SaveError, saveErrorFor } from './save-error.ts';

/** `former`: the value that was replaced. */
export type ReplacedValue = ProfileChange & Readonly<{ former: string }>;

/** Number of previous versions to keep in the store, so that an operator can go back. */
const BACKUPS_MAX = 10;

export class ProfileFile {
  readonly #request: ProfileRequest;
  /** The last change, which may be rolled back if the other server can't save its part. */
  #last: Readonly<{ former: Uint8Array; hash: string }> | null = null;
  /** Settles when no write is in progress. */
  #written: Promise<unknown> = Promise.resolve();

  constructor(request: ProfileRequest) {
    this.#request = request;
  }

  /** `running`: the profile with which the server has started. */
  async settings(running: Profile): Promise<
    Readonly<{
      file: string;
      hash: string;
      faults: readonly ProfileIssue[];
      settings: readonly ProfileSetting[];
    }>
  > {
    const bytes = await bytesIn(this.#request.file);
    const found = await validateProfile({ ...this.#request, text: decodeText(bytes) });
    return {
      file: this.#request.file,
      hash: hashOf(bytes),
      faults: found.issues,
      settings: settingsIn(found, running, this.#request.home),
    };
  }

  async draft(changes: readonly ProfileChange[]): Promise<ProfileDraft> {
    return draftProfile(this.#request, await bytesIn(this.#request.file), changes);
  }

  /** Returns what was written. Rejects with `SaveError`, and the file is then unchanged. */
  save(hash: string, changes: readonly ProfileChange[]): Promise<ProfileDraft> {
    return this.#serialised(() => this.#save(hash, changes));
  }

  /** Restores the text with this hash. Returns false if the last change did not replace it. */
  takeBack(hash: string): Promise<boolean> {
    return this.#serialised(() => this.#takeBack(hash));
  }

  /** Allows the rollback of a change that a slow disk is still writing. */
  #serialised<T>(write: () => Promise<T>): Promise<T> {
    const written = this.#written.then(write);
    this.#written = written.catch(() => undefined);
    return written;
  }

  async #save(hash: string, changes: readonly ProfileChange[]): Promise<ProfileDraft> {
    const { file } = this.#request;
    const former = await bytesIn(file);
    const draft = await draftProfile(this.#request, former, changes);
    if (draft.hash !== hash) throw conflictError(file);
    const error = saveErrorFor(draft.faults);
    if (error !== null) throw error;
    await written(file, async () => {
      await backUp(draft.store, former);
      await replace(file, hash, draft.bytes);
    });
    this.#last = { former, hash: hashOf(draft.bytes) };
    return draft;
  }

  async #takeBack(hash: string): Promise<boolean> {
    const last = this.#last;
    if (last === null || hashOf(last.former) !== hash) return false;
    await written(this.#request.file, () => replace(this.#request.file, last.hash, last.former));
    this.#last = null;
    return true;
  }

  /**
   * Applies changes of the other server's profile to its copy on this machine, because `lockstep init` writes both
   * profiles to both machines. Skips keys that had another value in the copy, and returns them.
   */
  async copy(changes: readonly ReplacedValue[]): Promise<readonly string[]> {
    const { file, server } = this.#request;
    const other = otherServer(server);
    const otherFile = join(dirname(dirname(file)), other, basename(file));
    if (basename(dirname(file)) !== server || (await stat(otherFile).catch(() => null)) === null) return [];
    const copy = new ProfileFile({
      ...this.#request,
      file: otherFile,
      server: other,
      sets: [],
      purpose: 'look',
    });
    const { hash, bytes, former } = await copy.draft(changes);
    // If both servers run on one machine, this is the file itself.
    if (hashOf(bytes) === hash) return [];
    const isBehind = (change: ReplacedValue, n: number): boolean => former[n]?.value === change.former;
    if (changes.some(isBehind)) await copy.save(hash, changes.filter(isBehind));
    return changes.filter((change, n) => !isBehind(change, n)).map(({ key }) => key);
  }
}

async function bytesIn(file: string): Promise<Uint8Array> {
  try {
    const why = whyUnreadable(await stat(file));
    if (why !== null) throw new Error(why);
    return await readFile(file);
  } catch (error) {
    throw refused('LS_PROFILE_FILE', profileErrors.LS_PROFILE_FILE(file, errorText(error)));
  }
}

async function written(file: string, write: () => Promise<void>): Promise<void> {
  try {
    await write();
  } catch (error) {
    if (error instanceof SaveError) throw error;
    throw refused('LS_PROFILE_WRITE', profileErrors.LS_PROFILE_WRITE(file, errorText(error)));
  }
}

/**
 * Replaces the whole file in one step, and keeps its owner and permissions. Locks the directory in the meantime. The
 * system releases this lock even if the process is killed.
 */
async function replace(path: string, hash: string, bytes: Uint8Array): Promise<void> {
  // A link stays a link.
  const file = await realpath(path);
  const directory = await open(dirname(file), 'r');
  try {
    lock(directory.fd, path);
    if (hashOf(await readFile(file)) !== hash) throw conflictError(path);
    await writeAtomically(file, bytes);
    await directory.sync();
  } finally {
    await directory.close();
  }
}

function lock(directory: number, path: string): void {
  try {
    fileLocks().flockSync(directory, 'exnb');
  } catch (error) {
    if (Reflect.get(Object(error), 'code') === 'EAGAIN') throw conflictError(path);
    throw error;
  }
}

async function writeAtomically(file: string, bytes: Uint8Array): Promise<void> {
  const temporary = `${file}.tmp`;
  const { uid, gid, mode } = await stat(file);
  await rm(temporary, { force: true });
  const handle = await open(temporary, 'wx', PRIVATE_FILE);
  try {
    await handle.writeFile(bytes);
    await handle.chown(uid, gid);
    await handle.chmod(mode & 0o777);
    await handle.sync();
    await rename(temporary, file);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  } finally {
    await handle.close();
  }
}

/** Does nothing without a store: a new directory would look like the store of a server that has run. */
async function backUp(store: string, bytes: Uint8Array): Promise<void> {
  if ((await stat(store).catch(() => null)) === null) return;
  const directory = join(store, 'profiles');
  await mkdir(directory, { recursive: true, mode: PRIVATE_DIRECTORY });
  const name = `${new Date().toISOString().replaceAll(':', '-')}.yaml`;
  await writeFile(join(directory, name), bytes, { mode: PRIVATE_FILE });
  const names = (await readdir(directory)).sort();
  for (const old of names.slice(0, -BACKUPS_MAX)) await rm(join(directory, old), { force: true });
}

const refused = (code: ProfileIssue['code'], text: string): SaveError => new SaveError(code, text);
const conflictError = (file: string): SaveError =>
  refused('LS_PROFILE_CHANGED', profileErrors.LS_PROFILE_CHANGED(file));
