/**
 * Offloads Node's calls that may hang or take long, for everything except journal and state. In a server, the side
 * process makes them; a command makes them itself.
 */
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { isIP } from 'node:net';
import { CALLS, type Calls } from './calls.ts';
import { SideProcess } from './side-process.ts';
import type { UnresponsivePath } from './unresponsive-paths.ts';
import { newThread, type Thread, type ThreadEvents } from './thread.ts';

const current: { side: SideProcess | null } = { side: null };

/** Makes `side` run this process's calls from now on. */
export function useSideProcess(side = new SideProcess()): SideProcess {
  current.side = side;
  // Sockets use this function to look up names, and so do libraries that open sockets.
  dns.lookup = lookupOffloaded as typeof dns.lookup;
  return side;
}

/** Called when the server stops. Each call then waits for its answer a second at most. */
export const stopWaiting = (): void => current.side?.stopWaiting();

/** Paths and names that are not responding now, the oldest first. */
export const unresponsivePaths = (): readonly UnresponsivePath[] =>
  current.side?.unresponsivePaths.all() ?? [];

/** A thread that reads files with blocking calls. */
export const fileThread = (script: string, events: ThreadEvents): Thread =>
  current.side?.thread(script, events) ?? newThread(script, events);

/** Watches a call to such a thread about `path`, to notice if that path is not responding. */
export const watchCall = (path: string, response: Promise<unknown>): void =>
  current.side?.unresponsivePaths.watch(path, response, () => statfs(path));

const offloaded = <N extends keyof Calls>(name: N): Calls[N] => {
  const here = CALLS[name] as (...args: readonly unknown[]) => Promise<unknown>;
  // The cast is safe, because the side process has the same functions with the same types.
  return ((...args: readonly unknown[]) =>
    current.side === null ? here(...args) : current.side.call(name, args)) as unknown as Calls[N];
};

export const access = offloaded('access');
export const chmod = offloaded('chmod');
export const copyFile = offloaded('copyFile');
export const isBeingWritten = offloaded('isBeingWritten');
export const link = offloaded('link');
export const lstat = offloaded('lstat');
export const mkdir = offloaded('mkdir');
export const pbkdf2 = offloaded('pbkdf2');
export const readdir = offloaded('readdir');
export const readFile = offloaded('readFile');
export const readlink = offloaded('readlink');
export const rename = offloaded('rename');
export const rm = offloaded('rm');
export const rmdir = offloaded('rmdir');
export const scrypt = offloaded('scrypt');
export const stat = offloaded('stat');
export const statfs = offloaded('statfs');
export const symlink = offloaded('symlink');
export const syncDirectory = offloaded('syncDirectory');
export const utimes = offloaded('utimes');
export const writeDurably = offloaded('writeDurably');
export const writeFile = offloaded('writeFile');

const openFile = offloaded('openFile');
const readSome = offloaded('readSome');
const append = offloaded('append');
const stats = offloaded('stats');
const chmodFile = offloaded('chmodFile');
const chownFile = offloaded('chownFile');
const sync = offloaded('sync');
const close = offloaded('close');
const addressesOf = offloaded('addressesOf');

/** An open file. */
export type SideFile = Readonly<{
  /**
   * Reads up to `size` bytes, from `at` on. Without `at`, continues after the previous read. Empty at the end
   * of the file.
   */
  read: (size: number, at?: number) => Promise<Buffer>;
  /** Writes all bytes after those written before. */
  appendFile: (bytes: Uint8Array) => Promise<void>;
  stat: () => ReturnType<typeof stats>;
  chmod: (mode: number) => Promise<void>;
  chown: (uid: number, gid: number) => Promise<void>;
  sync: () => Promise<void>;
  close: () => Promise<void>;
}>;

export async function open(path: string, flags: string | number, mode?: number): Promise<SideFile> {
  const file = await openFile(path, flags, mode);
  return {
    read: (size, at) => readSome(file, size, at ?? null),
    appendFile: (bytes) => append(file, bytes),
    stat: () => stats(file),
    chmod: (mode) => chmodFile(file, mode),
    chown: (uid, gid) => chownFile(file, uid, gid),
    sync: () => sync(file),
    close: () => close(file),
  };
}

/** Returns all addresses of a name, in the system's order. */
export const lookup = (name: string, { family, hints }: LookupOptions = {}): Promise<LookupAddress[]> =>
  addressesOf(name, family === 'IPv4' ? 4 : family === 'IPv6' ? 6 : (family ?? 0), hints ?? 0);

const lookupHere = dns.lookup;
type Found = (error: Error | null, found: string | LookupAddress[], family?: number) => void;

/** Replaces `dns.lookup`. An IP address is answered directly, without a thread. */
function lookupOffloaded(name: string, second: LookupOptions | number | Found, third?: Found): void {
  const found = typeof second === 'function' ? second : third;
  const options = typeof second === 'number' ? { family: second } : typeof second === 'object' ? second : {};
  if (found === undefined || isIP(name) !== 0 || name === '')
    return lookupHere(name, options, found as never);
  lookup(name, options).then(
    (all) => {
      const [first] = all;
      if (options.all === true) found(null, all);
      else found(null, first?.address ?? '', first?.family);
    },
    (error: unknown) => found(error as Error, ''),
  );
}
