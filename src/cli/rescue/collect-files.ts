/**
 * Collects, from this machine's disk, what each machine of the pair needs besides its store: profiles, certificates,
 * the files that the profiles name, and the event log. No server takes part, so none of it passes through the API.
 */
import { existsSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join } from 'node:path';
import { errorCode, errorText, otherServer, type ServerName } from '../../base/index.ts';
import { eventLine } from '../../core/events/index.ts';
import { pairLogPath } from '../../io/events/index.ts';
import {
  generationFileOf,
  homeDirectory,
  InvalidProfileError,
  isFatalIssue,
  pairIssues,
  profileKeysOf,
  snapshotOf,
  valueAt,
  type Profile,
} from '../../profile/index.ts';
import type { MachineFiles, SavedFile, SavedMachine } from '../../rescue/index.ts';
import { expiryFor, hasOutdatedCopy } from '../../setup/index.ts';
import { pairOf } from '../access/servers.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { readMergedEvents } from '../status/merged-events.ts';
import { profileFile, profileOf, type TargetOptions } from '../target-options.ts';

/** The files of a pair that no profile names. server.env is the last, because it makes a machine part of the pair. */
const PAIR_FILES = ['ca.crt', 'ca.key', 'ca.key.elsewhere', 'member.yaml', 'server.env'];
const FILE_BYTES_MAX = 16 * 1024 * 1024;

/** `hinders`: the servers that can't be rebuilt because of this; none if the backup only has a file in another form. */
type Note = Readonly<{ text: string; hinders: readonly ServerName[] }>;
type Collected = Readonly<{ files: MachineFiles; notes: readonly Note[] }>;

/** `running`: the profile with which the servers are reached. */
export async function collectMachineFiles(running: Profile, options: TargetOptions): Promise<Collected> {
  const [server, other] = [running.server, otherServer(running.server)];
  const load = (name: ServerName) => profileOf(name, { ...options, set: [] }, 'look');
  const notes: Note[] = [];
  const own = await load(server);
  const theirs = await load(other).catch((error: unknown) => {
    if (!(error instanceof InvalidProfileError)) throw error;
    notes.push({ text: cliErrors.LS_CLI_BACKUP_ONE(other, profileFile(other, options)), hinders: [other] });
    return null;
  });
  const home = homeDirectory(process.env);
  const fileOf = (name: ServerName): string => profileFile(name, options);
  const issue =
    theirs === null ? undefined : (await pairIssues(fileOf, { home, purpose: 'look' })).find(isFatalIssue);
  if (issue !== undefined)
    notes.push({
      text: cliErrors.LS_CLI_BACKUP_EDITED(`${issue.where}: ${issue.text}`),
      hinders: [server, other],
    });
  const directory = dirname(dirname(fileOf(server)));
  const profiles = await Promise.all(
    (theirs === null ? [own] : [own, theirs]).map((one) =>
      savedProfile(one, profileFile(one.server, options)),
    ),
  );
  const common = [...profiles.flat(), ...(await savedFiles(PAIR_FILES.map((name) => join(directory, name))))];
  const { events } = await readMergedEvents(pairOf(running), options);
  const content = Buffer.from(events.map(eventLine).join('')).toString('base64');
  const machines: Partial<Record<ServerName, SavedMachine>> = {};
  for (const profile of theirs === null ? [own] : [own, theirs]) {
    const { files, missing } = await namedFiles(directory, profile, own, notes);
    const log = { path: pairLogPath(profile.store.path), content, isPublic: false, paths: [] };
    // Without its generation, the other machine would not count as newer than one that it has replaced.
    const generation =
      profile === own
        ? null
        : await firstOf(
            [join(own.store.path, 'other.generation')],
            generationFileOf(profileFile(other, options)),
          );
    const all = new Map(
      [log, ...(generation?.files ?? []), ...files, ...common].map((file) => [file.path, file]),
    );
    machines[profile.server] = { files: [...all.values()], missing };
  }
  const lockFile = own.lock.kind === 'witness' ? null : own.lock.file;
  return {
    files: { directory, home, kind: options.kind, lockFile, machines },
    notes,
  };
}

const pathKeysOf = (profile: Profile) =>
  profileKeysOf(profile).filter(({ option }) => option.kind === 'text' && option.form === 'path');

