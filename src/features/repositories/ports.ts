/**
 * A synced directory, which is the same on both servers, with the program's own data in it. People and other
 * programs write there, so anything read may change at any moment. If the disk refuses an operation, the call
 * rejects with a plain reason.
 */
import type { Cancel } from '../../base/index.ts';
import type { FileOrigin, ManifestEntry, FileStat, ScanResult } from './core/index.ts';
import type { Bytes } from '../../ports/index.ts';

/** Stored in the directory itself, so a disk that is not mounted has none. */
export type DirectoryMarker = Readonly<{
  /**
   * The lists that the directory last matched: one, or two while the second is being published. Any changes
   * since then were made by people or other programs.
   */
  whole: readonly string[];
  /** For partial synchronisation: entries whose files are being installed. */
  begun: readonly string[];
  /**
   * The directory was empty and is receiving the other server's files. None of them counts until all have
   * arrived.
   */
  isFilling?: boolean;
}>;

/** A file that was replaced or removed. */
export type SetAsideFile = Readonly<{
  path: string;
  /** Identifies the installation that set the file aside. */
  batch: string;
  former: FileOrigin;
  /** Wall clock in milliseconds. */
  at: number;
  size: number;
  /** See `ManifestEntry`. */
  rights: string;
}>;

export interface SyncedDirectory {
  /**
   * Returns the mark, and creates it the first time this server uses the directory. Rejects if there was a
   * mark and it is gone, because then a disk is missing, not its files.
   */
  marker(): Promise<DirectoryMarker>;
  /** Durable when it resolves. */
  setMarker(marker: DirectoryMarker): Promise<void>;
  /** Creates the mark if it is missing, because the directory is a new one. */
  renew(): Promise<void>;
  /**
   * Leaves a token in the directory. If the other server finds it, both use the very same directory, on a
   * share.
   */
  writeToken(token: string): Promise<void>;
  token(): Promise<string | null>;

  /**
   * Scans the whole directory. `isFull`: include parts for which the system has reported no changes. Changes
   * made after the scan has started are reported to `watch`.
   */
  scan(isFull: boolean): Promise<ScanResult>;
  /** Calls `changed` after a change, immediately or a little later, and sometimes without need. */
  watch(changed: () => void): Cancel;
  /** Returns the hash of the file's content; null if the file has changed since it was seen. */
  digest(path: string, stat: FileStat): Promise<string | null>;
  /** Returns the present content of a file. */
  read(path: string): Promise<FileContent>;

  /** Stores the text of a list durably and returns its hash. */
  storeManifest(text: Bytes): Promise<string>;
  /** Returns null if the list is not stored here. */
  readManifest(hash: string): Promise<Bytes | null>;

  /** Returns the hashes of the contents held for an installation. */
  stagedHashes(): Promise<ReadonlySet<string>>;
  /**
   * Stores content for an installation and returns its hash. `hash`: the expected one; null: accept any. If
   * the content has a different hash, it is dropped and the result is null. Durable after `flush`.
   */
  stage(hash: string | null, bytes: Bytes): Promise<string | null>;
  /** Returns content held for an installation; null if there is none. */
  readStaged(hash: string): Promise<FileContent | null>;
  /** Returns the free space in bytes. */
  freeSpace(): Promise<number>;

  /**
   * Installs held content in place of the present file, which is set aside in `batch` as `former`, even if it
   * has only just appeared. There is a file at every moment. `isLast`: the held content is not needed any
   * more. Durable after `flush`. Returns the file's fingerprint, as a scan will.
   */
  install(row: ManifestEntry, aside: AsideTarget, isLast: boolean): Promise<string>;
  /**
   * Gives a directory the permissions of its entry, and creates it if it is missing. Returns null if
   * successful; otherwise the reason.
   */
  installDirectory(row: ManifestEntry): Promise<string | null>;
  /** Sets a file aside, and removes the directories that are empty then. Durable after `flush`. */
  remove(path: string, aside: AsideTarget): Promise<void>;
  /**
   * Makes changes durable. `changed`: files that were created or removed by others; these become durable too,
   * with their names.
   */
  flush(changed?: readonly string[]): Promise<void>;

  /** Deletes held contents, all lists except these, and files that have been set aside long enough. */
  cleanUp(lists: readonly string[]): Promise<void>;
  /** Returns the files set aside, newest first. */
  listAside(): Promise<readonly SetAsideFile[]>;
  readAside(batch: string, path: string): Promise<FileContent>;
}

export type FileContent = Readonly<{ size: number; bytes: Bytes }>;
/** `former`: null if there was no file a moment ago. */
export type AsideTarget = Readonly<{ batch: string; former: FileOrigin | null }>;
