/** Lists all settings of one server, with the value in its file and the one in use. */
import { isDeepStrictEqual } from 'node:util';
import { isRetiredKey, type AnyOption } from '../base/index.ts';
import { isLivePath, optionAtPath } from './key-tree.ts';
import { valueAt } from './parse-yaml.ts';
import { isFatalIssue, profileIn, type ValidatedSource } from './load.ts';
import { foreignKind } from './lock.ts';
import { isSecret } from './pair-rules.ts';
import { profileKeys, profileKeysOf, type ProfileKey, type Profile } from './sections.ts';
import type { ProfileSource } from './source.ts';
import { optionValueText } from './value-text.ts';
import { redactCredentials } from './redact.ts';
import { defaultOf, expectedText } from './describe-option.ts';

export type ProfileSetting = Readonly<{
  key: string;
  meaning: string;
  /** Description of the valid values. */
  wanted: string;
  /** The allowed values; empty if they are not a fixed list. */
  choices: readonly string[];
  /** Null: the profile must contain it. */
  usual: string | null;
  isUsual: boolean;
  /** The same value must be in both profiles. */
  isShared: boolean;
  /** A new value takes effect without a restart. */
  isLive: boolean;
  /** The key of the other server's profile that gets the same value. */
  writtenAs: string | null;
  value: string;
  /** The value in use; null if it is the one in the file. */
  running: string | null;
  /** Why it can't be changed here; null if it can. */
  whyFixed: string | null;
}>;

/** `running`: the profile in use. */
export function settingsIn(found: ValidatedSource, running: Profile, home: string): ProfileSetting[] {
  const { source } = found;
  // A file with errors is shown as it is written, without a comparison.
  const now = found.issues.some(isFatalIssue) ? null : profileIn(found, home);
  return profileKeysOf(source.values)
    .filter(({ key, path }) => path[0] === 'listeners' || topKeys().has(key))
    .filter(({ key, path }) => foreignKind(path, source.values) === null && !isRetiredKey(key))
    .map((leaf) => {
      const { key, path, option } = leaf;
      const value = valueAt(now ?? source.values, path) ?? option.default;
      const shown = (one: unknown): string => {
        if (isSecret(option)) return one === '' ? '' : 'set';
        const text = optionValueText(option, one);
        return option.isChangeable === true ? text : redactCredentials(text);
      };
      const before = valueAt(running, path);
      return {
        key,
        meaning: option.meaning,
        wanted: expectedText(option),
        choices: option.kind === 'choice' ? option.choices : option.kind === 'flag' ? ['true', 'false'] : [],
        usual: defaultOf(option) === null ? null : optionValueText(option, option.default),
        isUsual: !option.isRequired && isDeepStrictEqual(value, option.default),
        isShared: option.relation === 'same',
        isLive: isLivePath(path),
        writtenAs: counterpartOf(key),
        value: shown(value),
        running: now === null || isDeepStrictEqual(value, before) ? null : shown(before),
        whyFixed: whyFixed(leaf, source),
      };
    });
}

/** Omits settings below names that operators choose: services and triggers have pages of their own. */
const topKeys = (): ReadonlySet<string> => new Set(profileKeys().map(({ key }) => key));

/** Returns the option of a key; null if there is none. */
export const optionAt = (key: string): AnyOption | null => optionAtPath(key.split('.'));

/** Returns the key of the other profile that must have this key's value; null if there is none. */
export const counterpartOf = (key: string): string | null =>
  profileKeys().find(({ option: { relation } }) => typeof relation === 'object' && relation.crosses === key)
    ?.key ?? null;

/** Returns why the setting can't be changed here, as a phrase that follows its name. */
export function whyFixed({ path, option }: ProfileKey, { where }: ProfileSource): string | null {
  if (where(path, 'value') === '--set') return 'is set by --set, in the command that started the server';
  if (option.isChangeable === true) return null;
  if (isSecret(option)) return 'is a secret, which can only be changed in the file';
  if (option.kind === 'text' && option.form === 'path')
    return 'is a path, which can only be changed in the file';
  return 'can only be changed in the file';
}
