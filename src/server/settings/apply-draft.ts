/**
 * Drafts one server's part of an apply: its new file, the settings that then count as applied, and its next running
 * profile. Runs in the profile thread, and writes nothing.
 */
import { decodeText, encodeTextLike } from '../../base/index.ts';
import {
  digestOf,
  environmentPathsIn,
  InvalidProfileError,
  isFatalIssue,
  leafChanges,
  leavesOf,
  nextRunning,
  parseYaml,
  profileErrors,
  profileIn,
  profileKeys,
  settingChanges,
  snapshotOf,
  validateProfile,
  withKeys,
  writeLeaves,
  type LeavesByKey,
  type Profile,
  type ProfileIssue,
  type ProfileKey,
  type ProfileRequest,
  type ProfileSnapshot,
  type SettingChange,
  type ValidatedSource,
  type Validator,
} from '../../profile/index.ts';
import { applyError } from './apply-errors.ts';
import { SaveError } from './save-error.ts';
import { validateStart } from './start-check.ts';

/** `applied`: the running settings, and those that wait for a restart. */
export type ServerSettings = Readonly<{ running: ProfileSnapshot; applied: ProfileSnapshot }>;

/** The place outside the file from which a key gets a value. */
export type Origin = 'set' | 'enterprise';

export type CheckedText = Readonly<{
  snapshot: ProfileSnapshot;
  origins: Readonly<Record<string, Origin>>;
  warnings: readonly ProfileIssue[];
}>;

export type PlannedChange = SettingChange & Readonly<{ needsRestart: boolean }>;

export type ApplyDraft = ServerSettings &
  Readonly<{
    /** Null if the file stays as it is. */
    bytes: Uint8Array | null;
    file: ProfileSnapshot;
    changes: readonly PlannedChange[];
    warnings: readonly string[];
  }>;

/** Checks a profile for the next start of the server that runs with `before`. */
export const asServer =
  (before: Profile): Validator =>
  (request) =>
    validateStart(request, { before, checker: { kind: 'server' } });

/** Rejects with `SaveError`, which lists all errors with their places. */
export async function checkText(
  request: ProfileRequest,
  text: string,
  validate: Validator = validateProfile,
): Promise<CheckedText> {
  const found = await validate({ ...request, text });
  const fatal = found.issues.filter(isFatalIssue);
  if (fatal.length > 0) throw new SaveError('LS_PROFILE_REFUSED', new InvalidProfileError(fatal).message);
  const snapshot = snapshotOf(profileIn(found, request.home));
  const origins = profileKeys().flatMap((key) => {
    const origin = originOf(key, request, found, snapshot);
    return origin === null ? [] : [[key.key, origin] as const];
  });
  return { snapshot, origins: Object.fromEntries(origins), warnings: found.issues };
}

function originOf(
  key: ProfileKey,
  { sets }: ProfileRequest,
  { source }: ValidatedSource,
  snapshot: ProfileSnapshot,
): Origin | null {
  const overridden = sets.flatMap((set) => set.split('=', 1)).filter((one) => !one.endsWith('?'));
  if (overridden.some((one) => overlap(one.split('.'), key.path))) return 'set';
  if (snapshot.profile.enterprise.primaryUrl === '') return null;
  const isLoaded = leavesOf(snapshot, key).some(({ path }) =>
    source.where(path, 'value').startsWith('enterprise server'),
  );
  return isLoaded ? 'enterprise' : null;
}

const startsWith = (path: readonly string[], start: readonly string[]): boolean =>
  start.every((name, n) => name === path[n]);
const overlap = (a: readonly string[], b: readonly string[]): boolean => startsWith(a, b) || startsWith(b, a);

/**
 * `keys`: those to apply. `values`: those among them that the other server has handed over. `edits`: present if their
 * values were typed, and `bytes` has them already.
 */
export async function draftApply(
  request: ProfileRequest,
  bytes: Uint8Array,
  now: ServerSettings,
  { keys, values, edits }: Readonly<{ keys: readonly string[]; values: LeavesByKey; edits?: unknown }>,
): Promise<ApplyDraft> {
  const text = decodeText(bytes);
  const before = await checkText({ ...request, purpose: 'look' }, text);
  const { after, encoded } = await withValues(request, bytes, before, values, asServer(now.running.profile));
  const applied = withKeys(now.applied, after.snapshot, keys);
  const running = nextRunning(now.running, applied, request.home);
  const changes = profileKeys()
    .filter(({ path }) => keys.some((key) => startsWith(key.split('.'), path)))
    .flatMap((key): PlannedChange[] => {
      const needsRestart = settingChanges(key, running, applied).length > 0;
      // The running value stays if the change only undoes an edit, or one that waits for a restart.
      const found = [now.running, now.applied, before.snapshot].map((one) =>
        settingChanges(key, one, applied),
      );
      return (found.find(({ length }) => length > 0) ?? []).map((one) => ({ ...one, needsRestart }));
    });
  const fromEnvironment = environmentPaths(text);
  const lost = changes.find(({ path }) => fromEnvironment.some((one) => startsWith(one, path)));
  // An edit of the file can be undone, but a typed value may be meant only for now.
  if (lost !== undefined && edits === undefined)
    throw applyError('LS_APPLY_ENVIRONMENT', lost.path.join('.'));
  // A warning about a section, such as a listener that stays off, may name a key that was not edited.
  const sections = keys.map((key) => key.split('.').slice(0, 2));
  const warnings = after.warnings
    .filter(({ key }) => key !== undefined && sections.some((one) => overlap(key.split('.'), one)))
    .map((issue) => `${issue.where}: ${issue.text}`);
  if (lost !== undefined)
    warnings.push(`the container sets ${lost.path.join('.')} from its environment again at its next start`);
  return { bytes: encoded, file: after.snapshot, running, applied, changes, warnings };
}

/** The container reports a damaged list at its next start. */
function environmentPaths(text: string): readonly (readonly string[])[] {
  try {
    return environmentPathsIn(text) ?? [];
  } catch {
    return [];
  }
}

/** Writes the values into the text, and checks that nothing else changes. `encoded`: null if it has them already. */
export async function withValues(
  request: ProfileRequest,
  bytes: Uint8Array,
  before: CheckedText,
  values: LeavesByKey,
  validate?: Validator,
): Promise<Readonly<{ after: CheckedText; encoded: Uint8Array | null }>> {
  const { file } = request;
  const old = decodeText(bytes);
  const { text, wanted } = writeLeaves(old, before.snapshot, values);
  if (parseYaml(text, '').broken !== null)
    throw applyError('LS_APPLY_READ_ONLY', file, 'the change removes an anchor (&) that an alias (*) needs');
  const after = await checkText(request, text, validate);
  for (const key of profileKeys()) {
    const [found, leaves = []] = [leavesOf(after.snapshot, key), wanted[key.key]];
    const [wrong] = leafChanges(found, leaves);
    if (wrong === undefined && digestOf(key, found) === digestOf(key, leaves)) continue;
    const [name, origin] = [(wrong ?? key).path.join('.'), after.origins[key.key]];
    if (origin !== undefined) throw applyError('LS_APPLY_OVERRIDDEN', name, origin);
    throw applyError('LS_APPLY_READ_ONLY', file, `${name} has an anchor (&) or an alias (*)`);
  }
  if (text === old) return { after, encoded: null };
  const encoded = encodeTextLike(bytes, text);
  if (encoded === null) throw new SaveError('LS_PROFILE_ENCODING', profileErrors.LS_PROFILE_ENCODING(file));
  return { after, encoded };
}
