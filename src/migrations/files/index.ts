export { UNVERSIONED_STORE, withoutGuard } from './small-files.ts';
export { discardUnsynced, type Unsynced } from './unsynced-state.ts';
