/**
 * A damaged state file gets an error, and a sound one never does. A signal would end the process of these tests.
 *
 * @module-tag slow
 */
import { chmod, mkdir, readFile, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { errorCode } from '../../../src/base/index.ts';
import { seq } from '../../../src/core/pair/index.ts';
import { openLmdbState } from '../../../src/io/store/index.ts';
import { checkLmdbFiles } from '../../../src/io/store/lmdb-file.ts';
import type { StateChange, StateStore } from '../../../src/ports/index.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { forms } from '../../support/forms.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

const REFUSED = {
  code: 'LS_STORE_STATE',
  message: expect.stringMatching(/Check the disk/),
};

/** Short and long values, which come and go. */
function randomChanges(random: SimRandom, keys: number): StateChange[] {
  const below = (bound: number): number => Math.floor(random.unit() * bound);
  const removedPart = random.oneOf([0, 0.3, 0.95]);
  return Array.from({ length: below(keys) }, () => ({
    key: Buffer.from(`key ${below(keys)}`),
    value: random.chance(removedPart)
      ? null
      : Buffer.alloc(below(random.oneOf([50, 50, 3_000, 20_000])), 'v'),
  }));
}

const contentsOf = (state: StateStore): string =>
  [...state.range(Buffer.alloc(0), null)].map(({ key, value }) => `${String(key)}:${value.length}`).join();

/** Returns the directory of a state with branches, long values and free pages. */
async function usedState(): Promise<string> {
  const directory = await scratchDirectory('state');
  const [state, random] = [await openLmdbState(directory), new SimRandom(1)];
  for (let n = 1; n <= 6; n += 1) await state.checkpoint(randomChanges(random, 100), seq(n));
  await state.close();
  return directory;
}

for (const { count, tags } of forms(100, 5_000))
  test(`the file is accepted after each of ${count} checkpoints`, { tags }, async () => {
    const directory = await scratchDirectory('state');
    const [state, random] = [await openLmdbState(directory), new SimRandom(count)];
    let snapshot = state.snapshot(1_000);
    for (let n = 1; n <= count; n += 1) {
      await state.checkpoint(randomChanges(random, random.oneOf([10, 200, 3_000])), seq(n));
      expect(checkLmdbFiles(directory, 'verify').unsynced).toBe('none');
      // An open snapshot makes the list of free pages long.
      if (random.chance(0.3)) snapshot.close();
      else if (random.chance(0.1)) snapshot = (snapshot.close(), state.snapshot(1_000));
    }
    await state.close();
  });

for (const { count, tags } of forms(120, 5_000))
  test(
    `with one of ${count} blocks overwritten, the state is refused or has what it had`,
    { tags },
    async () => {
      const directory = await usedState();
      const file = join(directory, 'data.mdb');
      const sound = await readFile(file);
      /** Reads everything, and then removes it. */
      const use = async (): Promise<string> => {
        const state = await openLmdbState(directory);
        try {
          const contents = `${state.appliedSeq} ${contentsOf(state)}`;
          const keys = [...state.range(Buffer.alloc(0), null)].map(({ key }) => Buffer.from(key));
          await state.checkpoint(
            keys.map((key) => ({ key, value: null })),
            state.appliedSeq,
          );
          return contents;
        } finally {
          await state.close();
        }
      };
      const expected = await use();
      const random = new SimRandom(count);
      let refused = 0;
      for (let n = 0; n < count; n += 1) {
        // The first rounds go through the two pages of the header.
        const size = n < 48 ? 512 : random.oneOf([512, 4096]);
        const at = size * (n < 48 ? n % 16 : Math.floor((random.unit() * sound.length) / size));
        const noise = Buffer.from(Array.from({ length: size }, () => random.unit() * 256));
        await writeFile(file, Buffer.from(sound).fill([0, 0xff, noise][n % 3] ?? 0, at, at + size));
        const result = await use().catch(errorCode);
        expect(['LS_STORE_STATE', expected], `${size} bytes at ${at}`).toContain(result);
        if (result !== expected) refused += 1;
      }
      expect(refused).toBeGreaterThan(count / 10);
    },
  );

test.each([1, 100, 4096, 8192, 50_000])('a file that ends after %i bytes is refused', async (bytes) => {
  const directory = await usedState();
  await truncate(join(directory, 'data.mdb'), bytes);
  const refusal = await openLmdbState(directory).catch((error: unknown) => error);
  expect(refusal).toMatchObject(REFUSED);
  expect(String(refusal)).toContain(`data.mdb is truncated: it ends after ${bytes} bytes`);
});

test('a file that is truncated while it is open is neither read nor written', async () => {
  const directory = await usedState();
  const state = await openLmdbState(directory);
  await truncate(join(directory, 'data.mdb'), 8192);
  expect(() => contentsOf(state)).toThrow(expect.objectContaining(REFUSED));
  await expect(state.checkpoint([], seq(7))).rejects.toMatchObject(REFUSED);
  await state.close();
});

test.each(['data.mdb', 'lock.mdb'])("a %s that can't be opened is refused", async (name) => {
  const directory = await usedState();
  await chmod(join(directory, name), 0o400);
  if (process.getuid?.() !== 0) await expect(openLmdbState(directory)).rejects.toMatchObject(REFUSED);
  await rm(join(directory, name));
  await symlink('/no/such/file', join(directory, name));
  await expect(openLmdbState(directory)).rejects.toMatchObject(REFUSED);
  await rm(join(directory, name));
  await mkdir(join(directory, name));
  await expect(openLmdbState(directory)).rejects.toMatchObject(REFUSED);
});
