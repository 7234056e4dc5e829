/**
 * Checks what the code of the lock keeper sees on a share through a real mount. In each run, one machine
 * reads a block repeatedly, and the other makes a change that a cache could hide. Source: PROTOCOL.md §2
 * Write ("afresh"); REASONS.md M2 to M6.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Machine } from './machines.ts';

export type ShareCheck = Readonly<{ what: string; ms: number | null; isRight: boolean }>;

/**
 * Prints the number announced in the other server's block, as the shipped keeper reads it, one line per
 * answer; `none` if there is no file.
 */
const READER = `
const { ShareFiles } = await import('/program/dist/lab/share-files.js');
const files = new ShareFiles('primary', '/share/looks/lock.lck');
await files.renewOwnBlock();
while (true) {
  // While this machine is cut off, an SMB client gives up and says so.
  const block = await files.block('secondary').catch(() => null);
  if (block !== null) console.log(block.kind === 'good' ? block.announced : 'none');
  await new Promise((resolve) => setTimeout(resolve, 100));
}`;

/** Creates a new keeper's block. On a signal, it announces a number there, and prints how long this took. */
const writer = (number: number): string => `
const { existsSync } = await import('node:fs');
const { ShareFiles } = await import('/program/dist/lab/share-files.js');
const files = new ShareFiles('secondary', '/share/looks/lock.lck');
await files.renewOwnBlock();
console.log('ready');
while (!existsSync('/tmp/go${number}')) await new Promise((resolve) => setTimeout(resolve, 50));
const began = performance.now();
const block = await files.openOwnBlock();
for (const copy of [1, 2]) await block.put(copy, { announced: ${number}, record: null });
console.log(Math.round(performance.now() - began));`;

/** Starts a new keeper that takes the lock, and prints how long this took. */
const LOCKER = `
const { ShareFiles } = await import('/program/dist/lab/share-files.js');
const files = new ShareFiles('secondary', '/share/looks/lock.lck');
const began = performance.now();
await files.renewOwnBlock();
await files.openLock();
console.log(Math.round(performance.now() - began));
process.exit();`;

/** The number in a mark, written and read by the lock holder. */
const HOLDER = `
const { ShareFiles } = await import('/program/dist/lab/share-files.js');
const { tryFlock } = await import('/program/dist/lab/flock.js');
const files = new ShareFiles('primary', '/share/looks/lock.lck');
await files.renewOwnBlock();
const file = await files.openLock();
if (!(await tryFlock(file.fd))) throw new Error('the lock is not free');
await file.writeMark({ holder: 'primary', stamp: { epoch: 5, seq: 1000 }, at: new Date().toISOString() });
files.locked(file);
console.log((await files.mark())?.stamp.seq);
process.exit();`;

/** If the lease of a disconnected machine must expire first, this takes longer. */
const DELAY_MS = 3_000;

const node = (program: string): string => `node --input-type=module -e '${program.replaceAll("'", '"')}'`;

export async function shareChecks(reader: Machine, other: Machine): Promise<ShareCheck[]> {
  await other.runOrThrow('mkdir -p /share/looks && chmod 777 /share/looks');
  const marked = (await other.run(node(HOLDER))).output;
  await reader.runOrThrow(`${node(READER)} > /tmp/looks 2>&1 & echo $! > /tmp/looks.pid`);
  const found: ShareCheck[] = [
    { what: 'the lock holder reads the mark', ms: null, isRight: marked === '1000' },
  ];
  // The reader has found the earlier content, and may have cached it.
  for (const [what, before, number] of [
    ['a block that was missing is seen', 'none', 2],
    ["a new keeper's block is seen in place of the old one", '2', 4],
  ] as const) {
    const isBefore = (await until(reader, '/tmp/looks', before)) !== null;
    await other.runOrThrow(`touch /tmp/go${number}`);
    await other.runOrThrow(node(writer(number)));
    const ms = await until(reader, '/tmp/looks', String(number));
    found.push({ what, ms, isRight: isBefore && ms !== null });
  }
  await other.runOrThrow(`${node(writer(6))} > /tmp/writes 2>&1 &`);
  await until(other, '/tmp/writes', 'ready');
  // By now, the reader has opened the new file, and may have a delegation or a lease.
  await pause(3_000);
  reader.cut();
  const seenBefore = await lineCount(reader);
  await other.runOrThrow('touch /tmp/go6');
  const writes = await took(other, '/tmp/writes');
  await other.runOrThrow(`${node(LOCKER)} > /tmp/locks 2>&1 &`);
  const locks = await took(other, '/tmp/locks');
  found.push(
    {
      what: 'a machine that is cut off does not delay writing a block',
      ms: writes,
      isRight: writes < DELAY_MS,
    },
    { what: 'a machine that is cut off does not block the lock file', ms: locks, isRight: locks < DELAY_MS },
  );
  const hasRead = (await lineCount(reader)) - seenBefore;
  // One answer may have been on its way.
  found.push({
    what: 'a machine that is cut off gets no answers from its cache',
    ms: null,
    isRight: hasRead <= 1,
  });
  reader.heal();
  await reader.runOrThrow('kill $(cat /tmp/looks.pid)');
  return found;
}

const lineCount = async (machine: Machine): Promise<number> =>
  Number(await machine.runOrThrow('wc -l < /tmp/looks'));

/** Returns the milliseconds that a program has written at the end of a file there. */
async function took(machine: Machine, file: string): Promise<number> {
  await until(machine, file, /^\d+$/, 180_000);
  return Number(await machine.runOrThrow(`tail -n 1 ${file}`));
}

/**
 * Returns the milliseconds until this is the last line of a file. Returns null if it takes too long, and
 * prints the actual line.
 */
async function until(
  machine: Machine,
  file: string,
  word: string | RegExp,
  msMax = 20_000,
): Promise<number | null> {
  const began = performance.now();
  let last = '';
  while (performance.now() - began < msMax) {
    last = (await machine.run(`tail -n 1 ${file}`)).output;
    if (typeof word === 'string' ? last === word : word.test(last))
      return Math.round(performance.now() - began);
    await pause(200);
  }
  console.error(`${machine.name}: ${file} ends with "${last}"`);
  return null;
}
