/**
 * Programs that run beside this server and never outlive it. Each is killed with its whole process tree when
 * the server exits or when its permitted time is over. The same applies to addresses of this machine. Source:
 * docs/features/services.md, docs/clients/listeners.md.
 */
import type { ProcessExit, ServiceOptions } from '../core/index.ts';

export type InboxOptions = Pick<ServiceOptions, 'folder' | 'topic' | 'settleTime'>;

export type ProgramSpec = Readonly<{
  name: string;
  /** The program to run or, with `undo`, a command to execute once. Uses absolute paths and no shell. */
  command: readonly string[];
  /** The command that reverses `command`; null if `command` is a program that keeps running. */
  undo: readonly string[] | null;
  /** The program of the health check, without which `command` is not started. */
  checker?: string | undefined;
  /** Empty: the same user as this server. */
  user: string;
  /** In addition to PATH, HOME and LANG. */
  variables: Readonly<Record<string, string>>;
  /** Only for a service that processes the files of a directory. */
  inbox?: InboxOptions;
}>;

/** An address with its prefix length, and the interface that gets it. */
export type InterfaceAddress = Readonly<{ name: string; address: string; interface: string }>;

export type ProgramEvents = Readonly<{
  /**
   * Programs can be started. `isolationWarning`: why a hidden program could survive; null if none could. Reported again
   * after `lost`.
   */
  ready: (isolationWarning: string | null) => void;
  started: (name: string) => void;
  exited: (name: string, exit: ProcessExit) => void;
  /** The program did not stop when it should. Stopping it will be retried. */
  stuck: (name: string, why: string) => void;
  /** A line of the program's output. */
  output: (name: string, line: string) => void;
  /**
   * `is`: `here`, `gone`, `foreign` if another machine has the address too, or `failed` if this machine can't
   * get it.
   */
  address: (name: string, is: string, why: string) => void;
  /** All programs have been stopped, or will be before `ready` comes again. */
  lost: (why: string) => void;
}>;

/** Why the files of a service's folder wait. `of`: what holds them up. */
export type FolderObstacle = Readonly<{ of: 'folder' | 'broker'; why: string }>;

export interface Programs {
  /** Null unless the service is running, has a folder, and its files wait. */
  obstacleOf?(name: string): FolderObstacle | null;
  /**
   * First stops the programs that an earlier process of this server has left, and reverses what they have done,
   * each with the `undo` that it was started with. `undoable` is used if that is not known.
   */
  open(
    given: Readonly<{ undoable: readonly ProgramSpec[]; addresses: readonly InterfaceAddress[] }>,
    events: ProgramEvents,
  ): void;
  /** The time for `until`, from a clock that continues while the machine sleeps. */
  now(): number;
  /** Sets the time until which each program may run. Programs without one can't start. */
  setLeases(until: Readonly<Record<string, number>>): void;
  /** Sets the time until which this machine has the addresses. It may be reduced. */
  holdAddresses(until: number): void;
  start(program: ProgramSpec): void;
  /** Sends SIGTERM. After `timeoutMs`, kills everything that the program has started. */
  stop(name: string, timeoutMs: number): void;
  /** Returns null if the program exited with 0 within `msMax`; otherwise the reason. */
  healthCheck(program: ProgramSpec, msMax: number): Promise<string | null>;
  /** Stops all programs. */
  close(): Promise<void>;
}
