/** Drafts and checks the profile that would result from some changes. Writes nothing. */
import { createHash } from 'node:crypto';
import { resolve } from 'node:path';
import { savedLike, savedText } from '../base/index.ts';
import { valueAt } from './yaml-text.ts';
import { profileFaults, type ProfileFault } from './faults.ts';
import { examined, type Examined, type ProfileRequest } from './load.ts';
import { sayingsIn } from './pair.ts';
import { isSecret, type Sayings } from './relations.ts';
import { leaves, leavesOf, type Leaf } from './keys.ts';
import { optionAt, whyFixed } from './settings.ts';
import { valueText } from './value-text.ts';
import { withoutAccess } from './without-access.ts';
import { changedText, type Change } from './write.ts';

export type Draft = Readonly<{
  /** Hash of the current file. */
  hash: string;
  /** The new file. */
  bytes: Uint8Array;
  faults: readonly ProfileFault[];
  /** The values that the changes would replace. Empty for keys that can't be changed, which may grant access. */
  former: readonly Change[];
  /** For the comparison with the other profile. Without secrets. */
  sayings: Sayings;
  /** The directory of the server's store. */
  store: string;
}>;

export const hashOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

/** `bytes`: the current file. */
export async function drafted(
  request: ProfileRequest,
  bytes: Uint8Array,
  changes: readonly Change[],
): Promise<Draft> {
  const { file, home } = request;
  const text = savedText(bytes);
  const before = await examined({ ...request, purpose: 'look', text });
  const fixed = changes.flatMap(({ key }) => fixedFaults(key, before));
  const next = fixed.length > 0 ? text : changedText(file, text, changes);
  const isWritten = typeof next === 'string';
  const after = await examined({ ...request, text: isWritten ? next : text });
  const encoded = isWritten ? savedLike(bytes, next) : bytes;
  const faults = [...fixed, ...(isWritten ? [] : [next])];
  if (encoded === null && changes.length > 0)
    faults.push({ where: file, code: 'LS_PROFILE_ENCODING', text: profileFaults.LS_PROFILE_ENCODING(file) });
  const secrets = new Set(leaves().flatMap(({ key, option }) => (isSecret(option) ? [key] : [])));
  const sayings = Object.entries(sayingsIn({ ...after, home }))
    .filter(([key]) => !secrets.has(key))
    .map(([key, value]): [string, unknown] => [
      key,
      typeof value === 'string' && optionAt(key)?.isChangeable !== true ? withoutAccess(value) : value,
    ]);
  const isFixed = (key: string): boolean => fixed.some((fault) => fault.key === key);
  return {
    hash: hashOf(bytes),
    bytes: encoded ?? bytes,
    faults: [...faults, ...after.faults],
    former: changes.map(({ key }) => ({ key, value: isFixed(key) ? '' : valueIn(before, key) })),
    sayings: Object.fromEntries(sayings),
    store: resolve(home, valueIn(before, 'store.path')),
  };
}

const leafIn = ({ source }: Examined, key: string): Leaf | undefined =>
  leavesOf(source.values).find((leaf) => leaf.key === key);

function valueIn(found: Examined, key: string): string {
  const leaf = leafIn(found, key);
  if (leaf === undefined || isSecret(leaf.option)) return '';
  return valueText(leaf.option, valueAt(found.source.values, leaf.path) ?? leaf.option.default);
}

function fixedFaults(key: string, before: Examined): ProfileFault[] {
  const leaf = leafIn(before, key);
  const { relation } = leaf?.option ?? {};
  // A key that mirrors a setting of the other server is changeable if that setting is.
  const decisive = typeof relation === 'object' ? leafIn(before, relation.crosses) : leaf;
  const why = decisive === undefined ? 'is not in this profile' : whyFixed(decisive, before.source);
  if (why === null) return [];
  const where = before.source.where(key.split('.'), 'value');
  return [{ where, code: 'LS_PROFILE_FIXED', text: profileFaults.LS_PROFILE_FIXED(key, why), key }];
}
