/**
 * The section `lock`, whose keys depend on its kind. Keys of another kind are refused. A witness is also the
 * gateway, unless the profile names one.
 */
import { errorText } from '../base/index.ts';
import { profileFaults, type ProfileFault } from './faults.ts';
import { addressFrom, addressText, type Address } from './host.ts';
import type { Profile } from './keys.ts';
import { gatewayOptions, lockOptions, WITNESS_PORT } from './options.ts';
import type { ProfileSource } from './source.ts';
import { wantedOf } from './words.ts';
import { isRecord, valueAt } from './yaml-text.ts';

type LockKind = Profile['lock']['kind'];
type LockKey = keyof typeof lockOptions;

const KEYS: Readonly<Record<LockKind, readonly LockKey[]>> = {
  share: ['file', 'freeAfter'],
  witness: ['at'],
};

const ADDRESS_WANTED = `the address of the witness, for example 10.0.0.9 or 10.0.0.9:${WITNESS_PORT}`;

/** Returns host and port of the witness in a checked profile with `kind: witness`. */
export const witnessAddress = ({ at }: Pick<Profile['lock'], 'at'>): Address => addressFrom(at, WITNESS_PORT);

/** Returns the location of the lock, for display. */
export const lockSite = ({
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

type Completed = Readonly<{ source: ProfileSource; faults: readonly ProfileFault[] }>;

/** Returns the errors that depend on the kind. For a witness, also adds its port and the gateway. */
export function withLock(source: ProfileSource): Completed {
  const kind = valueAt(source.values, ['lock', 'kind']) ?? lockOptions.kind.default;
  // The schema reports an unknown kind.
  if (!source.isReadable || (kind !== 'share' && kind !== 'witness')) return { source, faults: [] };
  const foreign = foreignFaults(source, kind);
  const own = kind === 'witness' ? withWitness(source) : { source, faults: [] };
  // If the kind is wrong, the keys of that kind are not missing.
  const missing = kind === 'share' && foreign.length === 0 ? shareFaults(source) : [];
  return { ...own, faults: [...own.faults, ...foreign, ...missing] };
}

/** A key with its default value counts as unset, so `--set lock.file=` can remove one. */
const foreignFaults = ({ values, where }: ProfileSource, kind: LockKind): ProfileFault[] =>
  Object.entries(lockOptions).flatMap(([name, option]) => {
    const path = ['lock', name];
    const owner = foreignKind(path, values);
    if (owner === null || (valueAt(values, path) ?? option.default) === option.default) return [];
    const key = path.join('.');
    const text = profileFaults.LS_PROFILE_LOCK_KIND(key, owner, kind);
    return [{ where: where(path, 'key'), code: 'LS_PROFILE_LOCK_KIND', text, key }];
  });

const shareFaults = (source: ProfileSource): ProfileFault[] => [
  ...required(source, 'lock.file', wantedOf(lockOptions.file)),
  ...required(source, 'gateway.host', wantedOf(gatewayOptions.host)),
];

function required(source: ProfileSource, key: string, wanted: string): ProfileFault[] {
  const path = key.split('.');
  const value = valueAt(source.values, path);
  if (value === '') return [wrong(source, key, '""', wanted)];
  // The schema reports a value that is not a section.
  if (value !== undefined || !isRecord(valueAt(source.values, path.slice(0, 1)) ?? {})) return [];
  const text = profileFaults.LS_PROFILE_MISSING(key, wanted);
  return [{ where: source.where(path, 'key'), code: 'LS_PROFILE_MISSING', text, key }];
}

const wrong = ({ where }: ProfileSource, key: string, found: string, wanted: string): ProfileFault => ({
  where: where(key.split('.'), 'value'),
  code: 'LS_PROFILE_VALUE',
  text: profileFaults.LS_PROFILE_VALUE(key, found, wanted),
  key,
});

function withWitness(source: ProfileSource): Completed {
  const { values, judged } = source;
  const failed = (faults: readonly ProfileFault[]): Completed => ({ source, faults });
  const { lock } = values;
  const given = valueAt(lock, ['at']);
  // YAML reads an IPv6 address in brackets as a list.
  const at: unknown = Array.isArray(given) && given.length === 1 ? given[0] : given;
  if (judged.has('lock.at')) return failed([]);
  if (!isRecord(lock) || typeof at !== 'string' || at === '')
    return failed(required(source, 'lock.at', ADDRESS_WANTED));
  try {
    const witness = addressFrom(at, WITNESS_PORT);
    const named = values['gateway'] ?? {};
    const gateway =
      isRecord(named) && (named['host'] ?? '') === ''
        ? { port: witness.port, ...named, host: witness.host }
        : named;
    const whole = { ...values, lock: { ...lock, at: addressText(witness) }, gateway };
    return { source: { ...source, values: whole }, faults: [] };
  } catch (error) {
    return failed([wrong(source, 'lock.at', 'no address', `that of the witness: ${errorText(error)}`)]);
  }
}
