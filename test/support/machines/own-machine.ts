/** Mounts that only the servers of one test see, and disks that can pause. Needs root and loop devices. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { SERVERS } from '../../../src/base/index.ts';
import type { PairUnderTest } from '../processes/pair.ts';

export type OwnMachine = Readonly<{
  /** The start of a command line that runs there. */
  inside: readonly string[];
  /** Runs a shell script there, and rejects if it fails. */
  sh: (script: string) => Promise<unknown>;
  /** Mounts a new disk at this directory. Returns a function that pauses it, or ends the pause. */
  disk: (path: string) => Promise<(isPaused: boolean) => Promise<unknown>>;
}>;

/** Makes the servers start there. `hasNetwork`: it also has a loopback network of its own. */
export async function ownMachine(pair: PairUnderTest, hasNetwork = false): Promise<OwnMachine> {
  const kinds = ['--mount', ...(hasNetwork ? ['--net'] : [])];
  const env = { ...process.env, PATH: `${process.env['PATH'] ?? ''}:/usr/sbin` };
  // It ends the pauses even if the test is killed, because a process that waits for a disk can't end.
  const script = 'trap "" INT TERM; echo; for disk in $(cat); do fsfreeze -u "$disk"; done';
  const holder = spawn('unshare', [...kinds, 'sh', '-c', script], { env, stdio: ['pipe', 'pipe', 'ignore'] });
  onTestFinished(async () => {
    holder.stdin.end();
    if (holder.exitCode === null) await once(holder, 'exit');
  });
  await once(holder.stdout, 'data');
  const enter = ['--target', String(holder.pid), ...kinds];
  const sh = (text: string) => promisify(execFile)('nsenter', [...enter, 'sh', '-ec', text], { env });
  const inside = ['nsenter', ...enter];
  for (const name of SERVERS) pair.hosts[name] = { ...pair.hosts[name], command: inside };
  if (hasNetwork) await sh('ip link set lo up');
  return {
    inside,
    sh,
    disk: async (path) => {
      await sh(
        `mkdir -p ${path}; truncate -s 1G ${path}.img; mkfs.ext4 -q ${path}.img; mount -o loop,noinit_itable ${path}.img ${path}`,
      );
      holder.stdin.write(`${path}\n`);
      return (isPaused) => sh(`fsfreeze ${isPaused ? '-f' : '-u'} ${path}`);
    },
  };
}
