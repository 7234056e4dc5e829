/** Reading a directory gives the same result in a call and in a separate thread, as servers do it. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ReadingThread, BlockingReader } from '../../../../src/features/repositories/io/index.ts';
import type { DirectoryEntries } from '../../../../src/features/repositories/io/blocking-reader.ts';
import { builtFile } from '../../../support/built-files.ts';

const SCRIPT = builtFile('reading-main');
const MANY = 450;

const readers = {
  'by a call': () => new BlockingReader(),
  'in a thread': () => new ReadingThread(SCRIPT),
};

test.each(Object.entries(readers))('a folder is read %s', async (_, open) => {
  const [folder, reader] = [mkdtempSync(join(tmpdir(), 'lockstep-reading-')), open()];
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (let file = 0; file < MANY; file += 1) writeFileSync(join(folder, `file-${file}`), `${file}`);
  symlinkSync('file-1', join(folder, 'link'));

  const found = [];
  for (let isAll = false; !isAll;) {
    const entries: DirectoryEntries = await reader.entries(folder, found.length);
    found.push(...entries.some);
    isAll = entries.isAll;
  }
  expect(new Set(found.map(({ name }) => name)).size).toBe(MANY + 1);
  expect(found.find(({ name }) => name === 'link')).toMatchObject({ kind: 'link', target: 'file-1' });

  const seen =
    found.find(({ name }) => name === 'file-7')?.seen ?? expect.unreachable('file-7 was not listed');
  const file = join(folder, 'file-7');
  expect(await reader.digest(file, seen)).toBe(createHash('sha256').update('7').digest('hex'));
  writeFileSync(file, 'changed since');
  expect(await reader.digest(file, seen)).toBeNull();
  expect(await reader.digest(join(folder, 'gone'), seen)).toBeNull();

  await reader.sync([file, join(folder, 'gone'), join(folder, 'link')]);

  const [first, gone] = await reader.prints([folder, join(folder, 'gone')]);
  expect(first).toMatchObject({ code: '' });
  expect(gone).toEqual({ print: '', rights: '', code: 'ENOENT' });
  await expect(reader.entries(join(folder, 'gone'), 0)).rejects.toMatchObject({ code: 'ENOENT' });
});

test('a thread that fails refuses what it was asked, and the next question has another one', async () => {
  const reader = new ReadingThread(join(tmpdir(), 'no-such-script.js'));
  for (const _ of [1, 2])
    await expect(reader.prints(['/'])).rejects.toThrow(/the thread that reads directories failed: /);
});
