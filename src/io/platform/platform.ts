/** Everything in which the operating systems differ. test/io/platform/ checks each of them against this contract. */
import type { ChildProcess } from 'node:child_process';
import type { RmOptions } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import type { Feature } from './errors.ts';

export type Mount = Readonly<{
  /** `local` only if that is certain. */
  kind: 'nfs' | 'smb' | 'local' | 'unknown';
  /** The mount option that keeps locks on this machine; null if there is none. */
  localLocks: string | null;
}>;

export const UNKNOWN_MOUNT: Mount = { kind: 'unknown', localLocks: null };

export type Environment = Readonly<Record<string, string | undefined>>;
type FileId = Readonly<{ dev: number | bigint; ino: number | bigint }>;
type Directories = Readonly<Record<'config' | 'state' | 'witness', string>>;

export type Platform = Readonly<{
  /** For texts. Code asks for what it needs, never for the name. */
  name: string;
  unsupported: readonly Feature[];
  /** What a server says at each start; null if the platform is for production. */
  caveat: string | null;
  /** The form of paths, and of the commands that users type. */
  syntax: 'posix' | 'windows';
  directories: (environment: Environment) => Readonly<{ user: Directories; machine: Directories }>;

  /** Quotes an argument for the shells of this platform. Files and other machines get `shellQuote`. */
  quote: (word: string) => string;
  quoteArguments: (words: readonly string[]) => string;
  quoteProgram: (path: string) => string;
  /** Rewrites the commands in a text, which all code and all servers write for sh. A second call changes nothing. */
  translateHints: (text: string) => string;
  /** Removes what a command needs only for a shell. */
  typedArguments: (args: readonly string[]) => readonly string[];
  /** The same for a path in a variable. */
  typedPath: (value: string) => string;
  /** Names a likely mistake in the quotes of the typed arguments; null if there is none. */
  quotingWarning: (args: readonly string[]) => string | null;
  /** The shell may change the encoding of what it redirects. */
  recodesPipes: boolean;

  /** Flags with which each write flushes its data, or all of the file. Null if each write needs a flush after it. */
  syncFlags: Readonly<{ data: number; all: number }> | null;
  /** The flag that bypasses this machine's cache; null if there is none. */
  directFlag: number | null;
  /** How a directory must be opened for a flush. */
  directoryAccess: 'r' | 'r+';
  /** A rename can replace a file that some program has open. */
  replacesOpenFiles: boolean;
  /** True if the error may only mean that another program has the file open. The next three calls wait for that. */
  isInUse: (error: unknown) => boolean;
  open: (path: string, flags: string | number, mode?: number) => Promise<FileHandle>;
  rename: (from: string | Buffer, to: string | Buffer, waitMs?: number) => Promise<void>;
  remove: (path: string | Buffer, options?: RmOptions, waitMs?: number) => Promise<void>;
  /** Compares the results of `fstat` and `stat`. */
  isSameFile: (opened: FileId, named: FileId) => boolean;
  /** True if a program has the file open for writing; false if not, or if that is unknown. */
  isBeingWritten: (path: string | Buffer) => Promise<boolean>;
  /** The kernel lists mounts and limits in /proc. Without that, servers run only on local disks. */
  hasKernelTables: boolean;
  /** `device`: from `stat` of the directory. Never rejects. */
  mountOf: (directory: string, device: bigint) => Promise<Mount>;

  /** The mode of a file says who can read it. */
  hasModes: boolean;
  /** Closes a file or directory to other users where its mode does not. False if that has failed. */
  restrictAccess: (path: string) => Promise<boolean>;

  /**
   * Tries once to lock an open file, which stays readable. False if another descriptor has the lock. The lock ends with
   * its descriptor, and so with its process.
   */
  tryLock: (fd: number) => Promise<boolean>;
  /** Like `tryLock`, for a local disk. */
  tryLockNow: (fd: number) => boolean;
  unlockNow: (fd: number) => void;
  /** Throws `LS_CLI_ADDON` if the add-on for these locks is missing. */
  requireLocks: () => void;

  /** The address of the local socket with this name in an open directory. */
  socketAddress: (directory: string, fd: number, name: string) => string;
  /** Listening creates the socket's file, and closing removes it. */
  hasSocketFiles: boolean;
  /** Asks the name service only for the families of which this machine has an address, as Node does. */
  lookupHints: number;

  /** Keeps the open files of this process from the programs that it starts. */
  closeAllOnExec: () => void;
  /** Asks a child with an IPC channel to stop cleanly. It sees SIGTERM. */
  stopChild: (child: ChildProcess) => void;
  /** Makes the system's other requests to stop arrive as SIGTERM. */
  forwardStopRequests: () => void;
  /** Ends any process, cleanly if the system can. Throws like `process.kill`. */
  terminate: (pid: number) => void;
  /** Each argument ends with a space. Empty if the process has ended; null if it runs, but nothing more is known. */
  commandOf: (pid: number) => string | null;
  /** Null if the system does not report it. */
  parentOf: (pid: number) => number | null;
  /** A child that is `detached` leads a group, which its own children join. It keeps the console of this process. */
  hasProcessGroups: boolean;
  /** Signals a process, or the group that it leads. Without signals, it ends the process. Ignores one that has ended. */
  signal: (pid: number, scope: 'process' | 'group', signal: NodeJS.Signals) => void;
  /** Null if the system does not report it. */
  hasOpen: (pid: number, file: string) => boolean | null;
  /** Memory of this process that is mapped from files; 0 if the system does not report it. */
  mappedBytes: () => number;
  /** The memory of this process that the system can't reclaim; null if it does not report that. */
  unreclaimableBytes: () => number | null;
  /** Null if the C library can't be told to return freed memory to the system. */
  allocator: () => Allocator | null;
  /** Null if the system sets no limit for this process and its children. */
  groupMemory: () => GroupMemory | null;
  /** The time in which this thread has run or waited for a CPU; null if the system does not report it. */
  runnableMs: () => number | null;
}>;

/** `unreclaimable`: what the group uses now, without mapped and cached files; null if that can't be read. */
export type GroupMemory = Readonly<{ limit: number; unreclaimable: () => number | null }>;

/** `releaseLargeAtOnce`: from now on, each large buffer is returned when it is freed. `releaseFreed`: returns all that is free now. */
export type Allocator = Readonly<{ releaseLargeAtOnce: () => void; releaseFreed: () => void }>;
