/**
 * What only happens with a real store directory: locks, damage and lost files. Source: PROTOCOL.md §1, §2
 * Tail, §5, §6.
 *
 * @module-tag slow
 */
import { execFile, spawnSync } from 'node:child_process';
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { seq } from '../../../src/core/pair/index.ts';
import { openStoreRoot } from '../../../src/io/store/index.ts';
import { SystemRandom } from '../../../src/io/system/index.ts';
import type { Store, StoreRoot } from '../../../src/ports/index.ts';
import { freshDirectory, LogList, program, smallJournal } from '../journal/disk-fixture.ts';
import { bytesOf, SampleEntries } from '../../support/samples/entries.ts';
import { PAIR, sampleRecord } from './store-contract.ts';

const rootAt = (path: string, log = new LogList()): StoreRoot =>
  openStoreRoot(path, { random: new SystemRandom(), log, journal: smallJournal, program });

async function opened(path: string, log = new LogList()): Promise<Store> {
  const store = await rootAt(path, log).open();
  onTestFinished(() => store.close());
  return store;
}

/** Returns the directory of a closed store with five entries, three of which are applied. */
async function usedStore(path: string): Promise<string> {
  const store = await rootAt(path).open();
  const sample = new SampleEntries();
  sample.claim(1);
  sample.committed(4).batches(4);
  await store.journal.append(bytesOf(sample.all));
  await store.state.checkpoint([{ key: Buffer.from('key'), value: Buffer.from('value') }], seq(3));
  await store.saveIdentity({ ...store.identity, pairId: PAIR, recordSeen: sampleRecord(store) });
  await store.close();
  return join(path, store.identity.storeId);
}

async function flip(file: string, at: number): Promise<void> {
  const bytes = await readFile(file);
  bytes[at] = (bytes[at] ?? 0) ^ 1;
  await writeFile(file, bytes);
}
const firstSegment = (store: string): string => join(store, 'journal', '00000000000000000001.seg');

test('a second server on the same store is refused, and told which process has it', async () => {
  const path = await freshDirectory();
  const store = await rootAt(path).open();
  await expect(rootAt(path).open()).rejects.toMatchObject({
    code: 'LS_STORE_BUSY',
    message: expect.stringContaining(`process ${process.pid}`) as string,
  });
  await store.close();
  expect((await opened(path)).identity).toEqual(store.identity);
});

test('a store whose opening failed lets the directory go', async () => {
  const path = await freshDirectory();
  const store = await usedStore(path);
  await rename(join(store, 'identity.json'), join(store, 'away'));
  await rm(join(store, 'identity.json.copy'));
  await expect(rootAt(path).open()).rejects.toMatchObject({ code: 'LS_STORE_IDENTITY' });
  await rename(join(store, 'away'), join(store, 'identity.json'));
  expect((await opened(path)).journal.last.seq).toBe(5);
});

test('a damaged journal is kept aside, and the store can never claim: it keeps its names and is incomplete (Claim, Tail)', async () => {
  const path = await freshDirectory();
  const directory = await usedStore(path);
  await flip(firstSegment(directory), 4096 + 20);
  const damaged = await readFile(firstSegment(directory));
  const log = new LogList();
  const store = await opened(path, log);
  expect(log.lines).toMatchObject([{ level: 'error', code: 'LS_JOURNAL_DAMAGED' }]);
  expect(log.lines[0]?.text).toContain(`${firstSegment(directory)} at byte`);
  expect(store.identity).toMatchObject({ storeId: directory.slice(-32), pairId: PAIR, isComplete: false });
  expect(store.identity.recordSeen?.version).toBe(7);
  expect(store.journal.last.seq).toBe(0);
  const aside = join(directory, 'journal.damaged-1');
  expect(await readFile(join(aside, '00000000000000000001.seg'))).toEqual(damaged);
  expect(await readFile(join(aside, 'reason.txt'), 'utf8')).toContain('is corrupt in');
  await store.close();

  const quiet = new LogList();
  expect((await opened(path, quiet)).identity.isComplete).toBe(false);
  expect(quiet.lines).toEqual([]);
});

test.each([
  [1, null],
  [2, 3],
  [3, 4],
  [4, null],
])(
  'with three entries applied and entry %i damaged, the journal continues from entry %s (Repair)',
  async (bad, first) => {
    const path = await freshDirectory();
    const file = firstSegment(await usedStore(path));
    const before = await rootAt(path).open();
    const { last, epochs } = before.journal;
    await before.close();
    await flip(
      file,
      [...(await readFile(file, 'latin1')).matchAll(/JSL/g)].filter(({ index }) => index > 4096)[bad - 1]
        .index,
    );
    await (await rootAt(path).open()).close();
    const store = await opened(path);
    const found = [];
    for await (const { damage } of store.check()) found.push(...damage);
    expect([store.identity.isComplete, found.length === 0]).toEqual([first !== null, first !== null]);
    expect(store.integrity.damage).toHaveLength(1);
    if (first !== null)
      expect([store.journal.firstSeq, store.journal.last, store.journal.epochs]).toEqual([
        first,
        last,
        epochs,
      ]);
  },
);

