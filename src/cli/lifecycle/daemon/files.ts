/** Names the files of a server in the background, and finds its process. */
import { openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ServerName } from '../../../base/index.ts';
import { isLocked, platform, PRIVATE_FILE } from '../../../io/platform/index.ts';

const LOCK_MS_MAX = 5_000;
const POLL_MS = 50;

export type DaemonFiles = Readonly<{
  pid: string;
  /** The console output. */
  out: string;
  /** The end of the output before the last crash. */
  crash: string;
  /** Locked by the supervisor. */
  lock: string;
  /** The arguments that the server's command line starts with. */
  command: string;
}>;

export function daemonFiles(
  server: ServerName,
  { profile, kind }: Readonly<{ profile: string; kind: string }>,
  { home, program }: Readonly<{ home: string; program: string }>,
): DaemonFiles {
  const base = join(
    home,
    `${profile.replaceAll(platform.syntax === 'windows' ? /[\\/:]/g : '/', '_')}-${server}-${kind}`,
  );
  return {
    pid: `${base}.pid`,
    out: `${base}.out`,
    crash: `${base}.crash`,
    lock: `${base}.lock`,
    command: `${program} serve ${server} --profile ${profile} --kind ${kind} `,
  };
}

/** Returns the number in a pid file; null if it has none. */
export function pidIn(file: string): number | null {
  try {
    return Number(/^([1-9]\d*)\s*$/.exec(readFileSync(file, 'utf8'))?.[1] ?? 0) || null;
  } catch {
    return null;
  }
}

/** Returns null if the server has ended, even if another program has its process ID now. */
export function runningPid(files: DaemonFiles, isSupervised = () => isLocked(files.lock)): number | null {
  const pid = pidIn(files.pid);
  // Where commands are unknown, a server ends with its supervisor.
  return pid !== null && (platform.commandOf(pid)?.includes(files.command) ?? isSupervised()) ? pid : null;
}

/**
 * Takes the lock until this process ends. Returns the process of a server that is running instead, or `held` if a
 * supervisor has the lock but the pid file does not name its server.
 */
export async function takeLock(files: DaemonFiles): Promise<number | 'taken' | 'held'> {
  const file = openSync(files.lock, 'a+', PRIVATE_FILE);
  // A supervisor without a server is about to start one, or to end.
  for (let waited = 0; waited < LOCK_MS_MAX; waited += POLL_MS) {
    const isTaken = platform.tryLockNow(file);
    const pid = runningPid(files, () => !isTaken);
    if (isTaken || pid !== null) return pid ?? 'taken';
    await sleep(POLL_MS);
  }
  return 'held';
}
