/** A profile that is replaced can be read by the same users as before. Source: docs/operate/apply.md. */
import { execFileSync, spawnSync } from 'node:child_process';
import { link, mkdir, readdir, readFile, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withEditLock } from '../../../src/profile/index.ts';
import { replaceFile } from '../../../src/server/settings/replace-file.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

async function profile(mode = 0o600) {
  const directory = await scratchDirectory('files');
  const file = join(directory, 'peer.yaml');
  await writeFile(file, 'a longer old text', { mode });
  return { directory, file };
}

test.for([
  ['one more user', 0o600, 'file', 'u:4711:rw'],
  ['a user who is kept out', 0o644, 'file', 'u:4711:-'],
  ['new files of the directory', 0o640, 'directory', 'd:u:4711:r'],
] as const)('an ACL for %s gives nobody new access', async ([, mode, where, entry], { skip }) => {
  const paths = await profile(mode);
  if (spawnSync('setfacl', ['-m', entry, paths[where]]).status !== 0)
    skip('needs setfacl and a file system with ACLs');
  const acl = (): string => execFileSync('getfacl', ['-p', paths.file]).toString();
  const before = acl();
  await replaceFile(paths.file, Buffer.from('new'));
  expect([acl(), await readFile(paths.file, 'utf8'), await readdir(paths.directory)]).toEqual([
    before,
    'new',
    ['peer.yaml'],
  ]);
});

test('a hard link gets the new text too', async () => {
  const { file } = await profile();
  await link(file, `${file}.link`);
  await replaceFile(file, Buffer.from('new'));
  expect([await readFile(`${file}.link`, 'utf8'), (await stat(file)).nlink]).toEqual(['new', 2]);
});

test('a lock from the future starts to expire, and the error says if a lock never will', async () => {
  const { file } = await profile();
  const lock = `${file}.lock`;
  const edit = () => withEditLock(file, async () => undefined, 0);
  await mkdir(lock);
  await utimes(lock, 4e9, 4e9);
  await expect(edit()).rejects.toThrow(/Try again when it has finished$/);
  expect((await stat(lock)).mtimeMs).toBeLessThan(Date.now() + 1);
  await writeFile(join(lock, 'pid'), '1');
  await utimes(lock, 1, 1);
  await expect(edit()).rejects.toThrow('delete the lock');
});
