/** Keeps a checked profile together with its values as written, in a form that threads can exchange. */
import { checkSource } from './check.ts';
import { isFatalIssue, profileIn, restoreProfile, writtenValuesOf } from './load.ts';
import { isRecord, put, valueAt } from './parse-yaml.ts';
import { profileKeys, type Profile } from './sections.ts';

/** `written`: without defaults, and with paths as they were typed. */
export type ProfileSnapshot = Readonly<{ profile: Profile; written: unknown }>;

export const snapshotOf = (profile: Profile): ProfileSnapshot => ({
  profile,
  written: writtenValuesOf(profile),
});

/** Returns the profile of a snapshot that comes from another thread. */
export const profileOfSnapshot = ({ profile, written }: ProfileSnapshot): Profile =>
  restoreProfile(profile, written);

/** Returns `base` with the values that `from` has for these keys. The result is not checked. */
export function withKeys(
  base: ProfileSnapshot,
  from: ProfileSnapshot,
  keys: readonly string[],
): ProfileSnapshot {
  const mixed = structuredClone(base);
  for (const path of keys.map((key) => key.split('.')))
    for (const part of ['profile', 'written'] as const) {
      const [values, value] = [mixed[part], valueAt(from[part], path)];
      // Unlike the values, their texts also differ in the order of names.
      const isSame = JSON.stringify(valueAt(values, path)) === JSON.stringify(value);
      if (isRecord(values) && !isSame) put(values, path, value);
    }
  return mixed;
}

/**
 * Returns the next running profile: the live keys from `applied`, and the others as they run. A live key also waits for
 * the restart if it needs one that does, as a service needs its new repository.
 */
export function nextRunning(
  running: ProfileSnapshot,
  applied: ProfileSnapshot,
  home: string,
): ProfileSnapshot {
  let keys = profileKeys().flatMap(({ key, option }) => (option.isLive === true ? [key] : []));
  while (keys.length > 0) {
    const { written } = withKeys(running, applied, keys);
    const values = isRecord(written) ? written : {};
    const source = { values, issues: [], reportedKeys: new Set<string>(), isReadable: true, where: () => '' };
    const checked = checkSource(source);
    const wrong = checked.issues.filter(isFatalIssue).map(({ key = '' }) => `${key}.`);
    if (wrong.length === 0) return snapshotOf(profileIn({ source, ...checked }, home));
    const valid = keys.filter((key) => !wrong.some((one) => one.startsWith(`${key}.`)));
    // The first service makes timing.serviceLease count.
    const rest = valid.length < keys.length ? valid : keys.filter((key) => key !== 'services');
    keys = rest.length < keys.length ? rest : [];
  }
  return running;
}
