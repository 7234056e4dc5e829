/**
 * The only code that knows the operating system: durable writes, renames, locks, local sockets, stopping, private files
 * and standard directories. scripts/tidy/platform.ts keeps such questions out of other code.
 */
export { platform } from './current.ts';
export {
  closeSoon,
  createDurable,
  fsyncDirectory,
  flushLibraryWrites,
  openDurable,
  removeUnlessInUse,
  renameDurably,
  renameOrOverwrite,
  reserveDurably,
  SHORT_WAIT_MS,
  writeAll,
  writeAllBlocking,
  writeFileDurably,
} from './durable-files.ts';
export { UnsupportedError, type Feature } from './errors.ts';
export { whyNotExecutable } from './executable.ts';
export { isLocked } from './is-locked.ts';
export { deviceNumbers, readMountTable } from './linux-mounts.ts';
export { connectLocally, listenLocally } from './local-socket.ts';
export { mkdirRecursive } from './mkdir.ts';
export { UNKNOWN_MOUNT, type Environment, type Mount } from './platform.ts';
export {
  createPrivateFile,
  makePrivateDirectory,
  PRIVATE_DIRECTORY,
  PRIVATE_FILE,
  restrictToOwner,
} from './private-files.ts';
export { removeAtExit } from './remove-at-exit.ts';
export { ignoreStopSignals } from './signals.ts';
export { refusalOf, refusalUnlessLocal, requireFeature } from './unsupported.ts';
export { userDirectory } from './user-directory.ts';
export { WindowsService } from './windows-service.ts';
export { UncachedReader, type ReadAt } from './uncached-reader.ts';
