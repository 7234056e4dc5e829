/** Which command runs which tests, and how it finds missing programs. */
import { expect, test } from 'vitest';
import { isInstalled, missingText, requirementsIn } from '../../scripts/test/requirements.ts';
import { hasTestsOf, SUITES, type Suite } from '../../scripts/test/suites.ts';

// Written in pieces, because it would otherwise count as the tag of this file.
const ofFile = (tag: string): string => `/** @module${'-'}tag ${tag} */`;
const ofTest = (...tags: readonly string[]): string =>
  `{ tags: [${tags.map((tag) => `'${tag}'`).join(', ')}] }`;

test.each([
  ['', 'standard'],
  [ofTest('long'), 'standard long'],
  [ofTest('integration', 'long'), 'standard integration long'],
  [ofFile('slow') + ofTest('integration'), 'slow integration'],
  [ofFile('integration') + ofTest('slow'), 'integration'],
  [ofFile('integration'), 'integration'],
  [ofFile('integration') + ofTest('long'), 'integration long'],
  [ofFile('long') + ofTest('integration'), 'long'],
])('a file with "%s" is loaded by: %s', (text, suites) => {
  expect((Object.keys(SUITES) as Suite[]).filter((suite) => hasTestsOf(suite, text)).join(' ')).toBe(suites);
});

test('missing programs are found by name or file, and listed with the command that installs them', () => {
  expect(['sh', '/{no,usr}/b*/env', 'no-such-program', '/usr/{a,b}*/none'].map(isInstalled)).toEqual([
    true,
    true,
    false,
    false,
  ]);
  const all = requirementsIn('integration-packages.txt');
  expect(missingText(all)).toMatch(/iproute2 +ip\n[^]*apt-get install .* chromium .* zip$/);
});
