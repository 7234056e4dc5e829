/**
 * Small disks for stores or directories: file systems in memory, in a mount namespace that ends with the
 * test. Needs root.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, statSync } from 'node:fs';
import { mkdir, statfs } from 'node:fs/promises';
import { onTestFinished } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import type { PairUnderTest } from '../processes/pair.ts';

export const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

export type SmallDisks = Readonly<{
  /** Free bytes on this server's disk. */
  free: (name: ServerName) => Promise<number>;
  /** The size of this server's journal. It shrinks after a checkpoint. */
  journalBytes: (name: ServerName) => number;
  /** The path under which the test finds the files of the server's disk. */
  seen: (name: ServerName) => string;
}>;

/** Call this before the servers start. `paths`: where each server has its small disk. */
export async function smallDisks(
  pair: PairUnderTest,
  megabytes: number,
  paths: Readonly<Record<ServerName, string>> = {
    primary: pair.storePath('primary'),
    secondary: pair.storePath('secondary'),
  },
): Promise<SmallDisks> {
  const mounts = Object.values(paths).map((path) => `mount -t tmpfs -o size=${megabytes}m small '${path}'`);
  for (const path of Object.values(paths)) await mkdir(path, { recursive: true });
  // The namespace exists as long as a process is in it.
  const script = [...mounts, 'echo mounted', 'read -r end'].join(' && ');
  const holder = spawn('unshare', ['--mount', '--propagation', 'private', 'sh', '-c', script], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(async () => {
    holder.stdin.end();
    if (holder.exitCode === null) await once(holder, 'exit');
  });
  await once(holder.stdout, 'data');
  const namespace = `/proc/${holder.pid ?? 0}`;
  for (const name of ['primary', 'secondary'] as const)
    pair.hosts[name] = { ...pair.hosts[name], command: ['nsenter', `--mount=${namespace}/ns/mnt`] };
  const seen = (name: ServerName): string => `${namespace}/root${paths[name]}`;
  return {
    free: async (name) => {
      const { bavail, bsize } = await statfs(seen(name));
      return bavail * bsize;
    },
    journalBytes: (name) =>
      readdirSync(seen(name), { recursive: true, encoding: 'utf8' })
        .filter((file) => file.endsWith('.seg'))
        .reduce(
          (sum, file) => sum + (statSync(`${seen(name)}/${file}`, { throwIfNoEntry: false })?.size ?? 0),
          0,
        ),
    seen,
  };
}
