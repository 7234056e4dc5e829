/** for-witness.yaml, as it is written and as people copy it. Source: docs/setup/witness.md. */
import { expect, test } from 'vitest';
import { decodeText } from '../../src/base/index.ts';
import { witnessKey } from '../../src/io/witness-client/index.ts';
import { witnessFile, witnessPairIn } from '../../src/setup/index.ts';

const SECRET = 'the-secret-of-the-pair';
const { text, mode } = witnessFile('f', { name: '1.10', secret: SECRET });

test('it is private, and does not contain the secret', () => {
  expect(mode).toBe(0o600);
  expect(text).not.toContain(SECRET);
});

test.each([
  ['as written', text],
  ['saved on Windows', decodeText(Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'))],
  ['pasted from an e-mail', `\n${text.replaceAll(' ', '\u00a0').replaceAll('\nkey', '\n\n\t key')}`],
  ['from a later release', `${text}more: 1\n`],
])('it is read %s', (_, copy) => {
  expect(witnessPairIn('f', copy)).toEqual({ name: '1.10', key: witnessKey(SECRET) });
});

test.each([
  ['cut short', text.slice(0, -9), /is not a complete for-witness\.yaml/],
  ['empty', '', /is not a complete/],
  ['no YAML', '{[', /is not a complete/],
  ['for the secondary', `server: secondary\nsecret: ${SECRET}\n`, /is for a server/],
])('a file that is %s is refused', (_, copy, sentence) => {
  expect(() => witnessPairIn('f', copy)).toThrow(sentence);
});
