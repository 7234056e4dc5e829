/** The numbers in docs/reference/limits.md are those of the program. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { isRetiredKey, LIMITS } from '../../src/base/index.ts';
import { profileKeys, projectDirectory } from '../../src/profile/index.ts';

test('the page of limits says how many of each thing a profile and a pair may have', async () => {
  const page = await readFile(join(projectDirectory, 'docs/reference/limits.md'), 'utf8');
  const rows = new Map(
    [...page.matchAll(/^\| `?([\w. ]+?)`? +\| +([\d,]+) \|$/gm)].map(([, what = '', most = '']) => [
      what,
      Number(most.replace(',', '')),
    ]),
  );
  const named = profileKeys().flatMap(({ key, option }) =>
    option.kind === 'named' && !isRetiredKey(key) ? [[key, option.countMax] as const] : [],
  );
  expect(named.length).toBeGreaterThan(4);
  const { familiesPerUser, groupsPerUser, memberships, users, rules } = LIMITS;
  expect(rows.get('rules for families of queues for one user or group')).toBe(familiesPerUser);
  expect(rows.get('groups of one local user')).toBe(groupsPerUser);
  expect(rows.get('local members of all groups')).toBe(memberships);
  for (const [what, most] of [...named, ...Object.entries({ users, rules })])
    expect([what, rows.get(what)]).toEqual([what, most]);
});
