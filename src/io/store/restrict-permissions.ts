/** Restricts the permissions of a directory of stores to its owner, even if an earlier release created it. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Log } from '../../base/index.ts';
import { restrictToOwner } from '../platform/index.ts';
import { storeErrors } from './errors.ts';

/**
 * Everything that servers and members keep in the directory. Other files belong to other users, who may
 * need access to them.
 */
const OWN =
  /^([0-9a-f]{32}(\.aside-\d+)?|current|events\.log(\.\d+)?|(server|keeper)\.lock|member\.key|operators\.json|services|configuration|repositories|(keeper\.)?rehearsal)(\.new)?$/;

/** Never rejects: a store that others can read causes a warning, and still works. */
export async function restrictStorePermissions(root: string, log: Log): Promise<void> {
  const names = await readdir(root).catch(() => []);
  const own = names.filter((name) => OWN.test(name));
  const paths = own.length === names.length ? [root] : own.map((name) => join(root, name));
  const [open] = (await Promise.all(paths.map(restrictToOwner))).flat();
  if (open !== undefined)
    log.write({ level: 'warn', code: 'LS_STORE_READABLE', text: storeErrors.LS_STORE_READABLE(open) });
}
