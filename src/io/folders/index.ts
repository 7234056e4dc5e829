/**
 * The operator's directories on this server's disk: synchronised between both servers (port `SyncedDirectory`), or
 * emptied by a service (port `Inbox`).
 */
export { DiskDirectory, type DiskDirectoryDeps } from './disk-folder.ts';
export { DirectoryInbox } from './inbox.ts';
export { ReadingThread } from './reading-thread.ts';
export { BlockingReader } from './reads.ts';
