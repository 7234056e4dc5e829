/** The directories of repositories on this server's disk, behind the port `SyncedDirectory`. */
export { DiskDirectory, type DiskDirectoryDeps } from './disk-directory.ts';
export { ReadingThread } from './reading-thread.ts';
export { BlockingReader } from './blocking-reader.ts';
export { errorCodeText, copyDurably } from './contents.ts';
