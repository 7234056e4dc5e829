/**
 * Offloads Node's calls that may hang or take long, for everything except journal and state. In a server, the side
 * process makes them; a command makes them itself.
 */
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { isIP } from 'node:net';
import { CALLS, type Calls } from './calls.ts';
import { SideProcess } from './side-process.ts';
import type { Silence } from './silences.ts';
import { newThread, type Thread, type ThreadEvents } from './thread.ts';

const present: { side: SideProcess | null } = { side: null };

/** Makes `side` run this process's calls from now on. */
export function useSideProcess(side = new SideProcess()): SideProcess {
  present.side = side;
  // Sockets use this function to look up names, and so do libraries that open sockets.
  dns.lookup = lookupBeside as typeof dns.lookup;
  return side;
}

/** Called when the server stops. Each call then waits for its answer a second at most. */
export const stopWaiting = (): void => present.side?.leave();

/** Paths and names that are not responding now, the oldest first. */
export const silentPlaces = (): readonly Silence[] => present.side?.silences.all() ?? [];

/** A thread that reads files with blocking calls. */
export const fileThread = (script: string, events: ThreadEvents): Thread =>
  present.side?.thread(script, events) ?? newThread(script, events);

/** Watches a call to such a thread about `path`, to notice if that path is not responding. */
export const heedAnswer = (path: string, answer: Promise<unknown>): void =>
  present.side?.silences.watch(path, answer, () => statfs(path));

const passedOn = <N extends keyof Calls>(name: N): Calls[N] => {
  const here = CALLS[name] as (...words: readonly unknown[]) => Promise<unknown>;
  // The cast is safe, because the side process has the same functions with the same types.
  return ((...words: readonly unknown[]) =>
    present.side === null ? here(...words) : present.side.call(name, words)) as unknown as Calls[N];
};

export const access = passedOn('access');
export const chmod = passedOn('chmod');
export const copyFile = passedOn('copyFile');
export const isBeingWritten = passedOn('isBeingWritten');
export const link = passedOn('link');
export const lstat = passedOn('lstat');
export const mkdir = passedOn('mkdir');
export const pbkdf2 = passedOn('pbkdf2');
export const readdir = passedOn('readdir');
export const readFile = passedOn('readFile');
export const readlink = passedOn('readlink');
export const rename = passedOn('rename');
export const rm = passedOn('rm');
export const rmdir = passedOn('rmdir');
export const scrypt = passedOn('scrypt');
export const stat = passedOn('stat');
export const statfs = passedOn('statfs');
export const symlink = passedOn('symlink');
export const syncDirectory = passedOn('syncDirectory');
export const utimes = passedOn('utimes');
export const writeDurably = passedOn('writeDurably');
export const writeFile = passedOn('writeFile');

const openFile = passedOn('openFile');
const readSome = passedOn('readSome');
const append = passedOn('append');
const stats = passedOn('stats');
const chmodFile = passedOn('chmodFile');
const chownFile = passedOn('chownFile');
const sync = passedOn('sync');
const close = passedOn('close');
const addressesOf = passedOn('addressesOf');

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
function lookupBeside(name: string, second: LookupOptions | number | Found, third?: Found): void {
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
