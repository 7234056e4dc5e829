/** Drafts and checks the profile that would result from some changes. Writes nothing. */
import { createHash } from 'node:crypto';
import { resolve } from 'node:path';
import { encodeTextLike, decodeText } from '../base/index.ts';
import { isBelowNames } from './key-tree.ts';
import { valueAt } from './parse-yaml.ts';
import { profileErrors, type ProfileIssue } from './errors.ts';
import { digestOf, leavesOf, type Leaf } from './leaves.ts';
import {
  isFatalIssue,
  profileIn,
  validateProfile,
  type ValidatedSource,
  type ProfileRequest,
  type Validator,
} from './load.ts';
import { effectiveValuesIn } from './compare-pair.ts';
import { isSecret, type EffectiveValues } from './pair-rules.ts';
import { isTriggerKey, queueAlertOf } from './queue-alert.ts';
import { profileKeys, profileKeysOf, type ProfileKey } from './sections.ts';
import { optionAt, whyFixed } from './settings.ts';
import { snapshotOf } from './snapshot.ts';
import { optionValueText } from './value-text.ts';
import { redactCredentials } from './redact.ts';
import { applyChanges, type ProfileChange } from './write.ts';

export type ProfileDraft = Readonly<{
  /** Hash of the current file. */
  hash: string;
  /** The new file. */
  bytes: Uint8Array;
  faults: readonly ProfileIssue[];
  /** The values that the changes would replace. Empty for keys that can't be changed, which may grant access. */
  former: readonly ProfileChange[];
  /** For the comparison with the other profile. Without secrets. */
  sayings: EffectiveValues;
  /** The changed keys, for the copy of this file on the other machine. `former`: their digests before. */
  copy: readonly Readonly<{ key: string; leaves: readonly Leaf[]; former: readonly string[] }>[];
  /** The directory of the server's store. */
  store: string;
}>;

export const hashOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

/** `bytes`: the current file. `validate`: checks the new one. */
export async function draftProfile(
  request: ProfileRequest,
  bytes: Uint8Array,
  changes: readonly ProfileChange[],
  validate: Validator = validateProfile,
): Promise<ProfileDraft> {
  const { file, home } = request;
  const text = decodeText(bytes);
  const before = await validateProfile({ ...request, purpose: 'look', text });
  const edits = changes.map((change) => ({
    ...change,
    ...(isTriggerKey(change.key)
      ? queueAlertOf(change, before.source.values)
      : { why: whyReadOnly(change.key, before) }),
  }));
  const readOnly = edits.flatMap(({ key, ...edit }): ProfileIssue[] =>
    'why' in edit && edit.why !== null
      ? [
          {
            where: before.source.where(key.split('.'), 'value'),
            code: 'LS_PROFILE_FIXED',
            text: profileErrors.LS_PROFILE_FIXED(key, edit.why),
            key,
          },
        ]
      : [],
  );
  const next = readOnly.length > 0 ? text : applyChanges(file, text, edits);
  const isWritten = typeof next === 'string';
  const after = await validate({ ...request, text: isWritten ? next : text });
  const encoded = isWritten ? encodeTextLike(bytes, next) : bytes;
  const faults = [...readOnly, ...(isWritten ? [] : [next])];
  if (encoded === null && changes.length > 0)
    faults.push({ where: file, code: 'LS_PROFILE_ENCODING', text: profileErrors.LS_PROFILE_ENCODING(file) });
  const secrets = new Set(profileKeys().flatMap(({ key, option }) => (isSecret(option) ? [key] : [])));
  const sayings = Object.entries(effectiveValuesIn({ ...after, home }))
    .filter(([key]) => !secrets.has(key))
    .map(([key, value]): [string, unknown] => [
      key,
      typeof value === 'string' && optionAt(key)?.isChangeable !== true ? redactCredentials(value) : value,
    ]);
  const isReadOnly = (key: string): boolean => readOnly.some((issue) => issue.key === key);
  return {
    hash: hashOf(bytes),
    bytes: encoded ?? bytes,
    faults: [...faults, ...after.issues],
    former: changes.map(({ key }) => ({ key, value: isReadOnly(key) ? '' : valueIn(before, key) })),
    sayings: Object.fromEntries(sayings),
    copy: faults.length > 0 ? [] : copyOf(changes, [before, after], home),
    store: resolve(home, valueIn(before, 'store.path')),
  };
}

/** Returns the keys of the profile's tree that these changes are in. */
export const keysChangedBy = (changes: readonly ProfileChange[]): ProfileKey[] =>
  profileKeys().filter(({ key }) => changes.some((change) => `${change.key}.`.startsWith(`${key}.`)));

function copyOf(
  changes: readonly ProfileChange[],
  sources: readonly [before: ValidatedSource, after: ValidatedSource],
  home: string,
): ProfileDraft['copy'] {
  const [before, after] = sources.map((found) =>
    changes.length === 0 || found.issues.some(isFatalIssue)
      ? undefined
      : snapshotOf(profileIn({ ...found, values: structuredClone(found.values) }, home)),
  );
  if (after === undefined) return [];
  return keysChangedBy(changes).map((key) => ({
    key: key.key,
    leaves: leavesOf(after, key),
    former: before === undefined ? [] : [digestOf(key, leavesOf(before, key))],
  }));
}

const leafIn = ({ source }: ValidatedSource, key: string): ProfileKey | undefined =>
  profileKeysOf(source.values).find((leaf) => leaf.key === key);

function valueIn(found: ValidatedSource, key: string): string {
  const leaf = leafIn(found, key);
  if (leaf === undefined || isSecret(leaf.option)) return '';
  return optionValueText(leaf.option, valueAt(found.source.values, leaf.path) ?? leaf.option.default);
}

const whyMissing = (key: string): string =>
  isBelowNames(key.split('.'))
    ? `is not in this profile. Add it to the file and run lockstep apply${key.startsWith('queues.') ? ', or use lockstep queue create' : ''}`
    : 'is not in this profile. lockstep options lists all keys';

function whyReadOnly(key: string, before: ValidatedSource): string | null {
  const leaf = leafIn(before, key);
  const { relation } = leaf?.option ?? {};
  // A key that mirrors a setting of the other server is changeable if that setting is.
  const decisive = typeof relation === 'object' ? leafIn(before, relation.crosses) : leaf;
  return decisive === undefined ? whyMissing(key) : whyFixed(decisive, before.source);
}
