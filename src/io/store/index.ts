/**
 * A server's stores on its disk: their identities, their journals, and their states in LMDB. Implements the
 * ports `StoreRoot` and `StateStore`.
 */
export { restrictStorePermissions } from './restrict-permissions.ts';
export { upgradeStageOf } from './current-file.ts';
export { StoreError } from './errors.ts';
export { clearStoreRoot, openStoreRoot } from './file-store-root.ts';
export { openArchivedState, openLmdbState } from './lmdb-state.ts';
export { ServerLock } from './server-lock.ts';
