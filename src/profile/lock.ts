/**
 * The section `lock`, whose keys depend on its kind. Keys of another kind are refused. A witness is also the
 * gateway, unless the profile names one.
 */
import { errorText } from '../base/index.ts';
import { profileErrors, type ProfileIssue } from './errors.ts';
import { parseHostAndPort, hostAndPortText, type HostAndPort } from './host.ts';
import type { Profile } from './sections.ts';
import { gatewayOptions, lockOptions, WITNESS_PORT } from './server-options.ts';
import type { ProfileSource } from './source.ts';
import { expectedText } from './describe-option.ts';
import { isRecord, valueAt } from './parse-yaml.ts';

type LockKind = Profile['lock']['kind'];
type LockKey = keyof typeof lockOptions;

const KEYS: Readonly<Record<LockKind, readonly LockKey[]>> = {
  share: ['file', 'freeAfter'],
  witness: ['at'],
};

const ADDRESS_WANTED = `the address of the witness, for example 10.0.0.9 or 10.0.0.9:${WITNESS_PORT}`;

/** Returns host and port of the witness in a checked profile with `kind: witness`. */
export const witnessAddress = ({ at }: Pick<Profile['lock'], 'at'>): HostAndPort =>
  parseHostAndPort(at, WITNESS_PORT);

/** Returns the location of the lock, for display. */
export const lockLocation = ({
  kind,
  at,
  file,
}: Profile['lock']): Readonly<{ kind: LockKind; path: string }> => ({
  kind,
  path: kind === 'witness' ? at : file,
});

/** Returns the kind to which a key belongs if `values` have another kind; otherwise null. */
export function foreignKind(path: readonly string[], values: unknown): LockKind | null {
  const kind = valueAt(values, ['lock', 'kind']) ?? lockOptions.kind.default;
  const owner = lockOptions.kind.choices.find((one) => KEYS[one].some((name) => name === path[1]));
  return path[0] !== 'lock' || owner === undefined || owner === kind ? null : owner;
}

type Completed = Readonly<{ source: ProfileSource; issues: readonly ProfileIssue[] }>;

/** Returns the errors that depend on the kind. For a witness, also adds its port and the gateway. */
export function withLock(source: ProfileSource): Completed {
  const kind = valueAt(source.values, ['lock', 'kind']) ?? lockOptions.kind.default;
  // The schema reports an unknown kind.
  if (!source.isReadable || (kind !== 'share' && kind !== 'witness')) return { source, issues: [] };
  const foreign = foreignKeyIssues(source, kind);
  const own = kind === 'witness' ? withWitness(source) : { source, issues: [] };
  // If the kind is wrong, the keys of that kind are not missing.
  const missing = kind === 'share' && foreign.length === 0 ? shareIssues(source) : [];
  return { ...own, issues: [...own.issues, ...foreign, ...missing] };
}

/** A key with its default value counts as unset, so `--set lock.file=` can remove one. */
const foreignKeyIssues = ({ values, where }: ProfileSource, kind: LockKind): ProfileIssue[] =>
  Object.entries(lockOptions).flatMap(([name, option]) => {
    const path = ['lock', name];
    const owner = foreignKind(path, values);
    if (owner === null || (valueAt(values, path) ?? option.default) === option.default) return [];
    const key = path.join('.');
    const text = profileErrors.LS_PROFILE_LOCK_KIND(key, owner, kind);
    return [{ where: where(path, 'key'), code: 'LS_PROFILE_LOCK_KIND', text, key }];
  });

const shareIssues = (source: ProfileSource): ProfileIssue[] => [
  ...requiredKeyIssues(source, 'lock.file', expectedText(lockOptions.file)),
  ...requiredKeyIssues(source, 'gateway.host', expectedText(gatewayOptions.host)),
];

function requiredKeyIssues(source: ProfileSource, key: string, wanted: string): ProfileIssue[] {
  const path = key.split('.');
  const value = valueAt(source.values, path);
  if (value === '') return [invalidValue(source, key, '""', wanted)];
  // The schema reports a value that is not a section.
  if (value !== undefined || !isRecord(valueAt(source.values, path.slice(0, 1)) ?? {})) return [];
  const text = profileErrors.LS_PROFILE_MISSING(key, wanted);
  return [{ where: source.where(path, 'key'), code: 'LS_PROFILE_MISSING', text, key }];
}

const invalidValue = (
  { where }: ProfileSource,
  key: string,
  found: string,
  wanted: string,
): ProfileIssue => ({
  where: where(key.split('.'), 'value'),
  code: 'LS_PROFILE_VALUE',
  text: profileErrors.LS_PROFILE_VALUE(key, found, wanted),
  key,
});

function withWitness(source: ProfileSource): Completed {
  const { values, reportedKeys } = source;
  const failed = (issues: readonly ProfileIssue[]): Completed => ({ source, issues });
  const { lock } = values;
  const given = valueAt(lock, ['at']);
  // YAML reads an IPv6 address in brackets as a list.
  const at: unknown = Array.isArray(given) && given.length === 1 ? given[0] : given;
  if (reportedKeys.has('lock.at')) return failed([]);
  if (!isRecord(lock) || typeof at !== 'string' || at === '')
    return failed(requiredKeyIssues(source, 'lock.at', ADDRESS_WANTED));
  try {
    const witness = parseHostAndPort(at, WITNESS_PORT);
    const named = values['gateway'] ?? {};
    const gateway =
      isRecord(named) && (named['host'] ?? '') === ''
        ? { port: witness.port, ...named, host: witness.host }
        : named;
    const completed = { ...values, lock: { ...lock, at: hostAndPortText(witness) }, gateway };
    return { source: { ...source, values: completed }, issues: [] };
  } catch (error) {
    return failed([
      invalidValue(source, 'lock.at', 'no address', `that of the witness: ${errorText(error)}`),
    ]);
  }
}
