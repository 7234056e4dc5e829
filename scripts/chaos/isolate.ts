/**
 * Runs a process with its own network, mounts and process IDs. However it ends, the kernel then removes
 * everything that it leaves: hosts, file systems and servers. Needs root. If the machine does not allow this,
 * the reason is shown.
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Hosts } from './hosts.ts';

export const INSIDE = '--inside';
const UNSHARE = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

/** What the faults can use on this machine. Reports what is missing. */
export type Capabilities = Readonly<{
  hosts: Hosts | null;
  /** True if small file systems can be mounted. */
  mayMount: boolean;
  /** The path of libfaketime, which is loaded into servers. */
  fakeTime: string | null;
  missing: readonly string[];
}>;

export const mayIsolate = (): boolean =>
  spawnSync('unshare', [...UNSHARE, 'ip', 'link', 'set', 'lo', 'up']).status === 0;

/** Runs this program again in isolation, and returns its exit code. Its temporary files are then removed. */
export async function isolated(): Promise<number> {
  const temporary = await mkdtemp(join(tmpdir(), 'lockstep-chaos-'));
  const args = [...UNSHARE, process.execPath, ...process.execArgv, ...process.argv.slice(1), INSIDE];
  const child = spawn('unshare', args, { stdio: 'inherit', env: { ...process.env, TMPDIR: temporary } });
  // Ctrl-C also reaches the isolated process, which ends its round and prints its results. A second Ctrl-C
  // stops both.
  let asked = 0;
  const end = (): void => {
    asked += 1;
    if (asked > 1) child.kill('SIGKILL');
  };
  process.on('SIGINT', end);
  process.on('SIGTERM', () => child.kill('SIGKILL'));
  const code = await new Promise<number>((resolve) => child.once('close', (exit) => resolve(exit ?? 1)));
  await rm(temporary, { recursive: true, force: true, maxRetries: 5 });
  return code;
}

/** `isIsolated`: this runs within `isolated`. */
export function abilities(isIsolated: boolean): Capabilities {
  const fakeTime = FAKE_TIME.find((file) => existsSync(file)) ?? null;
  return {
    hosts: isIsolated ? Hosts.build() : null,
    mayMount: isIsolated,
    fakeTime,
    missing: [
      ...(isIsolated
        ? []
        : ['no separate namespaces (needs root, unshare, ip): skipping network cuts and full disks']),
      ...(fakeTime === null
        ? ['no libfaketime (Debian: apt-get install libfaketime): skipping clock jumps']
        : []),
    ],
  };
}

const FAKE_TIME = ['x86_64-linux-gnu', 'aarch64-linux-gnu', '.'].map(
  (machine) => `/usr/lib/${machine}/faketime/libfaketimeMT.so.1`,
);
