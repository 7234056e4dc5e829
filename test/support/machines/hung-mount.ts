/**
 * A mount that hangs, like that of a dead file server: programs that open a file on it block in the kernel,
 * and no signal ends that. The server of this file system accepts requests but does not answer. When it ends,
 * the kernel releases all waiting programs.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { PairUnderTest } from '../processes/pair.ts';

export type HungMount = Readonly<{
  /** A path on it, for programs that are started with `command`. */
  file: string;
  /** The start of a command line that can see the mount. */
  command: readonly string[];
  /** Resolves when no program is waiting for it any more. */
  end: () => Promise<void>;
}>;

export const canHang = ((): boolean => {
  try {
    accessSync('/dev/fuse');
    return process.getuid?.() === 0;
  } catch {
    return false;
  }
})();

/**
 * It only answers the first request, which is necessary for the mount: request 26, INIT, in version 7.31.
 * Source: fuse(4), linux/fuse.h.
 */
const SILENT_SERVER = `
  const { readSync, writeSync } = require('node:fs');
  const request = Buffer.alloc(1 << 20);
  console.log('mounted');
  while (true) {
    readSync(3, request);
    if (request.readUInt32LE(4) !== 26) continue;
    const answer = Buffer.alloc(80);
    answer.writeUInt32LE(answer.length, 0);
    request.copy(answer, 8, 8, 16);
    answer.writeUInt32LE(7, 16);
    answer.writeUInt32LE(31, 20);
    answer.writeUInt32LE(65_536, 36);
    writeSync(3, answer);
  }
`;

export async function hungMount(pair: PairUnderTest): Promise<HungMount> {
  const path = join(pair.home, 'hung');
  await mkdir(path);
  const script = `exec 3<>/dev/fuse
    mount -i -t fuse hung '${path}' -o fd=3,rootmode=40000,user_id=0,group_id=0 && exec '${process.execPath}' -e "$0"`;
  const args = ['--mount', '--propagation', 'private', 'sh', '-c', script, SILENT_SERVER];
  const holder = spawn('unshare', args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const end = async (): Promise<void> => {
    if (holder.exitCode !== null || holder.signalCode !== null) return;
    holder.kill('SIGKILL');
    await once(holder, 'exit');
  };
  onTestFinished(end);
  await once(holder.stdout, 'data');
  return { file: join(path, 'file'), command: ['nsenter', `--mount=/proc/${holder.pid ?? 0}/ns/mnt`], end };
}
