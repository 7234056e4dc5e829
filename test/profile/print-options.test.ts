/**
 * Text that is generated from the options: the page of the manual, and the profile with all keys.
 */
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { isRetiredKey } from '../../src/base/index.ts';
import { profileSizeText } from '../../src/base/index.ts';
import { generatedFiles } from '../../scripts/docs.ts';
import {
  profileKeys,
  optionsManual,
  optionsText,
  fullProfileText,
  loadProfile,
  validateProfile,
  withoutSecrets,
  projectDirectory,
} from '../../src/profile/index.ts';
import { shippedProfile } from '../support/shipped-profiles.ts';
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

test('every option is in the manual and in `lockstep options`, with a meaning', { tags: ['slow'] }, () => {
  for (const { key, option } of profileKeys().filter((one) => !isRetiredKey(one.key))) {
    expect(option.meaning).toMatch(/\S.*\.$/s);
    expect(optionsManual()).toContain(`| \`${key}\` |`);
    expect(optionsText()).toMatch(new RegExp(`^${key.replaceAll('.', '\\.')}$`, 'm'));
  }
});

const EDITS = `
journal: { retain: 3072 KiB }
mqtt: { sessionExpiryMax: 86400 }
tls: { keyPassphrase: "hush: #1" }
mail: { user: "007", from: "two\\nlines" }
queues: { orders.new: { sizeMax: 5 GiB, from: ["plant/#"] } }
triggers: { chat: { for: 90000, webhook: { url: "https://chat.example.org/hush" } } }
forwards: { office: { from: "#", to: "https://example.org/hush" } }
`;
const edited = async (text?: string) =>
  ({
    ...{ file: 'peer.yaml', server: 'primary', home: '/home', sets: [], purpose: 'look' },
    text: text ?? (await shippedProfile('primary')) + EDITS,
  }) as const;

test('the full form of a profile has every key, units, and the same settings', async () => {
  const { values } = (await validateProfile(await edited())).source;
  const text = fullProfileText('A test.', values);
  for (const line of ['retain: 3 MiB', 'sessionExpiryMax: 1 d', 'for: 90 s', 'peerTimeout: 3 s'])
    expect(text).toContain(` ${line}\n`);
  expect(await loadProfile(await edited(text))).toEqual(await loadProfile(await edited()));
});

test('a profile without its secrets shows none, and no server starts with it', async () => {
  const { values } = (await validateProfile(await edited())).source;
  const text = fullProfileText('A test.', withoutSecrets(values));
  expect(text).not.toContain('hush');
  const { issues } = await validateProfile(await edited(text));
  expect(issues.map(({ key }) => key)).toEqual(
    expect.arrayContaining(['tls.keyPassphrase', 'triggers.chat.webhook.url', 'forwards.office.to']),
  );
});

test('sizes are written in whole units', () => {
  expect([0, 1000, 65_536, 2 ** 31, 2e9].map(profileSizeText)).toEqual([
    '0',
    '1000',
    '64 KiB',
    '2 GiB',
    '2 GB',
  ]);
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
