/**
 * `lockstep profiles diff`: the differences between two profiles with their positions, and which of them are
 * errors. Source: docs/operate/doctor.md.
 */
import { appendFile, cp } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { pairDifferences, pairIssues, projectDirectory } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

test('the shipped profiles differ in what crosses and in their own ports; nothing that is alike is shown', async () => {
  const fileOf = (server: string): string =>
    join(projectDirectory, 'profiles/haprofile1', server, 'peer.yaml');
  const found = await pairDifferences(fileOf, '/home');
  expect(found.find(({ key }) => key === 'peer.port')).toMatchObject({
    relation: 'backchannel.port',
    sides: [
      { server: 'primary', value: '7302', where: expect.stringMatching(/primary\/peer\.yaml:\d+:\d+$/) },
      { server: 'secondary', value: '7301' },
    ],
  });
  expect(found.filter(({ relation }) => relation === 'same')).toEqual([]);
  expect(found.map(({ key }) => key)).not.toContain('pair.name');
});

test.each([
  ['[a]', 0],
  ['[b]', 1],
])('a forward from a and one from %s have %i differences', async (from, count) => {
  const home = await scratchDirectory('differences');
  await cp(join(projectDirectory, 'profiles/haprofile1'), home, { recursive: true });
  const fileOf = (server: string): string => join(home, server, 'peer.yaml');
  await appendFile(fileOf('primary'), 'forwards: { office: { from: a, to: mqtt://office } }');
  await appendFile(fileOf('secondary'), `forwards: { office: { from: ${from}, to: [mqtt://office] } }`);
  expect(await pairIssues(fileOf, { home, purpose: 'look' })).toHaveLength(count);
  expect((await pairDifferences(fileOf, home)).filter(({ key }) => key === 'forwards')).toHaveLength(count);
});