test('a store with a damaged journal is kept aside by the full synchronisation that replaces it', async () => {
  const path = await freshDirectory();
  const directory = await usedStore(path);
  await flip(firstSegment(directory), 4096 + 20);
  const root = rootAt(path);
  const former = await root.open();
  const next = await root.begin(new SampleEntries().position, PAIR);
  await next.saveIdentity({ ...next.identity, isComplete: true });
  await root.swap(former, next, null);
  expect(await readdir(`${directory}.aside-1`)).toContain('journal.damaged-1');
  await next.close();
});

test('what was cut off a journal outlives the store that a full synchronisation replaces', async () => {
  const path = await freshDirectory();
  const directory = await usedStore(path);
  await mkdir(join(directory, 'cut'));
  await writeFile(join(directory, 'cut/1-3-4.seg'), 'a tail');
  const root = rootAt(path);
  const former = await root.open();
  const next = await root.begin(new SampleEntries().position, PAIR);
  await next.saveIdentity({ ...next.identity, isComplete: true });
  await root.swap(former, next, null);
  expect(await readdir(path)).not.toContain(basename(directory));
  expect(await readFile(join(path, next.identity.storeId, 'cut/1-3-4.seg'), 'utf8')).toBe('a tail');
  await next.close();
});

test('a server that ended while it put a damaged journal aside goes on from there', async () => {
  const path = await freshDirectory();
  const directory = await usedStore(path);
  await flip(firstSegment(directory), 4096 + 20);
  await (await opened(path)).close();
  await rm(join(directory, 'journal'), { recursive: true });
  const store = await opened(path);
  expect(store.identity.isComplete).toBe(false);
  expect(store.journal.last.seq).toBe(0);
});

test('a missing journal is a damaged one', async () => {
  const path = await freshDirectory();
  const directory = await usedStore(path);
  await rm(join(directory, 'journal'), { recursive: true });
  await expect(opened(path)).resolves.toMatchObject({ identity: { isComplete: false } });
});

test('an unfinished last write is taken back with one line for people (Tail)', async () => {
  const path = await freshDirectory();
  const directory = await usedStore(path);
  const file = firstSegment(directory);
  const bytes = await readFile(file);
  await writeFile(
    file,
    bytes.fill(0x55, bytes.indexOf(Buffer.from('5 5 5 ')), bytes.indexOf(Buffer.from('5 5 5 ')) + 5),
  );
  const log = new LogList();
  expect((await opened(path, log)).journal.last.seq).toBe(4);
  expect(log.lines.map(({ level }) => level)).toEqual(['info']);
});

test.each<[string, (file: string) => Promise<void>]>([
  ['is missing', rm],
  ['names a store that does not exist', (file) => writeFile(file, `${'a'.repeat(32)}\n`)],
])('if `current` %s, the only store of a pair is used, and of two neither (Repair)', async (_, damage) => {
  const path = await freshDirectory();
  const [directory, file] = [await usedStore(path), join(path, 'current')];
  await damage(file);
  const root = rootAt(path);
  const store = await root.open();
  expect([store.journal.last.seq, await readFile(file, 'utf8')]).toEqual([5, `${basename(directory)}\n`]);
  const next = await root.begin(new SampleEntries().position, PAIR);
  await next.saveIdentity({ ...next.identity, isComplete: true });
  await Promise.all([store.close(), next.close()]);
  await damage(file);
  await expect(rootAt(path).open()).rejects.toThrow(file);
  await flip(join(directory, 'identity.json'), 40);
  await expect(rootAt(path).open()).rejects.toThrow(file);
  expect((await stat(directory)).isDirectory()).toBe(true);
});

test('a number of formats that has changed is not taken for that of a later release (Repair)', async () => {
  const path = await freshDirectory();
  const file = join(await usedStore(path), 'version.json');
  await writeFile(file, (await readFile(file, 'utf8')).replace('"store": 7', '"store": 9'));
  expect((await opened(path)).uses).toEqual({ journal: 7, store: 7 });
});

test.each([
  ['its header', 30, 1],
  ['a claim', 4096 + 20, 2],
])('a start trims the journal past damage in %s, and keeps the epochs (Repair)', async (_, at, first) => {
  const path = await freshDirectory();
  const file = firstSegment(await usedStore(path));
  const before = await rootAt(path).open();
  const { last, epochs } = before.journal;
  await before.journal.trim(seq(3));
  await before.close();
  await flip(file, at);
  const { identity, journal } = await opened(path);
  expect([identity.isComplete, journal.firstSeq, journal.last, journal.epochs]).toEqual([
    true,
    first,
    last,
    epochs,
  ]);
});

test('a repair in place keeps damaged entries until the state has them (Repair)', async () => {
  const path = await freshDirectory();
  const file = firstSegment(await usedStore(path));
  const store = await opened(path);
  const { last, epochs } = store.journal;
  await flip(file, 4096 + 20);
  const afterRepair = async (through: number) => {
    for await (const _ of store.check());
    await store.repairInPlace(seq(through));
    return [store.journal.firstSeq, store.journal.last, store.journal.epochs];
  };
  expect([await afterRepair(3), await afterRepair(5)]).toEqual([
    [1, last, epochs],
    [6, last, epochs],
  ]);
});

