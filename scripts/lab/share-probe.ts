/** Runs parts of the lock keeper on a machine of the lab, for share-checks.ts: `read`, `write NUMBER`, `open` or `mark`. */
import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { epoch, seq, version } from '../../src/core/pair/model.ts';
import { ShareFiles } from '../../src/io/arbitration/share-files.ts';
import { platform } from '../../src/io/platform/index.ts';

const LOCK_FILE = '/share/looks/lock.lck';

/** Keeps printing the number that the other server's block announces; `none` if there is no file. */
async function read(): Promise<void> {
  const files = new ShareFiles('primary', LOCK_FILE);
  await files.renewOwnBlock();
  while (true) {
    // While this machine is cut off, an SMB client gives up and says so.
    const block = await files.block('secondary').catch(() => null);
    if (block !== null) console.log(block.kind === 'good' ? String(block.announced) : 'none');
    await pause(100);
  }
}

/** Creates a new keeper's block. Once a file appears, it announces the number there, and prints how long this took. */
async function write(announced: number): Promise<void> {
  const files = new ShareFiles('secondary', LOCK_FILE);
  await files.renewOwnBlock();
  console.log('ready');
  while (!existsSync(`/tmp/go${announced}`)) await pause(50);
  const began = performance.now();
  const block = await files.openOwnBlock();
  for (const copy of [1, 2] as const) await block.put(copy, { announced: version(announced), record: null });
  console.log(Math.round(performance.now() - began));
}

/** Opens the lock file as a new keeper does, and prints how long this took. */
async function open(): Promise<void> {
  const files = new ShareFiles('secondary', LOCK_FILE);
  const began = performance.now();
  await files.renewOwnBlock();
  await files.openLock();
  console.log(Math.round(performance.now() - began));
}

/** Takes the lock, writes a mark, and prints the number that it reads back. */
async function mark(): Promise<void> {
  const files = new ShareFiles('primary', LOCK_FILE);
  await files.renewOwnBlock();
  const file = await files.openLock();
  if (!(await platform.tryLock(file.fd))) throw new Error('the lock is not free');
  await file.writeMark({
    holder: 'primary',
    stamp: { epoch: epoch(5), seq: seq(1000) },
    at: new Date().toISOString(),
  });
  files.locked(file);
  console.log((await files.mark())?.stamp.seq);
}

const PROBES = { read, write, open, mark };
export type Probe = keyof typeof PROBES;

await PROBES[process.argv[2] as Probe](Number(process.argv[3]));
process.exit();
