/**
 * The check of a state finds each change that matters, and nothing else. Source: PROTOCOL.md §2 Repair.
 *
 * @module-tag slow
 */
import { writeFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { open } from 'lmdb';
import { expect, test } from 'vitest';
import { ByteWriter, DamageError, type Damage } from '../../../src/base/index.ts';
import { seq } from '../../../src/core/pair/index.ts';
import { openLmdbState } from '../../../src/io/store/index.ts';
import { usedBytes } from '../../../src/io/store/lmdb-space.ts';
import { storedKey, storedValue } from '../../../src/io/store/stored-key.ts';
import { appliedValue, APPLIED_KEY, RECORD_KEY } from '../../../src/io/store/checkpoint-record.ts';
import type { StateChange, StateStore } from '../../../src/ports/index.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { forms } from '../../support/forms.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

const APPLIED = seq(0x1234_5678);
const keyOf = (n: number): Buffer => Buffer.from(`key ${n}`);
const valuesOf = (sizes: readonly number[]) =>
  sizes.map((size, n) => ({ key: keyOf(n), value: Buffer.alloc(size, `value ${n};`) }));

async function damageOf(state: StateStore): Promise<Damage[]> {
  const found: Damage[] = [];
  for await (const { damage } of state.check()) found.push(...damage);
  return found;
}

async function stateWith(sizes: readonly number[]) {
  const directory = await scratchDirectory('state');
  const state = await openLmdbState(directory);
  await state.checkpoint(valuesOf(sizes), APPLIED);
  return { directory, state, file: join(directory, 'data.mdb') };
}

const openAsEarlierRelease = (path: string) =>
  open({ path, encoding: 'binary', keyEncoding: 'binary', overlappingSync: false });

async function flipLast(file: string, text: string | Buffer): Promise<void> {
  const bytes = await readFile(file);
  bytes[bytes.lastIndexOf(text)] ^= 1;
  await writeFile(file, bytes, { flag: 'r+' });
}

test('each damaged value is named once, however long it is', async () => {
  const { state, file } = await stateWith([20, 20, 9_000, 9_000, 5_000_000, 3_000_000, 20]);
  expect(await damageOf(state)).toEqual([]);
  for (const n of [1, 3, 4]) await flipLast(file, `value ${n};`);
  expect((await damageOf(state)).map(({ key }) => key)).toEqual(
    [1, 3, 4].map((n) => keyOf(n).toString('hex')),
  );
  await state.close();
});

test.each([0, 1, 4, 22_544_504])(
  'a long value whose header says that it has %d pages is not freed',
  async (pages) => {
    const { state, file } = await stateWith(
      Array.from({ length: 300 }, (_, n) => (n % 50 === 7 ? 9_000 : 100)),
    );
    const bytes = await readFile(file);
    const value = bytes.indexOf('value 157;');
    bytes.writeUInt32LE(pages, value - (value % 4096) + 20);
    await writeFile(file, bytes, { flag: 'r+' });
    await state.checkpoint([{ key: keyOf(107), value: null }], APPLIED);
    await expect(state.checkpoint([{ key: keyOf(157), value: null }], APPLIED)).rejects.toThrow(DamageError);
    await state.close();
  },
);

test('checkpoints during a check are not taken for damage', async () => {
  const random = new SimRandom(1);
  const sizes = (count: number) => Array.from({ length: count }, () => random.oneOf([30, 2_000, 40_000]));
  const { state } = await stateWith(sizes(400));
  let isWriting = true;
  const writing = (async () => {
    for (let n = 0; n < 20; n += 1) await state.checkpoint(valuesOf(sizes(100)), APPLIED);
    isWriting = false;
  })();
  do expect(await damageOf(state)).toEqual([]);
  while (isWriting);
  await writing;
  await state.close();
});

test('a changed appliedSeq is damage, but not one that an earlier release has written', async () => {
  const { state, file, directory } = await stateWith([20]);
  const sound = await readFile(file);
  await flipLast(file, appliedValue(APPLIED));
  expect(await damageOf(state)).toEqual([{ key: null, why: 'the entry 00 is corrupt' }]);
  await state.close();
  await expect(openLmdbState(directory)).rejects.toThrow(DamageError);

  await writeFile(file, sound);
  const earlier = openAsEarlierRelease(directory);
  await earlier.batch(() => {
    void earlier.put(APPLIED_KEY, appliedValue(seq(APPLIED + 1)));
    void earlier.remove(storedKey(keyOf(0)));
  });
  await earlier.close();
  const again = await openLmdbState(directory);
  expect([again.appliedSeq, await damageOf(again)]).toEqual([APPLIED + 1, []]);
  await again.close();
});

/** Puts the last page with this text back to what an earlier checkpoint had written there, as a lost write would. */
async function loseWrite(
  state: StateStore,
  file: string,
  change: (round: number) => StateChange[],
): Promise<void> {
  let before = await readFile(file);
  for (let round = 0; round < 20; round += 1) {
    await state.checkpoint(change(round), APPLIED);
    const after = await readFile(file);
    const at = after.indexOf(`round ${round + 100}`);
    const page = at - (at % 4096);
    if (before.subarray(at, at + 6).equals(Buffer.from('round '))) {
      before.copy(after, page, page, page + 4096);
      return writeFile(file, after, { flag: 'r+' });
    }
    before = after;
  }
  throw new Error('no page was written over an earlier version of itself');
}

test.each([20, 3_000])(
  'an earlier version of a value of %i bytes is found by a check, a copy and a start, also after it is deleted',
  async (size) => {
    const { state, file, directory } = await stateWith(Array.from({ length: 500 }, () => 20));
    const key = keyOf(499);
    await loseWrite(state, file, (round) => [
      { key, value: Buffer.from(`round ${round + 100}`.padEnd(size)) },
    ]);
    const found = [{ key: null, why: 'the entries that begin with 016b are not those that were written' }];
    expect(await damageOf(state)).toEqual(found);
    const snapshot = state.snapshot(1e6);
    expect(() => [snapshot.next(), snapshot.next()]).toThrow(DamageError);
    snapshot.close();
    await state.checkpoint([{ key, value: null }], APPLIED);
    expect(await damageOf(state)).toEqual(found);
    await state.close();
    await expect(openLmdbState(directory)).rejects.toThrow(found[0].why);
  },
);

test('the digests are computed again after 0.6.0 has written, and add no entry that it would count', async () => {
  const { state, file, directory } = await stateWith(
    Array.from({ length: 500 }, (_, n) => (n % 50 ? 20 : 9_000)),
  );
  await state.close();
  const earlier = openAsEarlierRelease(directory);
  const { entryCount, lastTxnId } = earlier.getStats();
  expect(entryCount).toBe(500 + 2);
  const record = new ByteWriter()
    .u64(APPLIED)
    .u64(lastTxnId + 1)
    .take();
  await earlier.batch(() => {
    void earlier.put(RECORD_KEY, storedValue(RECORD_KEY, record, RECORD_KEY));
    void earlier.remove(storedKey(keyOf(50)));
  });
  await earlier.close();
  const again = await openLmdbState(directory);
  expect(await damageOf(again)).toEqual([]);
  await loseWrite(again, file, (round) => [{ key: keyOf(499), value: Buffer.from(`round ${round + 100}`) }]);
  expect(await damageOf(again)).toHaveLength(1);
  await again.close();
});

test('a running state does not go back to an earlier checkpoint', async () => {
  const { state, file } = await stateWith([20]);
  const metaPages = (await readFile(file)).subarray(0, 2 * 4096);
  for (const size of [30, 40]) await state.checkpoint(valuesOf([size]), APPLIED);
  await writeFile(file, metaPages, { flag: 'r+' });
  expect(await damageOf(state)).toHaveLength(1);
  await expect(state.checkpoint(valuesOf([50]), APPLIED)).rejects.toThrow(DamageError);
  await state.close();
});

/** Returns a state's size, and a function that changes one of its bits and returns true if that is found. Otherwise the state must work. */
async function bitFlipper() {
  const sizes = Array.from({ length: 400 }, (_, n) => (n % 100 === 0 ? 3_000 : 4));
  const { state, file, directory } = await stateWith(sizes);
  for (const some of [100, 0, 0]) await state.checkpoint(valuesOf(sizes).slice(0, some), APPLIED);
  await state.close();
  const sound = await readFile(file);
  const isFound = async (): Promise<boolean> => {
    const opened = await openLmdbState(directory);
    try {
      if ((await damageOf(opened)).length > 0) return true;
      await opened.checkpoint(valuesOf(sizes).slice(0, 50), APPLIED);
      expect(valuesOf(sizes).filter(({ key, value }) => opened.get(key)?.equals(value) !== true)).toEqual([]);
      return false;
    } finally {
      await opened.close();
    }
  };
  const flip = async (at: number, bit: number): Promise<boolean> => {
    const bytes = Buffer.from(sound);
    bytes[at] ^= 1 << bit;
    await writeFile(file, bytes);
    return isFound().catch((error: unknown) => error instanceof DamageError || Promise.reject(error));
  };
  return { pages: sound.length / 4096, flip };
}

for (const { count, tags } of forms(60, 10_000))
  test(
    `each of ${count} changed bits is found, or changes nothing that is read or written later`,
    { tags },
    async () => {
      const [{ pages, flip }, random] = [await bitFlipper(), new SimRandom(count)];
      let found = 0;
      for (let n = 0; n < count; n += 1) {
        // Headers are at the start of a page, and entries at its end.
        const at = 4096 * random.below(pages) + random.oneOf([random.below(170), 4095 - random.below(150)]);
        if (await flip(at, random.below(8))) found += 1;
      }
      expect(found).toBeGreaterThan(count / 10);
    },
  );

// The short form changes the flags of the free list, on which LMDB would abort the process.
for (const { count, tags } of forms(1, 168))
  test(`the same holds for each bit in ${count} bytes of each meta page`, { tags }, async () => {
    const { flip } = await bitFlipper();
    let found = 0;
    for (const start of [0, 2048, 4096])
      for (let bit = 0; bit < 8 * count; bit += 1)
        if (await flip(start + ((52 + (bit >> 3)) % 168), bit % 8)) found += 1;
    expect(found).toBeGreaterThanOrEqual(7);
  });

test('the flags that would keep LMDB from writing a page are found', async () => {
  const { pages, flip } = await bitFlipper();
  let found = 0;
  for (let page = 2; page < pages; page += 1) if (await flip(4096 * page + 19, 6 + (page % 2))) found += 1;
  expect(found).toBeGreaterThan(3);
});

test('a count of pages that has wrapped around is not taken for the size of a copy', () => {
  const stats = { pageSize: 4096, lastPageNumber: 9, treeBranchPageCount: 1, treeLeafPageCount: 3 };
  expect([2, 2 ** 64].map((overflowPages) => usedBytes({ ...stats, overflowPages }) / 4096)).toEqual([6, 10]);
});

test('neither does it if a read has just begun before the damage', async () => {
  const { state, file } = await stateWith([20]);
  const metaPages = (await readFile(file)).subarray(0, 2 * 4096);
  for (const size of [30, 40]) await state.checkpoint(valuesOf([size]), APPLIED);
  state.get(keyOf(0));
  writeFileSync(file, metaPages, { flag: 'r+' });
  await expect(state.checkpoint(valuesOf([50]), APPLIED)).rejects.toThrow(DamageError);
  await state.close();
});
