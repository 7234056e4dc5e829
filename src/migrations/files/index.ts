export { UNVERSIONED_STORE, withGuard, withoutGuard } from './small-files.ts';
export { discardUnsynced, type Unsynced } from './unsynced-state.ts';
