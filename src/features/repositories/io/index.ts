/**
 * The operator's directories on this server's disk: synchronised between both servers (port `SyncedDirectory`), or
 * emptied by a service (port `Inbox`).
 */
export { DiskDirectory, type DiskDirectoryDeps } from './disk-directory.ts';
export { DirectoryInbox } from '../../services/io/inbox/directory-inbox.ts';
export { ReadingThread } from './reading-thread.ts';
export { BlockingReader } from './blocking-reader.ts';
