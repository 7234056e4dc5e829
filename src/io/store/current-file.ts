/** The file `current`, which names the present store of a root. Source: PROTOCOL.md §1, §2 Repair. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../base/index.ts';
import { covers, CURRENT_FORMATS } from '../../core/pair/index.ts';
import { isUnreadable, storageErrorReason } from '../journal/index.ts';
import { StoreError, storeErrors } from './errors.ts';
import { tryIdentity } from './identity-file.ts';
import { readVersion } from './version-file.ts';

/** The name of a store's directory. */
export const STORE = /^[0-9a-f]{32}$/;
/** The file in a store that is set aside, or will be. */
export const REASON = 'reason.txt';

export const currentPathIn = (root: string): string => join(root, 'current');

/** `isDamaged`: the file doesn't name the store, but there is no doubt about it. */
export type CurrentStore = Readonly<{ id: string; isDamaged: boolean }>;

/** Returns null if the root never had a store. */
export async function readCurrent(root: string): Promise<CurrentStore | null> {
  const file = currentPathIn(root);
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT') return null;
    if (isUnreadable(error)) return '';
    throw new StoreError('LS_STORE_UNUSABLE', storeErrors.LS_STORE_UNUSABLE(file, storageErrorReason(error)));
  });
  const ids = (await readdir(root)).filter((name) => STORE.test(name));
  if (text !== null && ids.includes(text.trim())) return { id: text.trim(), isDamaged: false };
  const stores = await Promise.all(ids.map(async (id) => ({ id, kind: await kindOf(join(root, id)) })));
  const ofPair = stores.filter(({ kind }) => kind !== 'unused');
  if (text === null && ofPair.length === 0) return null;
  const [only, ...others] = ofPair.filter(({ kind }) => kind === 'complete' || kind === 'unknown');
  if (only?.kind === 'complete' && others.length === 0) return { id: only.id, isDamaged: true };
  const names = ofPair.map(({ id }) => id);
  throw text === null
    ? new StoreError('LS_STORE_NO_CURRENT', storeErrors.LS_STORE_NO_CURRENT(root, names))
    : new StoreError('LS_STORE_IDENTITY', storeErrors.LS_STORE_IDENTITY(file, 'it does not name a store'));
}

/** Returns the stage of the pair to which the root's store belongs. Null if it has no pair yet, or can't be read. */
export async function upgradeStageOf(root: string): Promise<'upgrading' | 'current' | null> {
  try {
    const current = await readCurrent(root);
    if (current === null || (await kindOf(join(root, current.id))) === 'unused') return null;
    const { uses } = await readVersion(join(root, current.id), CURRENT_FORMATS);
    return covers(uses, CURRENT_FORMATS) ? 'current' : 'upgrading';
  } catch {
    return null;
  }
}

/** An `unused` store has no identity yet, or is virgin. The identity of an `unknown` one can't be read. */
async function kindOf(
  directory: string,
): Promise<'unused' | 'unknown' | 'incomplete' | 'replaced' | 'complete'> {
  const identity = await tryIdentity(directory);
  if (typeof identity === 'string') return identity === 'ENOENT' ? 'unused' : 'unknown';
  if (identity.pairId === null) return 'unused';
  if (!identity.isComplete) return 'incomplete';
  return (await readdir(directory)).includes(REASON) ? 'replaced' : 'complete';
}
