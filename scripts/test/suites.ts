/**
 * Each test belongs to one of four suites, by its tags. A test without a tag belongs to `npm test`. These and the slow ones
 * must need neither root nor a network nor any program that a fresh machine lacks.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const SUITES = {
  standard: {
    command: 'npm test',
    contents: 'the quick tests of every part, and a real failover',
    tagsFilter: '!slow && !integration && !long',
    packageLists: [],
  },
  slow: {
    command: 'npm run test:slow',
    contents: 'the slower tests that need no other programs either',
    tagsFilter: 'slow && !integration && !long',
    packageLists: [],
  },
  integration: {
    command: 'npm run test:integration',
    contents:
      'more tests with real servers, a browser, databases, Mosquitto, the packages and the last release',
    tagsFilter: 'integration && !long',
    packageLists: ['integration-packages.txt'],
  },
  long: {
    command: 'npm run test:long',
    contents: 'the long forms of the tests, which take hours',
    tagsFilter: 'long',
    packageLists: ['integration-packages.txt', 'long-packages.txt'],
  },
} as const;

export type Suite = keyof typeof SUITES;

export const isSuite = (name: string | undefined): name is Suite => name !== undefined && name in SUITES;

export const suiteOf = (tags: readonly string[]): Suite =>
  (['long', 'integration', 'slow'] as const).find((suite) => tags.includes(suite)) ?? 'standard';

/** Returns the files that can have tests of this suite, so that no time is spent on loading the others. */
export const filesOf = (suite: Suite): string[] =>
  readdirSync('test', { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.test.ts'))
    .map((name) => join('test', name))
    .filter((file) => hasTestsOf(suite, readFileSync(file, 'utf8')));

export function hasTestsOf(suite: Suite, text: string): boolean {
  const ofFile = suiteOf([...text.matchAll(/@module-tag (\w+)/g)].map(([, tag = '']) => tag));
  const hasLongForm = suite === 'long' && text.includes('/forms.ts');
  const isNamed = hasLongForm || (/\btags\b/.test(text) && text.includes(`'${suite}'`));
  return suite === ofFile || (isNamed && suiteOf([ofFile, suite]) === suite);
}
