/** Each limit has a row in the sweep, or a reason why it needs none. Source: docs/internals/testing.md. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LIMITS, PAIR_LIMITS } from '../../../src/base/index.ts';
import { projectDirectory } from '../../../src/profile/index.ts';
import { LIVES } from './lives.ts';
import { LIMIT_OPTIONS } from './options.ts';
import { NOT_OF_THE_PAIR, REASONS } from './reasons.ts';

const KEYS = [...LIMIT_OPTIONS.keys(), ...Object.keys(LIMITS)];

/** These say what things cost, and what happens near a limit. */
const OTHER_TABLES = /^\| (?:keys|a server with|what \| takes|what \| when it runs short|when|addition) \|/;

/** The first cell of each row in the tables of limits. A cell that is only a key stands for that key. */
const PAGE_ROWS = readFileSync(join(projectDirectory, 'docs/reference/limits.md'), 'utf8')
  .split('\n\n')
  .filter((block) => block.startsWith('|') && !OTHER_TABLES.test(block))
  .flatMap((table) => table.trim().split('\n').slice(2))
  .map((row) =>
    row
      .split('|')[1]
      .trim()
      .replace(/^`([^`]+)`$/, '$1'),
  );

const NAMED = [
  ...Object.values(LIVES).flatMap(({ limits = [], rows }) => [
    ...limits,
    ...rows.flatMap((row) => row.limits),
  ]),
  ...Object.values(REASONS).flat(),
];

const names = (name: string, limit: string): boolean =>
  name === limit || (!KEYS.includes(name) && !KEYS.includes(limit) && limit.startsWith(name));

test('each limit among the options, in the code and in the manual has a row or a reason', () => {
  const missing = [...KEYS, ...PAGE_ROWS].filter((limit) => !NAMED.some((name) => names(name, limit)));
  expect(missing, 'add a row in test/system/limits, or a line to its reasons.ts').toEqual([]);
});

test('rows and reasons name only limits that exist', () => {
  expect(NAMED.filter((name) => ![...KEYS, ...PAGE_ROWS].some((limit) => names(name, limit)))).toEqual([]);
});

test('each limit is a problem when it is nearly reached, or has a reason why not', () => {
  const reasoned = Object.values(NOT_OF_THE_PAIR).flat();
  // The limits of a named thing are its own, and a list in the profile is checked with the file.
  const shared = KEYS.filter((key) => !key.includes('*') && !('countMax' in (LIMIT_OPTIONS.get(key) ?? {})));
  expect(
    [...PAIR_LIMITS, ...reasoned].sort(),
    'add it to PAIR_LIMITS, or to NOT_OF_THE_PAIR in reasons.ts',
  ).toEqual(shared.sort());
});
