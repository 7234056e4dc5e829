/** Releases up to 0.4.0 let LMDB sync after its commit, so their last transaction may be on no disk. The journal has its entries. */
import { truncateSync } from 'node:fs';
import { dirname } from 'node:path';
import { open } from 'lmdb';

/** The transactions in a file that were never synced: none, the last one, or the only one. */
export type Unsynced = 'none' | 'last' | 'only';

/** Takes the state in this data file back to its last synced transaction. */
export async function discardUnsynced(file: string, unsynced: Unsynced): Promise<void> {
  // LMDB goes back only in the mode of those releases. Its types don't include `safeRestore`.
  const fromLastSync = { overlappingSync: true, safeRestore: true };
  if (unsynced === 'last') await open({ path: dirname(file), ...fromLastSync }).close();
  // LMDB would go back to a transaction with the number -1.
  if (unsynced === 'only') truncateSync(file);
}
