/**
 * A process beside the server for everything that may hang or take long: the operator's files, shares, names
 * and passwords. Journal and state use the server's own threads.
 */
export {
  access,
  chmod,
  copyFile,
  fileThread,
  watchCall,
  isBeingWritten,
  link,
  lookup,
  lstat,
  mkdir,
  open,
  pbkdf2,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  rmdir,
  scrypt,
  unresponsivePaths,
  stat,
  statfs,
  stopWaiting,
  symlink,
  syncDirectory,
  useSideProcess,
  utimes,
  writeDurably,
  writeFile,
  type SideFile,
} from './offloaded-calls.ts';
export { sideProcessErrors } from './errors.ts';
export { SideProcess } from './side-process.ts';
export { UnresponsivePaths } from './unresponsive-paths.ts';
export { handleCalls, ThreadCalls } from './thread-calls.ts';
