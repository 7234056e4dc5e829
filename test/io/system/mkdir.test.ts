/** Creating directories with their parents. */
import { mkdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../support/scratch-directory.ts';
import { mkdirRecursive } from '../../../src/io/platform/index.ts';

test('the first one that was made is named, and none that was there', async () => {
  const path = await scratchDirectory('made');
  expect(await mkdirRecursive(join(path, 'a/b/c/'), mkdir)).toBe(join(path, 'a'));
  expect((await stat(join(path, 'a/b/c'))).isDirectory()).toBe(true);
  expect(await mkdirRecursive(join(path, 'a/b/c'), mkdir)).toBeNull();
});

test('two that make the same directories at once both succeed', async () => {
  const path = await scratchDirectory('made');
  const wanted = join(path, 'a/b');
  const overtaken = async (directory: string): Promise<void> => {
    if (directory === wanted && (await stat(join(path, 'a')).catch(() => null)) !== null) await mkdir(wanted);
    await mkdir(directory);
  };
  expect(await mkdirRecursive(wanted, overtaken)).toBe(join(path, 'a'));
});

test.each(['/proc/lockstep', '/proc/lockstep/store', '/dev/null/store'])(
  '%s is refused at once',
  async (path) => {
    await expect(mkdirRecursive(path, mkdir)).rejects.toThrow(/ENOENT|ENOTDIR/);
  },
);

test('the root of a drive exists, although Windows answers EPERM', async () => {
  const denied = () => Promise.reject(Object.assign(new Error('denied'), { code: 'EPERM' }));
  expect(await mkdirRecursive('/', denied)).toBeNull();
  await expect(mkdirRecursive('/a', denied)).rejects.toThrow('denied');
});
