/**
 * Programs that write to a disk until they are killed or the disk refuses. Run as `disk-writers.ts <what>
 * <directory>`.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { open } from 'lmdb';
import { FORMATS, seq } from '../../../src/core/pair/index.ts';
import { journalStart } from '../../../src/core/replication/index.ts';
import { createJournal } from '../../../src/io/journal/index.ts';
import { appliedValue, APPLIED_KEY } from '../../../src/io/store/checkpoint-record.ts';
import { openLmdbState, openStoreRoot } from '../../../src/io/store/index.ts';
import { SystemRandom } from '../../../src/io/system/index.ts';
import { SampleEntries } from '../../support/samples/entries.ts';
import { PAIR, sampleRecord } from '../store/store-contract.ts';

const [, , what = '', directory = ''] = process.argv;

const failure = (error: unknown): { why: string; code: unknown } => ({
  why: error instanceof Error ? error.message : String(error),
  code: error instanceof Error && 'code' in error ? error.code : null,
});

/** All thousand values contain the number of their checkpoint. */
async function writeState(): Promise<void> {
  const state = await openLmdbState(directory);
  for (let at = 1; ; at += 1) {
    const value = Buffer.from(`at ${at}`);
    const changes = Array.from({ length: 1000 }, (_, i) => ({ key: Buffer.from(`key ${i}`), value }));
    await state.checkpoint(changes, seq(at));
    writeSync(1, `${at}\n`);
  }
}

async function fillState(): Promise<void> {
  const state = await openLmdbState(directory);
  let done = 0;
  try {
    for (let at = 1; ; at += 1) {
      const value = Buffer.alloc(1000, 'v');
      await state.checkpoint(
        Array.from({ length: 100 }, (_, i) => ({ key: Buffer.from(`key ${at} ${i}`), value })),
        seq(at),
      );
      done = at;
    }
  } catch (error) {
    writeSync(1, JSON.stringify({ done, ...failure(error) }));
  }
}

/**
 * Writes a checkpoint that is synced, one whose sync fails (`failing-sync.c`), and a third. Then ends without closing
 * the database, as a server does.
 */
async function failStateSync(): Promise<void> {
  const state = await openLmdbState(directory);
  const at = (n: number) => [{ key: Buffer.from('key'), value: Buffer.from(`at ${n}`) }];
  await state.checkpoint(at(1), seq(1));
  writeFileSync(process.env['FAILING_SYNC'] ?? '', '');
  const failed = [];
  for (const n of [2, 3]) failed.push(await state.checkpoint(at(n), seq(n)).then(() => null, failure));
  writeSync(1, JSON.stringify(failed));
}

/** Leaves a state as releases up to 0.4.0 do if they are killed between a commit and its sync. */
async function leaveUnsynced(syncedCount: number): Promise<void> {
  const database = open({
    path: directory,
    encoding: 'binary',
    keyEncoding: 'binary',
    overlappingSync: true,
  });
  process.on('unhandledRejection', () => undefined);
  for (let n = 1; n <= syncedCount + 1; n += 1) {
    if (n > syncedCount) writeFileSync(process.env['FAILING_SYNC'] ?? '', '');
    await database.put(APPLIED_KEY, appliedValue(seq(n))).catch(() => undefined);
  }
  process.kill(process.pid, 'SIGKILL');
}

const place = {
  directory: join(directory, 'journal'),
  cutDirectory: join(directory, 'cut'),
  options: { segmentSize: 256 * 1024, retain: 0 },
};

/**
 * Prints one line for each completed append: the last entry and its running checksum. `keeps`: files before
 * these entries are released and used again.
 */
async function writeJournal(keeps: number): Promise<void> {
  const journal = await createJournal(place, journalStart);
  const sample = new SampleEntries();
  await journal.append(sample.claim(1).bytes);
  while (true) {
    const count = 1 + (sample.all.length % 7);
    const entries = sample.batches(count, 100 + (sample.all.length % 50) * 200);
    await journal.append(Buffer.concat(entries.map(({ bytes }) => bytes)));
    writeSync(1, `${journal.last.seq} ${journal.lastChain}\n`);
    await journal.trim(seq(Math.max(0, journal.last.seq - keeps)));
  }
}

/**
 * Appends until the disk refuses, and then once more. `mayBlock`: with entries that are short enough for it.
 */
async function fillJournal(mayBlock: boolean): Promise<void> {
  const journal = await createJournal(
    { ...place, options: { segmentSize: 8 << 20, retain: 0 } },
    journalStart,
  );
  const sample = new SampleEntries();
  let done = 0;
  const failures: unknown[] = [];
  while (failures.length < 2)
    try {
      const entry =
        done === 0 ? sample.claim(1) : sample.batch(Buffer.alloc(mayBlock ? 60_000 : 100_000, 'b'));
      await journal.append(entry.bytes, mayBlock);
      done = entry.seq;
    } catch (error) {
      failures.push({ name: error instanceof Error ? error.name : '', ...failure(error) });
    }
  writeSync(1, JSON.stringify({ done, failures }));
  await journal.close();
}

/**
 * Writes everything that a claim needs. Its space was reserved, and then another program used the rest of the
 * disk.
 */
async function claimOnFullDisk(): Promise<void> {
  const root = openStoreRoot(directory, {
    random: new SystemRandom(),
    log: { write: () => undefined },
    journal: { segmentSize: 1 << 20, retain: 0 },
    program: { program: 'tested', knows: FORMATS },
  });
  const store = await root.open();
  const sample = new SampleEntries();
  // Its segment is almost full.
  await store.journal.append(sample.claim(1).bytes);
  await store.journal.append(sample.batch(Buffer.alloc((1 << 20) - 6_000, 'b')).bytes);
  await store.reserveClaim();
  spawnSync('dd', ['if=/dev/zero', `of=${join(directory, 'foreign')}`, 'bs=4k']);
  const failed = await store
    .saveIdentity({ ...store.identity, pairId: PAIR, recordSeen: sampleRecord(store) })
    .then(() => store.journal.append(sample.claim(2).bytes))
    .then(() => null, failure);
  writeSync(1, JSON.stringify({ failed, seq: store.journal.last.seq }));
}

const programs: Readonly<Record<string, () => Promise<void>>> = {
  'write-state': writeState,
  'fill-state': fillState,
  'fail-state-sync': failStateSync,
  'leave-unsynced-0': () => leaveUnsynced(0),
  'leave-unsynced-3': () => leaveUnsynced(3),
  'claim-on-full-disk': claimOnFullDisk,
  'write-journal': () => writeJournal(Infinity),
  'write-journal-letting-go': () => writeJournal(30),
  'fill-journal': () => fillJournal(false),
  'fill-journal-blocking': () => fillJournal(true),
};
await programs[what]?.();
// After a failure, LMDB may keep its thread.
process.exit();
