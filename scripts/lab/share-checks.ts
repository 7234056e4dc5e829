/**
 * Checks what the code of the lock keeper sees on a share through a real mount. In each run, one machine
 * reads a block repeatedly, and the other makes a change that a cache could hide. Source: PROTOCOL.md §2
 * Write ("afresh"); REASONS.md M2 to M6.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Machine } from './machines.ts';
import type { Probe } from './share-probe.ts';

export type ShareCheck = Readonly<{ what: string; ms: number | null; isRight: boolean }>;

/** If the lease of a disconnected machine must expire first, this takes longer. */
const DELAY_MS = 3_000;
/** With the default `timing.keeperTimeout`, a lock keeper gives up a write after this time. */
const WRITE_MS = 1_000;
/** For waits that include the start of Node on an emulated machine. */
const PROGRAM_MS = 180_000;

const probe = (name: Probe, number?: number): string =>
  `node /program/dist/lab/share-probe.js ${name} ${number ?? ''}`;

export async function shareChecks(reader: Machine, other: Machine): Promise<ShareCheck[]> {
  await other.runOrThrow('mkdir -p /share/looks && chmod 777 /share/looks');
  const marked = (await other.run(probe('mark'))).output;
  await reader.runOrThrow(`${probe('read')} > /tmp/looks 2>&1 & echo $! > /tmp/looks.pid`);
  const found: ShareCheck[] = [
    { what: 'the lock holder reads the mark', ms: null, isRight: marked === '1000' },
  ];
  // The reader has found the earlier content, and may have cached it.
  for (const [what, before, number] of [
    ['a block that was missing is seen', 'none', 2],
    ["a new keeper's block is seen in place of the old one", '2', 4],
  ] as const) {
    const isBefore = (await until(reader, '/tmp/looks', before, PROGRAM_MS)) !== null;
    await other.runOrThrow(`touch /tmp/go${number}`);
    await other.runOrThrow(probe('write', number));
    const ms = await until(reader, '/tmp/looks', String(number));
    found.push({ what, ms, isRight: isBefore && ms !== null });
  }
  await other.runOrThrow(`${probe('write', 6)} > /tmp/writes 2>&1 &`);
  await until(other, '/tmp/writes', 'ready', PROGRAM_MS);
  // By now, the reader has opened the new file, and may have a delegation or a lease.
  await pause(3_000);
  reader.cut();
  const seenBefore = await lineCount(reader);
  await other.runOrThrow('touch /tmp/go6');
  const writes = await took(other, '/tmp/writes');
  await other.runOrThrow(`${probe('open')} > /tmp/locks 2>&1 &`);
  const locks = await took(other, '/tmp/locks');
  found.push(
    {
      what: 'a machine that is cut off does not prevent writing a block',
      ms: writes,
      isRight: writes < WRITE_MS,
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
  // The next part of the lab also needs a mount that works again.
  const ms = await until(reader, '/tmp/looks', '6', PROGRAM_MS);
  found.push({ what: 'a machine that is back sees the block that it has missed', ms, isRight: ms !== null });
  await reader.runOrThrow('kill $(cat /tmp/looks.pid)');
  return found;
}

const lineCount = async (machine: Machine): Promise<number> =>
  Number(await machine.runOrThrow('wc -l < /tmp/looks'));

/** Returns the milliseconds that a program has written at the end of a file there. */
async function took(machine: Machine, file: string): Promise<number> {
  await until(machine, file, /^\d+$/, PROGRAM_MS);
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
    await pause(1_000);
  }
  console.error(`${machine.name}: ${file} ends with "${last}"`);
  return null;
}
