/**
 * Passwords from a pipe, in the forms that shells and editors produce, without what the command line adds.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { decodePassword } from '../../../src/cli/terminal/password.ts';
import { readPasswordFile, readTokenFile } from '../../../src/io/credentials/index.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

test.each([
  ['echo', Buffer.from('geheim2\n')],
  ['Windows', Buffer.from('geheim2\r\n')],
  ['a file with a byte-order mark', Buffer.from('\ufeffgeheim2\n')],
  ['PowerShell', Buffer.from('\ufeffgeheim2\r\n', 'utf16le')],
  ['nothing behind it', Buffer.from('geheim2')],
])('from %s: the password and nothing else', (_, input) => {
  expect(decodePassword(input)).toBe('geheim2');
});

test.each([
  ['Latin-1', Buffer.from('M\xfcll\n', 'latin1'), 'found bytes that are not UTF-8'],
  ['a web page', Buffer.from('geheim\u200b\n'), 'found a zero-width space (U+200B)'],
  ['a word processor', Buffer.from('“geheim”\n'), 'found the typographic quote “'],
  ['a file name of a Mac', Buffer.from('Mu\u0308ll\n'), 'which only looks like ü'],
  ['two lines', Buffer.from('a\nb\n'), 'a password must be a single line'],
  ['nobody', Buffer.from('\ufeff\n'), 'the password is empty'],
])('from %s: refused, since its client would send another one', (_, input, why) => {
  expect(() => decodePassword(input)).toThrow(why);
});

test('spaces that are seen are a part of it', () => {
  expect(decodePassword(Buffer.from(' a b \n'))).toBe(' a b ');
});

test('a token file may be saved by Windows, and have quotes around the token', async () => {
  const directory = await scratchDirectory('token');
  const file = join(directory, 'token');
  const contents = [`"lst_a"\n`, ` 'lst_a' \r\n`, '\ufefflst_a\r\n'];
  for (const content of [...contents, ...contents.map((text) => Buffer.from(`\ufeff${text}`, 'utf16le'))]) {
    await writeFile(file, content);
    expect(await readTokenFile(file)).toBe('lst_a');
  }
  // These characters may be part of a password.
  await writeFile(file, '"geheim"\n');
  expect(await readPasswordFile(file)).toBe('"geheim"');
});
