/**
 * Finds everything that would keep a server from starting with a profile, without starting it: the errors in its text,
 * and what this machine can't give it. `apply`, the web console, `restart` and the commands for profiles all ask here.
 * The start itself uses the same functions, and keeps what they open.
 */
import { constants } from 'node:fs';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { fetchConfiguration } from '../../admin/index.ts';
import { errorCode, errorText, type Log } from '../../base/index.ts';
import { certificatesOf, TlsFileError } from '../../io/net/index.ts';
import { access, stat } from '../../io/side-process/index.ts';
import { SystemClock } from '../../io/system/index.ts';
import {
  enterpriseOf,
  isFatalIssue,
  profileErrors,
  profileIn,
  readCachedConfiguration,
  validateProfile,
  valueAt,
  type Profile,
  type ProfileIssue,
  type ProfileRequest,
  type ProfileSource,
  type ValidatedSource,
} from '../../profile/index.ts';
import { listenIssues, type Checker } from './listen-check.ts';
import { newSecretIssues } from './new-secrets.ts';

export type StartCheck = Readonly<{
  /** The settings that are being replaced: those in use if the server is running. Absent: all settings are checked. */
  before?: Profile | undefined;
  checker: Checker;
  /** Gets what a start would log about the certificates. */
  log?: Log;
  /** The start creates the directory of the lock file. */
  hasTrialLock?: boolean;
  /** The stores of both servers, for a command that checks both profiles. */
  stores?: readonly string[];
}>;

/** Rejects with `InvalidProfileError` only if the file can't be read. */
export async function validateStart(request: ProfileRequest, check: StartCheck): Promise<ValidatedSource> {
  const validated = await validateProfile(request);
  const isMoot = ({ code }: ProfileIssue): boolean =>
    check.hasTrialLock === true && code === 'LS_PROFILE_LOCK_DIRECTORY';
  const found = { ...validated, issues: validated.issues.filter((issue) => !isMoot(issue)) };
  if (request.purpose !== 'run' || found.issues.some(isFatalIssue)) return found;
  const { source } = found;
  const { before, checker } = check;
  const profile = profileIn({ ...found, values: structuredClone(found.values) }, request.home);
  const isChanged = (key: string): boolean =>
    before === undefined ||
    !isDeepStrictEqual(valueAt(before, key.split('.')), valueAt(profile, key.split('.')));
  const ofText = found.issues.map((issue) =>
    issue.refusesChange === true && before !== undefined && isChanged(issue.key ?? '')
      ? { ...issue, isWarning: false }
      : issue,
  );
  // A command may read the profiles of both servers, but each machine has only the files and addresses of its own.
  const { LOCKSTEP_SERVER: here = request.server } = process.env;
  if (checker.kind !== 'server' && here !== request.server) return { ...found, issues: ofText };
  const hasNewTls = isChanged('tls') || isChanged('listeners');
  const ofMachine = await Promise.all([
    listenIssues(profile, before, checker),
    hasNewTls || checker.kind === 'server' ? certificateIssues(profile, hasNewTls, check.log) : [],
    isChanged('store.path') ? storeIssues(profile) : [],
    checker.kind === 'server' && isChanged('enterprise') ? enterpriseIssues(source, request) : [],
  ]);
  const placed = ofMachine
    .flat()
    .map((issue) => ({ where: source.where(issue.key.split('.'), 'value'), ...issue }));
  const running = checker.kind === 'server' ? before : undefined;
  const ofSecrets = await newSecretIssues(profile, request, source, { running, stores: check.stores });
  return { ...found, issues: [...ofText, ...placed, ...ofSecrets] };
}

type Finding = Omit<ProfileIssue, 'where'> & Readonly<{ key: string }>;

/** `isStrict`: also refuses files with which the server would start, but TLS clients would be turned away. Without a `log`, a new certificate that has expired is a warning. */
function certificateIssues(profile: Profile, isStrict: boolean, log?: Log): Promise<Finding[]> {
  const untimely: Finding[] = [];
  const collect: Log['write'] = ({ code, text }) => {
    if (code === 'LS_TLS_TIME' && isStrict) untimely.push({ code, text, key: 'tls', isWarning: true });
  };
  const deps = { clock: new SystemClock(), log: log ?? { write: collect }, isStart: !isStrict };
  return certificatesOf(profile, deps).then(
    () => untimely,
    (error: unknown) => {
      if (!(error instanceof TlsFileError)) throw error;
      return [{ code: 'LS_TLS_FILE', text: error.message, key: error.key }];
    },
  );
}

async function storeIssues({ store: { path } }: Profile): Promise<Finding[]> {
  const why = await whyUnwritable(path);
  const wanted = `a directory that the server's user can write to, but ${why}`;
  return why === null ? [] : [valueIssue('store.path', path, wanted)];
}

/** A start creates the directories that are missing. */
export async function whyUnwritable(path: string): Promise<string | null> {
  try {
    if (!(await stat(path)).isDirectory()) return `${path} is a file`;
    await access(path, constants.W_OK);
    return null;
  } catch (error) {
    const code = errorCode(error);
    if ((code === 'ENOENT' || code === 'ENOTDIR') && dirname(path) !== path)
      return whyUnwritable(dirname(path));
    return `${path} can't be written (${code ?? errorText(error)})`;
  }
}

/** Without a configuration from an earlier start, a server needs an enterprise server that responds. */
async function enterpriseIssues(source: ProfileSource, request: ProfileRequest): Promise<Finding[]> {
  const { server, home } = request;
  const enterprise = enterpriseOf(source, home);
  if (enterprise === null || (await readCachedConfiguration(enterprise, server)).length > 0) return [];
  const { urls, secret, pair } = enterprise;
  const results = await Promise.all(
    urls.map((url) =>
      fetchConfiguration(url, secret, { pair, server })
        .then((files) => validateProfile({ ...request, configuration: files }))
        .then(({ issues }) => issues.find(isFatalIssue)?.text ?? null, errorText),
    ),
  );
  const wanted = `an enterprise server that provides a valid configuration (${results.join('; ')})`;
  return results.includes(null) ? [] : [valueIssue('enterprise.primaryUrl', urls[0] ?? '', wanted)];
}

const valueIssue = (key: string, found: string, wanted: string): Finding => ({
  code: 'LS_PROFILE_VALUE',
  text: profileErrors.LS_PROFILE_VALUE(key, JSON.stringify(found), wanted),
  key,
});
