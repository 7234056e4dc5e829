/**
 * The process of a disk probe: it tests a share or a disk and prints the results, one JSON object a line. The first
 * line reports that it has started. The test may hang, so the parent process stops waiting after a timeout. The
 * test's own files are called `.doctor-…`. It never touches the lock file or the blocks.
 *
 *     speed <directory> <times>    writes 4 KiB this many times; prints the time and the real path of the directory
 *     store <directory> <times>    the same for a store, whose directory may not exist yet
 *     hold <directory> <name>      creates a file, locks it, reports that, and keeps the lock until it ends
 *     take <directory> <name>      reports whether it sees that file and gets its lock; then tries until it does,
 *                                  and removes the file
 *     remove <directory> <name>    removes the file if it still exists
 *
 * A fourth argument, for example 997:997, is the user and group to test as, with all groups of that user.
 * A test as root would say nothing about that user's permissions.
 */
import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { open, readdir, realpath, stat, statfs, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorCode } from '../../base/index.ts';
import { platform } from '../platform/index.ts';

const PIECE = Buffer.alloc(4096, 'x');
const SPEED_MS_MAX = 1_500;
const VISIBLE_MS_MAX = 2_000;
const STALE_MS = 60_000;
const PREFIX = '.doctor-';

const [job = '', directory = '', argument = '', user] = process.argv.slice(2);

/** The pipe takes the line immediately, because this process may be killed a moment later. */
const print = (what: unknown): void => void process.stdout.write(`${JSON.stringify(what)}\n`);

async function speed(target = directory): Promise<void> {
  await sweep(target);
  const path = join(target, `${PREFIX}${randomBytes(8).toString('hex')}`);
  const file = await open(path, constants.O_RDWR | constants.O_CREAT | constants.O_EXCL, 0o600);
  const took: number[] = [];
  try {
    const end = performance.now() + SPEED_MS_MAX;
    while (took.length < Number(argument) && (took.length === 0 || performance.now() < end)) {
      const began = performance.now();
      await file.write(PIECE, 0, PIECE.length, 0);
      await file.datasync();
      took.push(performance.now() - began);
    }
  } finally {
    await file.close();
    await platform.remove(path, { force: true });
  }
  took.sort((a, b) => a - b);
  const { bavail, blocks, bsize } = await statfs(target);
  print({
    usualMs: took[took.length >> 1],
    slowMs: took.at(-1),
    free: bavail * bsize,
    total: blocks * bsize,
    path: await realpath(target),
  });
}

/** Tests the nearest parent directory that exists. */
async function store(target = directory): Promise<void> {
  const isThere = await stat(target).then(
    () => true,
    () => false,
  );
  return isThere || target === dirname(target) ? speed(target) : store(dirname(target));
}

/** Removes the files of a process that was killed during a test. */
async function sweep(target: string): Promise<void> {
  for (const name of await readdir(target)) {
    if (!name.startsWith(PREFIX)) continue;
    const path = join(target, name);
    const age = await stat(path).then(
      ({ mtimeMs }) => Date.now() - mtimeMs,
      () => 0,
    );
    if (age > STALE_MS) await platform.remove(path, { force: true });
  }
}

async function hold(): Promise<void> {
  const path = join(directory, argument);
  // World-writable, because the other server may run as another user.
  const file = await open(path, constants.O_RDWR | constants.O_CREAT | constants.O_EXCL, 0o666);
  await file.chmod(0o666).catch(() => undefined);
  print({ isHeld: await platform.tryLock(file.fd) });
  await sleep(60_000);
  await file.close();
}

async function take(): Promise<void> {
  const path = join(directory, argument);
  const file = await openWhenVisible(path);
  if (file === null) return print({ sees: false });
  const isHeld = await platform.tryLock(file.fd);
  print({ sees: true, isHeld });
  while (!isHeld && !(await platform.tryLock(file.fd))) await sleep(2);
  await platform.remove(path, { force: true });
  print({ isFree: true });
  await file.close();
}

async function openWhenVisible(path: string): Promise<FileHandle | null> {
  for (const end = performance.now() + VISIBLE_MS_MAX; ; await sleep(50)) {
    try {
      return await open(path, constants.O_RDWR);
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error;
      if (performance.now() > end) return null;
    }
  }
}

function switchUser(ids: string): void {
  const [uid = 0, gid = 0] = ids.split(':').map(Number);
  // @types/node does not declare this function.
  const initgroups: unknown = Reflect.get(process, 'initgroups');
  if (typeof initgroups === 'function') Reflect.apply(initgroups, process, [uid, gid]);
  process.setgid?.(gid);
  process.setuid?.(uid);
}

const JOBS: Readonly<Record<string, () => Promise<void>>> = {
  speed,
  store,
  hold,
  take,
  remove: () => platform.remove(join(directory, argument), { force: true }),
};

// The parent process is gone, so nothing needs the results. Ending the process releases any lock.
process.stdin.on('end', () => process.kill(process.pid, 'SIGKILL')).resume();
print({ begins: true });
try {
  if (user !== undefined) switchUser(user);
  await JOBS[job]?.();
} catch (error) {
  print({ why: errorCode(error) ?? String(error) });
}
process.stdin.destroy();
