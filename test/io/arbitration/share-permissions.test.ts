/** Checks whether a server can write on the share without writing there. Source: PROTOCOL.md §4. */
import { spawnSync } from 'node:child_process';
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { whyNotWritable } from '../../../src/io/arbitration/share-permissions.ts';
import { freshDirectory } from '../journal/disk-fixture.ts';

const source = fileURLToPath(new URL('../../../src/io/arbitration/share-permissions.ts', import.meta.url));

test('a share that can be written is in order, and is as it was', async () => {
  const directory = await freshDirectory();
  const lockFile = join(directory, 'lock.lck');
  expect(await whyNotWritable(lockFile, 'primary')).toBeNull();
  expect(await readdir(directory)).toEqual([]);
  await writeFile(lockFile, 'x');
  expect(await whyNotWritable(lockFile, 'primary')).toBeNull();
});

const hasMounts = spawnSync('unshare', ['--mount', 'true']).status === 0;

test.runIf(hasMounts)(
  'a share that is mounted read-only is not to be written, and the sentence names it',
  { tags: ['integration'] },
  async () => {
    const directory = await freshDirectory();
    const script = `mount --bind "$1" "$1" && mount -o remount,bind,ro "$1" && shift && exec "$@"`;
    const look = `import(${JSON.stringify(source)}).then(async (m) => console.log(await m.whyNotWritable(${JSON.stringify(join(directory, 'lock.lck'))}, 'primary')))`;
    const words = [
      '--mount',
      'sh',
      '-c',
      script,
      'sh',
      directory,
      process.execPath,
      '--import',
      'tsx',
      '-e',
      look,
    ];
    const { stdout, stderr } = spawnSync('unshare', words, { encoding: 'utf8' });
    expect(stdout, stderr).toContain(`${directory} can't be used (EROFS), because it is mounted read-only`);
  },
);