/** Includes the generation of the machine, which is beside the profile after a replacement. */
async function savedProfile(profile: Profile, file: string): Promise<SavedFile[]> {
  const paths = pathKeysOf(profile).flatMap(({ key, path }) => {
    const value = valueAt(snapshotOf(profile).written, path);
    return typeof value === 'string' && isAbsolute(value) ? [{ key, value }] : [];
  });
  const found = await savedFiles([file, generationFileOf(file)]);
  return found.map((one) => (one.path === file ? { ...one, paths } : one));
}

/**
 * Returns the files that `profile` names. For one that only the other machine has, the file that the same key names in
 * `own` takes its place if it can.
 */
async function namedFiles(
  directory: string,
  profile: Profile,
  own: Profile,
  notes: Note[],
): Promise<SavedMachine> {
  const files: SavedFile[] = [];
  const missing: string[] = [];
  const certificates = await certificateSources(directory, profile, own);
  for (const { key, path } of pathKeysOf(profile).filter((one) => /File$|\.sniDirectory$/.test(one.key))) {
    const wanted = valueAt(profile, path);
    if (typeof wanted !== 'string' || wanted === '') continue;
    const isCertificate = key === 'tls.certificateFile' || key === 'tls.keyFile';
    const sources = (isCertificate ? certificates : [profile, own]).map((one) => valueAt(one, path));
    const found = await firstOf(
      sources.filter((source): source is string => typeof source === 'string' && source !== ''),
      wanted,
    );
    if (found === null) missing.push(wanted);
    else files.push(...found.files);
    if (found !== null && found.source !== wanted)
      notes.push({
        text: `${wanted} is only on the ${profile.server}'s machine, so the backup has ${found.source} in its place.`,
        hinders: [],
      });
  }
  // The cache lets a peer server start while its enterprise servers are lost too.
  const cache = (one: Profile): string => join(one.store.path, 'configuration');
  files.push(...((await firstOf([cache(own)], cache(profile)))?.files ?? []));
  if (missing.length > 0)
    notes.push({
      text: cliErrors.LS_CLI_BACKUP_MISSING(profile.server, [...new Set(missing)]),
      hinders: [profile.server],
    });
  return { files, missing: [...new Set(missing)] };
}

/** Returns the profile whose certificate and key the server of `profile` gets; none if neither would work. */
async function certificateSources(directory: string, profile: Profile, own: Profile): Promise<Profile[]> {
  if (profile === own) return [own];
  const { certificateFile, keyFile } = profile.tls;
  // Each machine may have its own certificate at the same path.
  const isCopied =
    certificateFile !== own.tls.certificateFile && [certificateFile, keyFile].every(existsSync);
  if (isCopied && !(await hasOutdatedCopy(directory, own, profile))) return [profile];
  const certificate = await readFile(own.tls.certificateFile, 'utf8').catch(() => '');
  return expiryFor(certificate, own.peer.clientHost || own.peer.host) === null ? [] : [own];
}

/** Returns the first of these files or directories that exists, with `target` as its path. */
async function firstOf(
  sources: readonly string[],
  target: string,
): Promise<Readonly<{ source: string; files: SavedFile[] }> | null> {
  for (const source of sources) {
    const found = await orMissing(source, stat(source));
    if (found === null) continue;
    const names = found.isDirectory() ? ((await orMissing(source, readdir(source))) ?? []) : null;
    const files = await savedFiles(names?.map((name) => join(source, name)) ?? [source]);
    const moved = files.map((file) => ({
      ...file,
      path: names === null ? target : join(target, basename(file.path)),
    }));
    if (names !== null || moved.length > 0) return { source, files: moved };
  }
  return null;
}

/** Leaves out what does not exist, and what is not a regular file. */
async function savedFiles(paths: readonly string[]): Promise<SavedFile[]> {
  const files: SavedFile[] = [];
  for (const path of paths) {
    const found = await orMissing(path, stat(path));
    if (found?.isFile() !== true) continue;
    if (found.size > FILE_BYTES_MAX) throw unreadable(path, 'it is larger than 16 MiB');
    const content = await orMissing(path, readFile(path, 'base64'));
    if (content !== null) files.push({ path, content, isPublic: (found.mode & 0o004) !== 0, paths: [] });
  }
  return files;
}

const orMissing = <T>(path: string, call: Promise<T>): Promise<T | null> =>
  call.catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT') return null;
    throw unreadable(path, errorText(error));
  });

const unreadable = (path: string, why: string): CliError =>
  new CliError('LS_CLI_BACKUP_READ', cliErrors.LS_CLI_BACKUP_READ(path, why), exitCode('refused'));
