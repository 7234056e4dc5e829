/**
 * Text that is generated from the options: the page of the manual, and the comments of the shipped profiles.
 */
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { profileSizeText } from '../../src/base/index.ts';
import { generatedFiles } from '../../scripts/docs.ts';
import {
  profileKeys,
  optionsManual,
  optionsText,
  profileText,
  projectDirectory,
} from '../../src/profile/index.ts';
import { nearestKey } from '../../src/profile/describe-option.ts';

const made = [...generatedFiles(projectDirectory)].map(
  ([file, text]) => [file.slice(projectDirectory.length), file, text] as const,
);

test.each(made)(
  '%s is up to date with the options (else: npx tsx scripts/docs.ts)',
  async (_, file, text) => {
    expect(await readFile(file, 'utf8')).toBe(text);
  },
);

test('every option is in the manual and in `lockstep options`, with a meaning', () => {
  for (const { key, option } of profileKeys()) {
    expect(option.meaning).toMatch(/\S.*\.$/s);
    expect(optionsManual()).toContain(`| \`${key}\` |`);
    expect(optionsText()).toMatch(new RegExp(`^${key.replaceAll('.', '\\.')}$`, 'm'));
  }
});

test('a profile made anew keeps the values that were given, and comes out the same again', () => {
  const text = profileText('A test.', 'server: secondary\njournal: { retain: 3 MiB }\npair: { name: "1" }\n');
  expect(text).toContain('\nserver: secondary\n');
  expect(text).toContain('\n  retain: 3 MiB\n');
  expect(text).toContain('\n  name: "1"\n');
  expect(profileText('A test.', text)).toBe(text);
});

test('sizes are written in whole units', () => {
  expect([0, 1000, 65_536, 2 ** 31].map(profileSizeText)).toEqual(['0', '1000', '64 KiB', '2 GiB']);
});

test('the nearest key is one that is near', () => {
  const known = ['timing.pingInterval', 'peer.port', 'log'];
  expect(nearestKey('timing.pingintervall', known)).toBe('timing.pingInterval');
  expect(nearestKey('peer.prot', known)).toBe('peer.port');
  expect(nearestKey('foo', known)).toBeNull();
});

test('the manual says for each key whether a change needs a restart', () => {
  const restartOf = (key: string): string | undefined =>
    optionsManual()
      .split('\n')
      .find((line) => line.startsWith(`| \`${key}\` |`))
      ?.split('|')
      .at(-3)
      ?.trim();
  const keys = ['log.level', 'forwards.<name>.mqtt.qos', 'log.file', 'timing.peerTimeout'];
  expect(keys.map(restartOf)).toEqual(['no', 'no', 'yes', 'yes']);
});
