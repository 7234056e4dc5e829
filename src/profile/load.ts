/**
 * Loads a profile file and returns a checked, frozen `Profile`, or everything that is wrong with it. No other
 * file here reads the disk.
 */
import { execFile } from 'node:child_process';
import { constants } from 'node:fs';
import { access, readdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { errorText, required, shellQuote, shellSplit, type ServerName } from '../base/index.ts';
import { whyNotExecutable } from '../io/platform/index.ts';
import { anonymousIssues } from './anonymous-access.ts';
import { checkSource } from './check.ts';
import { profileErrors, InvalidProfileError, type ProfileIssue } from './errors.ts';
import {
  enterpriseOf,
  readCachedConfiguration,
  mergeLayers,
  type Configuration,
  type EnterpriseSource,
} from './enterprise-layers.ts';
import { foreignKind, withLock } from './lock.ts';
import { isMember, memberSource } from './member.ts';
import { installPaths, type InstallPaths } from './install-paths.ts';
import { profileKeysOf, type Profile } from './sections.ts';
import { readTextFile } from './text-file.ts';
import { readSource, type ProfileSource } from './source.ts';
import { isRecord, valueAt } from './parse-yaml.ts';
import { platformIssues } from './platform-issues.ts';

/** Timeout for the share's directory, so that a share that hangs doesn't block the check. */
const SHARE_TIMEOUT_MS = 5_000;

export type ProfileRequest = Readonly<{
  file: string;
  /** The server that the file is for, according to its directory or the command. */
  server: ServerName;
  home: string;
  /** Entries like `key=value`. Each overrides one key for this run. */
  sets: readonly string[];
  /**
   * `run`: the server will start, so the lock file's directory must exist. `check`: the same, without checks of this
   * machine. `look`: the profile is only read, or used to connect to the server.
   */
  purpose: 'run' | 'check' | 'look';
  /** Checked in place of what the file says. */
  text?: string;
  /** The configuration just received from an enterprise server; by default, the last one stored. */
  configuration?: Configuration;
  /** The locations of program and data. Tests use others. */
  paths?: InstallPaths;
}>;

/** A profile as written, with everything that is wrong with it. */
export type ValidatedSource = Readonly<{
  source: ProfileSource;
  /** Has the form of a profile if there are no issues. */
  values: unknown;
  issues: readonly ProfileIssue[];
}>;

/** `validateProfile`, or a function that checks more. */
export type Validator = (request: ProfileRequest) => Promise<ValidatedSource>;

/** Rejects with `InvalidProfileError`, which lists all errors. */
export async function loadProfile(request: ProfileRequest): Promise<Profile> {
  return profileIn(await validateProfile(request), request.home);
}

/** Throws `InvalidProfileError` if a server would not start with it. */
export function profileIn({ source, values, issues }: ValidatedSource, home: string): Profile {
  if (issues.some(isFatalIssue)) throw new InvalidProfileError(issues);
  resolvePaths(values, home);
  // The schema and the type are made from the same options.
  return restoreProfile(values as Profile, source.values);
}

/** Freezes a checked profile, and remembers its values as written. A copy from another thread has lost both. */
export function restoreProfile(profile: Profile, values: unknown): Profile {
  deepFreeze(profile);
  written.set(profile, values);
  return profile;
}

export const writtenValuesOf = (profile: Profile): unknown => written.get(profile);

/** The values of each profile without the defaults. They are kept apart, because profiles are compared by digests. */
const written = new WeakMap<Profile, unknown>();

/**
 * Returns true if the operator has set this key, in any layer and even to its default. `profile` must be the object
 * that `profileIn` or `restoreProfile` returned, not a copy.
 */
export const isSetIn = (profile: Profile, path: readonly string[]): boolean =>
  valueAt(written.get(profile), path) !== undefined;

/** Returns true if the error prevents a server from starting. */
export const isFatalIssue = ({ isWarning }: ProfileIssue): boolean => isWarning !== true;

/** Rejects with `InvalidProfileError` only if the file can't be read. */
export async function validateProfile(request: ProfileRequest): Promise<ValidatedSource> {
  const { file, server, home, sets, purpose, paths = installPaths } = request;
  const own = readSource(file, request.text ?? (await textOf(file)), sets);
  if (own.isReadable && Object.keys(own.values).length === 0) {
    const issue = { where: file, code: 'LS_PROFILE_EMPTY', text: profileErrors.LS_PROFILE_EMPTY() } as const;
    return { source: { ...own, isReadable: false }, values: null, issues: [issue] };
  }
  const { source, issues: lockIssues } = withLock(await withAllLayers(own, request));
  const { values, issues } = checkSource(source);
  const refused = purpose === 'run' ? await platformIssues(source, home) : [];
  const all = [
    ...refused,
    // How to correct a value that can't work here is of no use.
    ...issues.filter(({ where }) => !refused.some((issue) => issue.where === where)),
    ...lockIssues,
    ...(purpose === 'look' ? [] : anonymousIssues(source)),
    ...serverNameIssues(source, server),
    ...(purpose === 'run' && refused.length === 0
      ? [
          ...dataPathIssues(source, home, paths),
          ...(isMember(source) ? [] : await lockDirectoryIssues(source, home)),
          ...(await programIssues(source, home)),
          ...(await secretFileIssues(source, request)),
        ]
      : []),
  ];
  return { source, values, issues: all.sort((a, b) => positionOf(a) - positionOf(b)) };
}

/** Adds the configuration from the enterprise server, if the file names one. */
async function withAllLayers(
  own: ProfileSource,
  { home, server, configuration }: ProfileRequest,
): Promise<ProfileSource> {
  if (isMember(own)) return memberSource(own);
  const enterprise = own.isReadable ? enterpriseOf(own, home) : null;
  if (enterprise === null) return own;
  const files = configuration ?? (await readCachedConfiguration(enterprise, server));
  return mergeLayers(own, files, enterprise);
}

/**
 * Returns the enterprise servers that the file names; null if there are none. Rejects with `InvalidProfileError`
 * if the file can't be read.
 */
export async function enterpriseIn({ file, sets, home }: ProfileRequest): Promise<EnterpriseSource | null> {
  return enterpriseOf(readSource(file, await textOf(file), sets), home);
}

/** Sorts by line and column. Values from `--set` come last. */
function positionOf({ where }: ProfileIssue): number {
  const [, line, column] = /:(\d+):(\d+)$/.exec(where) ?? [];
  return line === undefined ? Number.MAX_SAFE_INTEGER : Number(line) * 10_000 + Number(column);
}

async function textOf(file: string): Promise<string> {
  try {
    return await readTextFile(file);
  } catch (error) {
    const text = profileErrors.LS_PROFILE_FILE(file, errorText(error));
    throw new InvalidProfileError([{ where: file, code: 'LS_PROFILE_FILE', text }]);
  }
}

function serverNameIssues(source: ProfileSource, server: Profile['server']): ProfileIssue[] {
  const found = valueAt(source.values, ['server']);
  if ((found !== 'primary' && found !== 'secondary') || found === server) return [];
  const text = profileErrors.LS_PROFILE_VALUE(
    'server',
    `"${found}"`,
    `${server}, because this profile is for that server`,
  );
  return [{ where: source.where(['server'], 'value'), code: 'LS_PROFILE_VALUE', text }];
}

/**
 * Reports paths inside the program's directory, where an upgrade would delete the data. Also reports data
 * that an earlier release has left there, so that the server doesn't start with an empty store.
 */
function dataPathIssues(source: ProfileSource, home: string, where: InstallPaths): ProfileIssue[] {
  return ['store.path', 'lock.file'].flatMap((key): ProfileIssue[] => {
    const value = valueAt(source.values, key.split('.'));
    if (typeof value !== 'string' || value === '') return [];
    const path = resolve(home, value);
    const at = source.where(key.split('.'), 'value');
    const packageDirectory = where.enclosingPackage(path);
    if (packageDirectory !== null) {
      const text = profileErrors.LS_PROFILE_INSIDE(key, path, packageDirectory);
      return [{ where: at, code: 'LS_PROFILE_INSIDE', text }];
    }
    const from = where.legacyDataDirectory(path, home);
    if (from === null) return [];
    const move = `mkdir -p ${shellQuote(home)} && mv ${shellQuote(from)}/* ${shellQuote(home)}/`;
    const text = profileErrors.LS_PROFILE_LEFT_BEHIND(key, from, move);
    return [{ where: at, code: 'LS_PROFILE_LEFT_BEHIND', text }];
  });
}

async function lockDirectoryIssues(source: ProfileSource, home: string): Promise<ProfileIssue[]> {
  const file = valueAt(source.values, ['lock', 'file']);
  if (typeof file !== 'string' || file === '' || foreignKind(['lock', 'file'], source.values) !== null)
    return [];
  const path = resolve(home, file);
  // A server that has run before had the right path then. After a power failure it may start before its share
  // is available, and waits for it.
  if (await hasStore(source, home)) return [];
  const why = await whyNoDirectory(dirname(path));
  if (why === null) return [];
  const where = source.where(['lock', 'file'], 'value');
  return [
    { where, code: 'LS_PROFILE_LOCK_DIRECTORY', text: profileErrors.LS_PROFILE_LOCK_DIRECTORY(path, why) },
  ];
}

async function hasStore(source: ProfileSource, home: string): Promise<boolean> {
  const directory = valueAt(source.values, ['store', 'path']);
  if (typeof directory !== 'string' || directory === '') return false;
  const names = await readdir(resolve(home, directory)).catch(() => []);
  return names.length > 0;
}

/**
 * Checks that all programs exist and can be executed. Otherwise one might turn out to be missing at night,
 * when nobody reads the log. A server that has run before starts without them, because their disk may come late.
 */
async function programIssues(source: ProfileSource, home: string): Promise<ProfileIssue[]> {
  const issues: ProfileIssue[] = [];
  for (const path of programKeyPaths(source)) {
    const given = valueAt(source.values, path);
    const program: unknown = Array.isArray(given) ? given[0] : given;
    if (typeof program !== 'string' || !program.startsWith('/')) continue;
    const why = await whyNotExecutable(program);
    // A program in a repository arrives with the first copy.
    if (why === null || (why === 'is missing' && isInRepository(source, program))) continue;
    const words = Array.isArray(given) ? [program] : (shellSplit(program) ?? program.split(' '));
    const wanted =
      words.length === 1
        ? 'an existing program that this user has permission to execute'
        : program.trim().includes('\n') || words.some((word) => /^(?:[|&;<>]+|.+;)$/.test(word))
          ? "a single program, because no shell is used. Put this line in a script and use the script's path"
          : `a program and its arguments as separate words: [${words.map(yamlQuote).join(', ')}]`;
    const key = path.join('.');
    const text = profileErrors.LS_PROFILE_VALUE(key, JSON.stringify(program), wanted);
    const [where, isWarning] = [source.where(path, 'value'), await hasStore(source, home)];
    issues.push({ where, code: 'LS_PROFILE_VALUE', text, key, isWarning, refusesChange: true });
  }
  return issues;
}

function isInRepository(source: ProfileSource, file: string): boolean {
  const repositories = source.values['repositories'];
  return (
    isRecord(repositories) &&
    Object.keys(repositories).some((name) => {
      const repositoryPath = valueAt(source.values, ['repositories', name, 'path']);
      return typeof repositoryPath === 'string' && file.startsWith(`${repositoryPath.replace(/\/+$/, '')}/`);
    })
  );
}

const yamlQuote = (word: string): string => (/^[\w/-][\w./:=@+-]*$/.test(word) ? word : JSON.stringify(word));

/**
 * Checks password files and certificate authorities now. They are read only when they are needed, and nobody
 * may notice an error then.
 */
async function secretFileIssues(
  source: ProfileSource,
  { server, home }: ProfileRequest,
): Promise<ProfileIssue[]> {
  // The other server's files may exist only on its machine.
  const { LOCKSTEP_SERVER: here = server } = process.env;
  if (here !== server) return [];
  const files = profileKeysOf(source.values).filter(
    ({ path, key, option }) =>
      /\.(?:passwordFile|caFile)$/.test(key) ||
      (path[0] === 'forwards' && option.kind === 'text' && option.form === 'path'),
  );
  const issues = files.map(async ({ path, key }): Promise<ProfileIssue[]> => {
    const file = valueAt(source.values, path);
    if (typeof file !== 'string' || file === '') return [];
    const isThere = await access(resolve(home, file), constants.R_OK).then(
      () => true,
      () => false,
    );
    const text = profileErrors.LS_PROFILE_VALUE(
      key,
      JSON.stringify(file),
      'an existing file that this user has permission to read',
    );
    return isThere
      ? []
      : [{ where: source.where(path, 'value'), code: 'LS_PROFILE_VALUE', text, key, isWarning: true }];
  });
  return (await Promise.all(issues)).flat();
}

/** Keys that contain a program, below each name chosen by the operator. */
const PROGRAM_KEYS = { triggers: ['script'], services: ['command', 'up', 'down', 'check'] } as const;

const programKeyPaths = (source: ProfileSource): string[][] =>
  Object.entries(PROGRAM_KEYS).flatMap(([section, keys]) => {
    const given = valueAt(source.values, [section]);
    return isRecord(given)
      ? Object.keys(given).flatMap((name) => keys.map((key) => [section, name, key]))
      : [];
  });

/**
 * Returns null if the directory exists; otherwise the reason, in words that follow its name. Another process
 * does the check, because a process that accesses a hanging share can't exit before the share responds.
 */
export async function whyNoDirectory(directory: string): Promise<string | null> {
  const script =
    'require("node:fs").writeSync(1, "started"); process.exitCode = require("node:fs").statSync(process.argv[1]).isDirectory() ? 0 : 3';
  return new Promise((settle) => {
    const child = execFile(
      process.execPath,
      ['-e', script, directory],
      { windowsHide: true },
      (failure, _, stderr) => {
        if (failure === null) settle(null);
        else if (failure.killed) settle(`has not responded for ${SHARE_TIMEOUT_MS / 1000} s`);
        else if (failure.code === 3) settle('is not a directory');
        else if (stderr.includes('ENOENT')) settle('is missing');
        else settle(`can't be reached (${/Error: (.*)/.exec(stderr)?.[1] ?? failure.message})`);
      },
    );
    // A busy machine may need seconds to start the process, which says nothing about the share.
    child.stdout?.once('data', () => setTimeout(() => child.kill('SIGKILL'), SHARE_TIMEOUT_MS).unref());
  });
}

function resolvePaths(values: unknown, home: string): void {
  for (const { path, option } of profileKeysOf(values)) {
    if (option.kind !== 'text' || option.form !== 'path') continue;
    const section = valueAt(values, path.slice(0, -1));
    const name = required(path.at(-1), 'the name of an option');
    if (!isRecord(section)) continue;
    const value = section[name];
    if (typeof value === 'string' && value !== '') section[name] = resolve(home, value);
  }
}

function deepFreeze(value: unknown): unknown {
  if (isRecord(value)) for (const below of Object.values(value)) deepFreeze(below);
  return Object.freeze(value);
}
