/** Users can read of each difference from the last release that generated programs may observe. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { RELEASE_DIFFERENCES } from '../support/jms-programs/release-differences.ts';
import { LAST_VERSION } from '../support/processes/releases.ts';

/** Returns the sections that have a release as their heading, the newest first. */
function releasesIn(file: string): { version: string; text: string }[] {
  const page = readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8');
  return page
    .split(/^#+ (?=\d+\.\d+\.\d+$)/m)
    .slice(1)
    .map((text) => ({ version: text.split('\n', 1)[0] ?? '', text: text.replace(/\s+/g, ' ') }));
}

const changes = releasesIn('CHANGELOG.md');
const { text: changelog } = changes[0];
const checklist = readFileSync(new URL('../../docs/operate/upgrade.md', import.meta.url), 'utf8');

test('the release that judges is the one before the newest in the changelog', () => {
  expect(LAST_VERSION).toBe(changes[1]?.version);
});

test('each listed difference is in the changelog and the upgrade checklist of the newest release', () => {
  expect(RELEASE_DIFFERENCES.filter((one) => !changelog.includes(one.changelog))).toEqual([]);
  expect(RELEASE_DIFFERENCES.filter((one) => !checklist.includes(one.checklist))).toEqual([]);
});