test('space that is reserved for a claim never overwrites an identity that is being written', async () => {
  const path = await freshDirectory();
  const file = join(await usedStore(path), 'identity.json');
  const files = [file, `${file}.copy`];
  const store = await opened(path);
  const text = await readFile(file, 'utf8');
  for (const write of [() => store.saveIdentity(store.identity), () => store.repairInPlace(seq(0))])
    for (let round = 0; round < 5; round += 1) {
      await Promise.all(files.map((one) => flip(one, 40)));
      const state = { isWriting: true };
      const writing = write().finally(() => (state.isWriting = false));
      while (state.isWriting) await store.reserveClaim();
      await writing;
      expect(await Promise.all(files.map((one) => readFile(one, 'utf8')))).toEqual([text, text]);
    }
});

test('the checksum of the identity keeps the first release out of a store that it cannot read', async () => {
  const file = join(await usedStore(await freshDirectory()), 'identity.json');
  expect(await readFile(file, 'utf8')).toContain('"checksum": "needs a later release than 0.1.0, ');
});

test('a founding that was interrupted is done again', async () => {
  const path = await freshDirectory();
  const store = await rootAt(path).open();
  await store.close();
  await rm(join(path, 'current'));
  const again = await opened(path);
  expect(again.identity.storeId).not.toBe(store.identity.storeId);
  expect((await readdir(path)).filter((name) => name.length === 32)).toEqual([again.identity.storeId]);
});

test('an identity that was changed by hand, or is of another store, is never used (REASONS A8, A9)', async () => {
  const path = await freshDirectory();
  const directory = await usedStore(path);
  const file = join(directory, 'identity.json');
  const text = await readFile(file, 'utf8');
  const foreign = await readFile(join(await usedStore(await freshDirectory()), 'identity.json'), 'utf8');
  const wrong = [text.replace('"version": 7', '"version": 5'), text.slice(0, 100), foreign];
  for (const one of wrong) {
    await writeFile(file, one);
    await (await rootAt(path).open()).close();
    expect(await readFile(file, 'utf8')).toBe(text);
  }
  // An earlier release has used the store, so the copy may be outdated.
  await writeFile(
    join(directory, 'version.json'),
    '{ "program": "0.6.0", "uses": { "journal": 1, "store": 1 } }',
  );
  for (const one of wrong) {
    await writeFile(file, one);
    await expect(rootAt(path).open()).rejects.toMatchObject({ code: 'LS_STORE_IDENTITY' });
  }
  await expect(rootAt(path).open()).rejects.toThrow(/it belongs to store/);
  await writeFile(file, text);
  expect((await opened(path)).identity.recordSeen?.version).toBe(7);
});

test('a swap that was interrupted right after its one step still sets the former store aside (Tail)', async () => {
  const path = await freshDirectory();
  const former = await usedStore(path);
  const root = rootAt(path);
  const store = await root.open();
  const next = await root.begin(new SampleEntries().position, PAIR);
  await next.saveIdentity({ ...next.identity, isComplete: true });
  await store.close();
  await next.close();
  await writeFile(join(former, 'reason.txt'), 'another history\n');
  await writeFile(join(path, 'current'), `${next.identity.storeId}\n`);
  expect((await opened(path)).identity.storeId).toBe(next.identity.storeId);
  expect(await readFile(`${former}.aside-1/reason.txt`, 'utf8')).toBe('another history\n');
});

test('three stores are kept aside, the newest ones, and any about which an operator must still decide', async () => {
  const path = await freshDirectory();
  const root = rootAt(path);
  let store = await root.open();
  const ids: string[] = [];
  for (let i = 1; i <= 5; i += 1) {
    const next = await root.begin(new SampleEntries().position, PAIR);
    await next.saveIdentity({ ...next.identity, isComplete: true });
    ids.push(store.identity.storeId);
    await root.swap(
      store,
      next,
      `reason\nevidence=acknowledged after=1 committed=2${i === 1 ? '' : '\ndecided'}`,
    );
    store = next;
  }
  await store.close();
  const aside = (await readdir(path)).filter((name) => name.includes('aside'));
  expect(aside.sort()).toEqual(
    ids
      .map((id, i) => `${id}.aside-${i + 1}`)
      .toSpliced(1, 1)
      .sort(),
  );
});

const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

test.runIf(canMount)(
  'what a claim writes has its place: it can be written when the disk has no byte left (Claim)',
  { tags: ['integration'] },
  async () => {
    const path = await freshDirectory();
    const mounted = `mount -t tmpfs -o size=8m small '${path}' && exec "$0" "$@"`;
    const program = [
      process.execPath,
      '--import',
      'tsx',
      join(import.meta.dirname, '..', 'journal', 'disk-writers.ts'),
    ];
    const words = ['--mount', '--propagation', 'private', 'sh', '-c', mounted, ...program];
    const { stdout } = await promisify(execFile)('unshare', [...words, 'claim-on-full-disk', path]);
    expect(JSON.parse(stdout)).toEqual({ failed: null, seq: 3 });
  },
);
