/**
 * Keeps the settings that this server has applied, and compares them with its file and with those of the other
 * server.
 */
import { isDeepStrictEqual } from 'node:util';
import { errorText } from '../../base/index.ts';
import {
  allChanges,
  digestOf,
  leavesOf,
  profileOfSnapshot,
  snapshotOf,
  type Profile,
  type ProfileKey,
  type ProfileSnapshot,
  type RunningProfile,
} from '../../profile/index.ts';
import type { ProfileReport } from '../../reports/index.ts';
import type { ServerSettings } from './apply-draft.ts';
import { sharedKeys } from './apply-plan.ts';
import { isComparable, LEVEL_KEY } from './last-release.ts';
import type { SettingsHistory } from './settings-history.ts';

const KEYS_MAX = 20;

/** For each shared key, the digests of its values. */
export type SharedDigests = Readonly<Record<string, Readonly<{ running: string; applied: string }>>>;

export type AppliedSettingsDeps = Readonly<{
  running: RunningProfile;
  history: SettingsHistory;
  /** Called when settings were applied that wait for the next start. */
  onPending?: (() => void) | undefined;
  /** Rejects if the file has errors. */
  read: () => Promise<ProfileSnapshot>;
  /** Identifies the process of the other server; null while it is not connected. */
  peerId: () => string | null;
  hasOlderPeer: () => boolean;
  /** Sends this server's digests, and returns those of the other one; null if it is not responding. */
  exchange: (own: SharedDigests) => Promise<SharedDigests | null>;
}>;

export class AppliedSettings {
  readonly #deps: AppliedSettingsDeps;
  #now: ServerSettings;
  /** The profile in the file, or its first error. */
  #file: ProfileSnapshot | string;
  #reads = 0;
  #digests: SharedDigests | null = null;
  #peer: Readonly<{ id: string; digests: SharedDigests; level: string | undefined }> | null = null;
  /** The other server's process that has this server's current digests. */
  #informed: string | null = null;
  /** Computed at the first request after a change. */
  #report: ProfileReport | null = null;

  constructor(deps: AppliedSettingsDeps) {
    this.#deps = deps;
    const start = snapshotOf(deps.running.current);
    this.#now = { running: start, applied: start };
    this.#file = start;
  }

  get now(): ServerSettings {
    return this.#now;
  }

  /** The settings of the next start. If the file has errors, those that were applied. */
  get next(): Profile {
    return (typeof this.#file === 'string' ? this.#now.applied : this.#file).profile;
  }

  get history(): SettingsHistory {
    return this.#deps.history;
  }

  /** Returns true if the other server had another value for this shared key when it last reported. */
  differs(key: string): boolean {
    const theirs = this.#comparable(this.#peer?.digests ?? {})[key];
    return theirs !== undefined && theirs.applied !== this.#ownDigests()[key]?.applied;
  }

  /** The digest of `LEVEL_KEY` on the other server; undefined unless that has the last release, and has sent it. */
  get peerLevel(): string | undefined {
    return this.#peer?.id === this.#deps.peerId() ? this.#peer.level : undefined;
  }

  get hasOlderPeer(): boolean {
    return this.#deps.hasOlderPeer();
  }

  /** Returns false if the other server would misread this key's value in one of these profiles. */
  canShare(key: ProfileKey, ...snapshots: readonly ProfileSnapshot[]): boolean {
    return !this.#deps.hasOlderPeer() || snapshots.every((one) => isComparable(key, one, this.peerLevel));
  }

  /** Returns null if the file, this server and the other one agree. */
  report(): ProfileReport | null {
    const report = (this.#report ??= this.#newReport());
    // A server that has restarted may have other settings.
    const different = this.#peer?.id === this.#deps.peerId() ? report.different : [];
    const count = report.edited.length + report.needRestart.length + different.length;
    return count === 0 && report.error === undefined ? null : { ...report, different };
  }

  async activate({ running, applied, file }: ServerSettings & { file: ProfileSnapshot }): Promise<void> {
    const isNew = allChanges(this.#now.running, running).length > 0;
    const former = this.#ownDigests();
    this.#now = { running, applied };
    [this.#digests, this.#informed, this.#report] = [null, null, null];
    this.history.choose(this.#appliedValues().filter(([key, digest]) => former[key]?.applied !== digest));
    if (allChanges(running, applied).length > 0) this.#deps.onPending?.();
    this.#file = file;
    // The file may have been edited again since it was drafted.
    void this.readFile();
    if (isNew) await this.#deps.running.replace(profileOfSnapshot(running));
  }

  /** True if the server would not start with its file. The cause may end without an edit, as a busy port does. */
  get hasFileError(): boolean {
    return typeof this.#file === 'string';
  }

  /** Never rejects. */
  async readFile(): Promise<void> {
    const number = ++this.#reads;
    const file = await this.#deps.read().catch((error: unknown) => errorText(error).split('\n', 1).join(''));
    if (number === this.#reads) [this.#file, this.#report] = [file, null];
  }

  /** Exchanges the digests, unless the other server's process has the current ones. */
  async compare(): Promise<void> {
    const id = this.#deps.peerId();
    if (id === null || id === this.#informed) return;
    const own = this.#comparable(this.#ownDigests());
    const theirs = await this.#deps.exchange(own);
    if (theirs === null || id !== this.#deps.peerId()) return;
    if (isDeepStrictEqual(own, this.receive(theirs))) this.#informed = id;
  }

  /** Takes the other server's digests, and returns this server's. */
  receive(digests: SharedDigests): SharedDigests {
    const id = this.#deps.peerId();
    this.#peer = id === null ? null : { id, digests, level: digests[LEVEL_KEY]?.applied };
    this.history.agree(this.#appliedValues().filter(([key, digest]) => digests[key]?.applied === digest));
    this.#report = null;
    return this.#comparable(this.#ownDigests());
  }

  #comparable(digests: SharedDigests): SharedDigests {
    const { running, applied } = this.#now;
    const keys = new Set(
      sharedKeys().flatMap((key) => (this.canShare(key, running, applied) ? [key.key] : [])),
    );
    return Object.fromEntries(Object.entries(digests).filter(([key]) => keys.has(key)));
  }

  #appliedValues(): [key: string, digest: string][] {
    return Object.entries(this.#ownDigests()).map(([key, { applied }]) => [key, applied]);
  }

  #ownDigests(): SharedDigests {
    const { running, applied } = this.#now;
    return (this.#digests ??= Object.fromEntries(
      sharedKeys().map((key) => [
        key.key,
        { running: digestOf(key, leavesOf(running, key)), applied: digestOf(key, leavesOf(applied, key)) },
      ]),
    ));
  }

  #newReport(): ProfileReport {
    const { running, applied } = this.#now;
    const file = this.#file;
    const keysOf = (before: ProfileSnapshot, after: ProfileSnapshot): string[] =>
      allChanges(before, after)
        .slice(0, KEYS_MAX)
        .map(({ path }) => path.join('.'));
    const different = Object.entries(this.#comparable(this.#peer?.digests ?? {})).flatMap(([key, theirs]) => {
      const own = this.#ownDigests()[key] ?? theirs;
      return own.running === theirs.running && own.applied === theirs.applied ? [] : [key];
    });
    return {
      edited: typeof file === 'string' ? [] : keysOf(applied, file),
      needRestart: keysOf(running, applied),
      different: different.slice(0, KEYS_MAX),
      ...(typeof file === 'string' ? { error: file } : {}),
    };
  }
}
