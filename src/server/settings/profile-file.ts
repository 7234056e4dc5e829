/**
 * Changes the profile of one server in its file. The caller passes the hash of the text that it has read. If the
 * file has changed since, nothing is written.
 */
import { constants } from 'node:fs';
import { access, mkdir, readdir, readFile, realpath, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import {
  CodedError,
  decodeText,
  errorCode,
  errorText,
  otherServer,
  whyUnreadable,
} from '../../base/index.ts';
import {
  digestOf,
  draftProfile,
  leavesOf,
  loadProfile,
  profileKeys,
  withEditLock,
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
import { platform, PRIVATE_DIRECTORY, PRIVATE_FILE } from '../../io/platform/index.ts';
import {
  asServer,
  checkText,
  draftApply,
  withValues,
  type ApplyDraft,
  type CheckedText,
  type ServerSettings,
} from './apply-draft.ts';
import { applyError } from './apply-errors.ts';
import type { ApplyPart, CopyChange } from './apply-plan.ts';
import { replaceFile } from './replace-file.ts';
import { SaveError, saveErrorFor } from './save-error.ts';
import { validateStart } from './start-check.ts';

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

  /** `running`: the profile in use. */
  async settings(running: Profile): Promise<
    Readonly<{
      file: string;
      hash: string;
      faults: readonly ProfileIssue[];
      settings: readonly ProfileSetting[];
    }>
  > {
    const bytes = await bytesIn(this.#request.file);
    const found = await asServer(running)({ ...this.#request, text: decodeText(bytes) });
    return {
      file: this.#request.file,
      hash: hashOf(bytes),
      faults: found.issues,
      settings: settingsIn(found, running, this.#request.home),
    };
  }

  /** `running`: the profile in use, if the server is running. */
  async draft(changes: readonly ProfileChange[], running?: Profile): Promise<ProfileDraft> {
    return this.#draft(await bytesIn(this.#request.file), changes, running);
  }

  async #draft(
    bytes: Uint8Array,
    changes: readonly ProfileChange[],
    running?: Profile,
  ): Promise<ProfileDraft> {
    const request = this.#request;
    if (running !== undefined) return draftProfile(request, bytes, changes, asServer(running));
    const text = decodeText(bytes);
    const before = await loadProfile({ ...request, purpose: 'look', text }).catch(() => undefined);
    return draftProfile(request, bytes, changes, (next) =>
      validateStart(next, { before, checker: { kind: 'command' } }),
    );
  }

  /** Rejects with `SaveError` if the file has errors. With `running`, also if the server could not start with it. */
  async read(running?: Profile): Promise<CheckedText & Readonly<{ path: string; hash: string }>> {
    const { file } = this.#request;
    const bytes = await bytesIn(file);
    const checked = await (running === undefined
      ? checkText({ ...this.#request, purpose: 'look' }, decodeText(bytes))
      : checkText(this.#request, decodeText(bytes), asServer(running)));
    return { ...checked, path: file, hash: hashOf(bytes) };
  }

  /** Rejects with `SaveError` if this server can't do its part of an apply. Writes nothing. */
  async draftApply(now: ServerSettings, part: ApplyPart): Promise<ApplyDraft> {
    const { file } = this.#request;
    const bytes = await bytesIn(file);
    if (hashOf(bytes) !== part.hash) throw applyError('LS_APPLY_CHANGED');
    const { edits = [] } = part;
    const edited = edits.length === 0 ? null : await this.#draft(bytes, edits, now.running.profile);
    const error = saveErrorFor(edited?.faults ?? []);
    if (error !== null) throw error;
    const found = await draftApply(this.#request, edited?.bytes ?? bytes, now, part);
    const isEdited = edited !== null && hashOf(edited.bytes) !== part.hash;
    const draft = { ...found, bytes: found.bytes ?? (isEdited ? edited.bytes : null) };
    const why = draft.bytes === null ? null : await whyReadOnly(file);
    if (why !== null) throw applyError('LS_APPLY_READ_ONLY', file, why);
    return draft;
  }

  /** Replaces the text with this hash. `store`: the directory that keeps previous versions. */
  write(hash: string, bytes: Uint8Array, store: string): Promise<void> {
    return this.#serialised(async () => this.#write(await bytesIn(this.#request.file), hash, bytes, store));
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

  async #write(former: Uint8Array, hash: string, bytes: Uint8Array, store: string): Promise<void> {
    const { file } = this.#request;
    await written(file, async () => {
      await backUp(store, former);
      await replace(file, hash, bytes);
    });
    this.#last = { former, hash: hashOf(bytes) };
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
  async copyLeaves(changes: readonly CopyChange[]): Promise<readonly string[]> {
    const request = changes.length === 0 ? null : await this.#copyRequest();
    if (request === null) return [];
    const bytes = await bytesIn(request.file);
    const before = await checkText(request, decodeText(bytes));
    const differing = profileKeys().flatMap((key) => {
      const change = changes.find((one) => one.key === key.key);
      if (change === undefined) return [];
      const digest = digestOf(key, leavesOf(before.snapshot, key));
      return digest === digestOf(key, change.leaves)
        ? []
        : [{ ...change, isBehind: change.former?.includes(digest) ?? true }];
    });
    const values = differing.flatMap(({ key, leaves, isBehind }) =>
      isBehind ? [[key, leaves] as const] : [],
    );
    const { encoded } = await withValues(request, bytes, before, Object.fromEntries(values));
    if (encoded !== null) await written(request.file, () => replace(request.file, hashOf(bytes), encoded));
    return differing.flatMap(({ key, isBehind }) => (isBehind ? [] : [key]));
  }

  /** Returns null if this machine has no copy of the other server's profile. */
  async #copyRequest(): Promise<ProfileRequest | null> {
    const { file, server } = this.#request;
    const other = otherServer(server);
    const otherFile = join(dirname(dirname(file)), other, basename(file));
    if (basename(dirname(file)) !== server || (await stat(otherFile).catch(() => null)) === null) return null;
    return { ...this.#request, file: otherFile, server: other, sets: [], purpose: 'look' };
  }
}

/** Returns null if `replace` has the permissions that it needs. */
async function whyReadOnly(path: string): Promise<string | null> {
  try {
    const file = await realpath(path);
    await access(dirname(file), constants.W_OK);
    const user = process.getuid?.() ?? 0;
    const { uid, mode } = await stat(file);
    if ((mode & 0o200) === 0) return 'it is read-only';
    return user === 0 || uid === user ? null : 'it belongs to another user';
  } catch (error) {
    const code = errorCode(error);
    if (code === 'EACCES') return 'it has no permission for the directory';
    return code === 'EROFS' ? 'the file system is read-only' : errorText(error);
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
    if (error instanceof CodedError) throw error;
    throw refused('LS_PROFILE_WRITE', profileErrors.LS_PROFILE_WRITE(file, errorText(error)));
  }
}

/** Replaces the whole file in one step, and keeps its owner and permissions. A link stays a link. */
const replace = (path: string, hash: string, bytes: Uint8Array): Promise<void> =>
  withEditLock(path, async (file) => {
    if (hashOf(await readFile(file)) !== hash) throw conflictError(path);
    await replaceFile(file, bytes);
  });

/** Does nothing without a store: a new directory would look like the store of a server that has run. */
async function backUp(store: string, bytes: Uint8Array): Promise<void> {
  if ((await stat(store).catch(() => null)) === null) return;
  const directory = join(store, 'profiles');
  await mkdir(directory, { recursive: true, mode: PRIVATE_DIRECTORY });
  const name = `${new Date().toISOString().replaceAll(':', '-')}.yaml`;
  await writeFile(join(directory, name), bytes, { mode: PRIVATE_FILE });
  const names = (await readdir(directory)).sort();
  for (const old of names.slice(0, -BACKUPS_MAX))
    await platform.remove(join(directory, old), { force: true });
}

const refused = (code: ProfileIssue['code'], text: string): SaveError => new SaveError(code, text);
const conflictError = (file: string): SaveError =>
  refused('LS_PROFILE_CHANGED', profileErrors.LS_PROFILE_CHANGED(file));
